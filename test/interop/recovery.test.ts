import { cpSync, existsSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { connect } from '../../src/app/index.ts';
import { lead } from '../support/processes/members.ts';
import { eventually, freePort, NodeProcess, quorate } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildCNode } from './peers.ts';

const root = directoryForFile('c-recovery');
const running: NodeProcess[] = [];
const open: Connection[] = [];
const program = join(root, 'c-node');
const missing = await buildCNode(program);
const OPTIONS = ['--roles', 'manual', '--election-timeout', '1500', '--heartbeat', '100'];

type Connection = ReturnType<typeof connect>;

async function start(node: NodeProcess): Promise<NodeProcess> {
  running.push(node);
  await node.start();
  return node;
}

const startC = (id: number, port: number, directory: string): Promise<NodeProcess> =>
  start(NodeProcess.c(program, id, port, directory, 100));

function clientOf(...nodes: readonly NodeProcess[]): Connection {
  // C up to 1.15.0 takes some names for each other, such as quorate and quorate-backups.
  const client = connect({ servers: nodes.map(({ address }) => address), database: 'quorate' });
  open.push(client);
  return client;
}

async function addVoter({ cluster }: Connection, { id, address }: NodeProcess): Promise<void> {
  const member = BigInt(id);
  await eventually('a leader', () => cluster.add(member, address).then(() => true));
  await cluster.assign(member, 'voter');
}

/** Adds a row to what the database holds, and gives all of it. */
async function write(database: Connection, text: string): Promise<unknown[]> {
  await eventually('a leader', () => database.execute('create table if not exists t (v text)'));
  await database.execute('insert into t values (?)', [text]);
  return (await database.query('select v from t')).map(({ v }) => v);
}

async function killAll(): Promise<void> {
  await Promise.all(open.splice(0).map((client) => client.close()));
  await Promise.all(running.splice(0).map((node) => node.stop('SIGKILL')));
}

afterEach(killAll);

it.skipIf(missing !== undefined)(
  `what is left of a cluster with C nodes is recovered, whoever wrote it, and C nodes join it ${missing ?? ''}`,
  async () => {
    const directory = (name: string): string => mkdtempSync(join(root, name));
    const place = join(root, 'backups');
    const c1 = await startC(1, await freePort(), directory('c1-'));
    const c3 = await startC(3, await freePort(), directory('c3-'));
    const more = ['--join', c1.address, '--backup-every', '1s', '--backup-to', place];
    const q2 = await start(
      NodeProcess.quorate(2, await freePort(), directory('q2-'), [...OPTIONS, ...more]),
    );
    const client = clientOf(c1);
    await addVoter(client, c3);
    await addVoter(client, q2);
    await write(client, 'under C');
    const isBackup = (name: string): boolean => !name.endsWith('.partial');
    await eventually('a backup', async () => {
      return (existsSync(place) && readdirSync(place).some(isBackup)) || undefined;
    });
    await killAll();

    // Whose directory it is only applications of go-dqlite write down.
    const unnamed = await quorate(['recover', c3.directory]);
    expect(unnamed).toMatchObject({
      code: 1,
      output: expect.stringMatching(/no info.yaml.*, 3 at 127/),
    });
    writeFileSync(join(c3.directory, 'info.yaml'), `Address: ${c3.address}\nID: 3\nRole: 0\n`);
    for (const { id, address, directory: left } of [c3, q2]) {
      // Under a C leader no log is archived, so the backup may not be comparable, although it is readable.
      const plan = await quorate(['recover', left, '--dry-run']);
      expect(plan).toMatchObject({ code: 0, output: expect.stringContaining('backups') });
      expect(plan.output).not.toContain('make them readable');
      const recovered = await quorate(['recover', left, '--ignore-backups']);
      expect(recovered).toMatchObject({ code: 0, output: expect.stringContaining('Done.') });
      const copy = `${left}-copy`;
      cpSync(left, copy, { recursive: true });
      const port = Number(address.split(':')[1]);
      const first = clientOf(await start(NodeProcess.quorate(id, port, left, OPTIONS)));
      await write(first, 'recovered');
      const c4 = await startC(4, await freePort(), directory('c4-'));
      await addVoter(first, c4);
      await lead(first, c4.address);
      const rows = await write(first, 'under C again');
      expect(rows).toEqual(['under C', 'recovered', 'under C again']);
      await killAll();
      // C can go on there as well.
      expect(await write(clientOf(await startC(id, port, copy)), 'alone')).toEqual([
        'under C',
        'alone',
      ]);
      await killAll();
    }
  },
);
