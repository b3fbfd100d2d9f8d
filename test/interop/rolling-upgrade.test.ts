import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, expect, test } from 'vitest';
import { type Database as Client, connect, type QuorateError } from '../../src/index.ts';
import { ONE_BACKUP } from '../support/backup-interval.ts';
import { lead, oneOfEach, votersAmong } from '../support/processes/members.ts';
import { eventually, freePort, NodeProcess } from '../support/processes/processes.ts';
import { answerOf, PROGRAM } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE, succeed } from './earlier-releases.ts';
import { formatsIn } from './log-formats.ts';
import {
  addItems,
  FINISHED_BACKUP,
  SCHEMA,
  untilArchived,
  untilFile,
} from './samples/directories.ts';
import { expectItems } from './samples/expect-items.ts';
import { KEY } from './samples/sample.ts';

/* The promises of docs/operate/upgrade.md: a cluster goes from the previous release to this one, and back. */

const root = directoryForFile('rolling-upgrade');
const previous = await buildRelease(PREVIOUS_RELEASE, join(root, 'release'));
/** Options of a client that does not give up on a busy machine. */
const PATIENT = { database: 'app', timeoutMs: 120_000 };
const running: NodeProcess[] = [];

afterEach(async () => {
  await Promise.all(running.splice(0).map((node) => node.stop('SIGKILL')));
});

async function start(node: NodeProcess): Promise<NodeProcess> {
  running.push(node);
  await node.start();
  return node;
}

/** Writes numbered rows until it is stopped, and remembers what it was told about each. */
class Writer {
  readonly acknowledged: string[] = [];
  readonly refused: string[] = [];
  readonly #client: Client;
  readonly #name: string;
  readonly #running: Promise<void>;
  #stopped = false;

  constructor(client: Client, name: string) {
    this.#client = client;
    this.#name = name;
    this.#running = this.#run();
  }

  async #run(): Promise<void> {
    for (let i = 0; !this.#stopped; i++) {
      const id = `${this.#name} ${i}`;
      try {
        await this.#client.execute('insert into t values (?)', [id]);
        this.acknowledged.push(id);
      } catch (error) {
        const { outcome } = error as QuorateError;
        if (outcome !== 'unknown') this.refused.push(id);
      }
      // Without a pause it would take the processor from nodes that start.
      await delay(5);
    }
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
    await this.#client.close();
  }
}

/** Starts three members of the previous release. `replace` restarts one with this release, or with `program`. */
async function startCluster(name: string, flags: readonly string[]) {
  const ports = [await freePort(), await freePort(), await freePort()];
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const nodes: NodeProcess[] = [];
  const run = async (i: number, program?: string): Promise<void> => {
    const all = i === 0 ? flags : [...flags, '--join', addresses[0]];
    nodes[i] = await start(NodeProcess.inPlace(ports[i], join(root, `${name}-${i}`), all, program));
  };
  for (const i of ports.keys()) await run(i, previous.program);
  await votersAmong(addresses.join(), 3);
  const replace = async (i: number, program?: string): Promise<void> => {
    await nodes[i].stop();
    await run(i, program);
    await votersAmong(addresses.join(), 3);
  };
  return { addresses, nodes, replace };
}

/** Returns a client of a new cluster, which the command line `program` has restored and this release runs. */
async function restoredBy(program: string, backups: string): Promise<Client> {
  const node = NodeProcess.inPlace(await freePort(), `${backups}-restored`);
  const place = ['--address', node.address, '--dir', node.directory];
  await succeed([process.execPath, program, 'restore', ...place, backups]);
  await start(node);
  return connect({ servers: [node.address], ...PATIENT });
}

test('an encrypted cluster is upgraded and downgraded node by node under writes, led by either release', async () => {
  const keyFile = join(root, 'key');
  writeFileSync(keyFile, KEY, { mode: 0o600 });
  const { addresses, nodes, replace } = await startCluster('rolling', ['--key-file', keyFile]);
  await using client = connect({ servers: addresses, ...PATIENT });
  await client.execute('create table t (id text primary key)');
  const firsts = Array.from({ length: 100 }, (_, n) => `first ${n}`);
  const insertAll = (ids: readonly string[]): Promise<unknown> =>
    client.transaction((tx) => tx.batch(ids.map((id) => ['insert into t values (?)', [id]])));
  await insertAll(firsts);
  const again = insertAll([...firsts.map((id) => `again ${id}`), 'first 0']);
  await expect(again).rejects.toMatchObject({ statementIndex: 100 });
  const writers = [
    new Writer(connect({ servers: addresses, database: 'app' }), 'new'),
    new Writer(previous.library.connect({ servers: addresses, database: 'app' }), 'old'),
  ];
  const progress = async (): Promise<void> => {
    const before = writers.map(({ acknowledged }) => acknowledged.length);
    await eventually('both clients write', async () => {
      const moved = writers.every(({ acknowledged }, i) => acknowledged.length > before[i] + 20);
      return moved || undefined;
    });
  };
  const concurrent: string[] = [];
  const writeConcurrently = async (): Promise<void> => {
    const id = `concurrent ${concurrent.length}`;
    // A transaction that began under the previous leader may conflict.
    const options = { mode: 'concurrent', retries: 3 } as const;
    await client.transaction((tx) => tx.execute('insert into t values (?)', [id]), options);
    // The retry of this one asks the leader for another check, since it stores milliseconds.
    const stamp = "insert into t values (? || unixepoch('subsec')) returning id";
    const [row] = await client.transaction((tx) => tx.query<{ id: string }>(stamp, [id]), options);
    concurrent.push(id, row.id);
  };
  for (const program of [undefined, previous.program]) {
    for (const i of addresses.keys()) {
      await replace(i, program);
      for (const address of oneOfEach(addresses, i)) {
        await lead(client, address);
        await writeConcurrently();
        await progress();
      }
    }
  }
  await Promise.all(writers.map((writer) => writer.stop()));
  const acknowledged = writers.flatMap((writer) => writer.acknowledged);
  const refused = new Set(writers.flatMap((writer) => writer.refused));
  for (const readFrom of addresses) {
    const rows = await client.query<{ id: string }>('select id from t', [], { readFrom });
    const stored = new Set(rows.map(({ id }) => id));
    expect([...firsts, ...concurrent, ...acknowledged].filter((id) => !stored.has(id))).toEqual([]);
    expect([...stored].filter((id) => refused.has(id) || id.startsWith('again'))).toEqual([]);
  }
  await nodes[0].stop('SIGKILL');
  expect(await formatsIn(nodes[0].directory, KEY)).toContain(2);
});

test('scheduled backups continue during an upgrade and a downgrade, whichever member leads', async () => {
  const backups = join(root, 'frequent-backups');
  const schedule = ['--backup-every', '1s', '--backup-to', backups, '--keep', '1000'];
  const { addresses, nodes, replace } = await startCluster('backed-up', schedule);
  await using client = connect({ servers: addresses, ...PATIENT });
  await client.execute('create table t (id integer primary key)');
  const whole = (): string[] =>
    readdirSync(backups).filter(
      (name) =>
        existsSync(join(backups, name, 'quorate-backup.json')) && !name.endsWith('.partial'),
    );
  await untilFile(backups, FINISHED_BACKUP);
  for (const [i, program] of [[0], [1], [2], [0, previous.program]] as const) {
    await replace(i, program);
    for (const address of oneOfEach(addresses, i)) {
      await lead(client, address);
      await client.execute('insert into t default values');
      const before = whole().length;
      await eventually('two more', async () => whole().length > before + 1 || undefined);
    }
  }
  expect((await client.cluster.status(addresses[2])).backup?.problem).toBe('');
  for (const node of nodes) await node.stop();
  expect(nodes.flatMap(({ output }) => output.match(/^.* (warn|error) .*$/gm) ?? [])).toEqual([]);
  const periods = whole().map(
    (name) => JSON.parse(readFileSync(join(backups, name, 'quorate-backup.json'), 'utf8')).period,
  );
  expect(new Set(periods).size).toBe(periods.length);
  await using restored = await restoredBy(PROGRAM, backups);
  expect(await restored.first('select count(*) as n from t')).toEqual({ n: 8 });
});

test('the previous release restores a log that this one has archived across a kill', async () => {
  const backups = join(root, 'backups');
  const schedule = ['--backup-every', ONE_BACKUP.flag, '--backup-to', backups];
  const node = await start(NodeProcess.inPlace(await freePort(), join(root, 'killed'), schedule));
  await using client = connect({ servers: [node.address], ...PATIENT });
  for (const statement of SCHEMA) await client.execute(statement);
  await untilFile(backups, FINISHED_BACKUP);
  await addItems(client, 1, 5);
  // The restarted node does not know when its last entries were committed, and its log says so.
  await node.stop('SIGKILL');
  await node.start();
  await addItems(client, 6, 10);
  await untilArchived(backups, (await client.cluster.status(node.address)).commit);
  await node.stop();
  await using restored = await restoredBy(previous.program, backups);
  await expectItems(restored, 10);
});

test('the previous release opens a directory that this one has recovered', async () => {
  const { addresses, nodes } = await startCluster('recovered', []);
  await using client = connect({ servers: addresses.slice(0, 1), ...PATIENT });
  await lead(client, addresses[0]);
  for (const statement of SCHEMA) await client.execute(statement);
  await addItems(client, 1, 5);
  await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
  expect(await answerOf(['recover', nodes[0].directory, '--offline'])).toMatchObject({ code: 0 });
  await nodes[0].start();
  await expectItems(client, 5);
});
