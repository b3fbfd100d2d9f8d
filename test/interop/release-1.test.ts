import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import * as app from '../../src/index.ts';
import { lead, oneOfEach } from '../support/processes/members.ts';
import { eventually, freePort, NodeProcess, runCommand } from '../support/processes/processes.ts';
import { answerOf } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, RELEASE_1 } from './earlier-releases.ts';
import { FORMAT_1 } from './log-formats.ts';

const { connect } = app;

type Listener = (event: app.SchemaEvent) => void;

const root = directoryForFile('release-1');
const release1 = join(root, 'release-1');
const data = fileURLToPath(new URL('../../testdata/release-1', import.meta.url));
const content = JSON.parse(readFileSync(join(data, 'content.json'), 'utf8'));
const running: NodeProcess[] = [];

async function start(node: NodeProcess): Promise<NodeProcess> {
  running.push(node);
  await node.start();
  return node;
}

afterEach(async () => {
  await Promise.all(running.splice(0).map((node) => node.stop('SIGKILL')));
});

function sha256(content: string | Uint8Array): string {
  return createHash('sha256').update(content).digest('hex');
}

/** Runs a command in this process, and returns the lines that it has printed. */
async function succeed(args: readonly string[]): Promise<string> {
  const { code, said } = await answerOf(args);
  if (code !== 0) throw new Error(said);
  return `${said}\n`;
}

describe('directories of release 1 open whole', () => {
  it.each([
    ['clean', 1],
    ['killed', 1],
    ['snapshot', 1],
    ['three', 3],
  ])('%s', async (name, count) => {
    const directory = join(root, name);
    mkdirSync(directory);
    const archive = join(data, `${name}.tar.gz`);
    expect(await runCommand(['tar', '-xzf', archive, '-C', directory])).toMatchObject({ code: 0 });
    const node = (i: number): NodeProcess =>
      NodeProcess.inPlace(29810 + i, join(directory, `n${i}`));
    const nodes = Array.from({ length: count }, (_, i) => node(i + 1));
    await Promise.all(nodes.map(start));
    const servers = nodes.map(({ address }) => address).join(',');
    const backup = join(directory, 'other.sqlite');
    await succeed(['backup', '-s', servers, 'other', backup]);
    expect(sha256(readFileSync(backup))).toBe(content.other);
    for (const [query, hash] of Object.entries(content.shop)) {
      const printed = await succeed(['shell', '-m', 'csv', '-s', servers, 'shop', query]);
      expect(sha256(printed)).toBe(hash);
    }
  });
});

describe('beside nodes and clients of release 1', () => {
  beforeAll(() => buildRelease(RELEASE_1, release1));

  it('migrations that release 1 has begun are finished by this one, each once, while both serve', async () => {
    const old = join(release1, 'bin', 'quorate.js');
    const ports = [await freePort(), await freePort(), await freePort()];
    const addresses = ports.map((port) => `127.0.0.1:${port}`);
    const place = (i: number): string => join(root, `migrated-${i}`);
    const nodes: NodeProcess[] = [];
    for (const [i, port] of ports.entries()) {
      const joins = i === 0 ? [] : ['--join', addresses[0]];
      nodes.push(await start(NodeProcess.inPlace(port, place(i), joins, old)));
    }
    const earlier: typeof app = await import(
      pathToFileURL(join(release1, 'dist/app/quorate.js')).href
    );
    // What the new build says otherwise: a line end, and a kind.
    const list = (of: typeof app, end: string, kind: 'expand' | 'contract') =>
      of.defineMigrations({
        entries: [
          of.sqlMigration(
            '0001_t',
            `create table t (id integer primary key, n integer check (n < 100));
             insert into t values (1, 1), (2, 2), (3, 3), (4, 4), (5, 99), (6, 6)${end}`,
            { kind: 'expand' },
          ),
          of.sqlMigration('0002_double', 'update t set n = n * 2 where n < 10', { kind }),
          of.batchMigration('0003_add', {
            table: 't',
            key: 'id',
            rows: 2,
            run: 'update t set n = n + 1 where id > :after and id <= :upto',
          }),
        ],
        servesFrom: '0001_t',
      });
    const copy = (of: typeof app, end: string, kind: 'expand' | 'contract') =>
      of.connect({
        servers: addresses,
        database: 'app',
        schema: { migrations: list(of, end, kind), release: end === '' ? 'new' : 'old' },
      });
    const before = copy(earlier, '\n', 'expand');
    const admin = connect({ servers: addresses, database: 'app' });
    const numbers = async (): Promise<string> => {
      const row = await admin.first<{ all: string }>('select group_concat(n) as "all" from t');
      return row?.all ?? '';
    };
    await eventually('half of the backfill', async () => {
      // At first there is no table.
      return (await numbers().catch(() => '')) === '3,5,7,9,99,12' || undefined;
    });
    // Led by release 1, which would run the second migration again.
    const after = copy(app, '', 'contract');
    await after.schema?.ready();
    expect(await numbers()).toBe('3,5,7,9,99,12');
    // That leader would begin the backfill at its first row again.
    await expect(after.schema?.repair('0003_add')).rejects.toMatchObject({
      code: 'MIGRATION_BLOCKED',
    });
    for (const [i, node] of nodes.entries()) {
      await node.stop();
      nodes[i] = await start(NodeProcess.inPlace(ports[i], place(i)));
      await eventually('three voters', async () => {
        const members = await admin.cluster.members();
        return members.filter(({ role }) => role === 'voter').length === 3 || undefined;
      });
      await eventually('its leader', async () => (await admin.cluster.status(addresses[i])).leader);
      for (const client of [before, after]) await client.execute('update t set n = n where id = 1');
    }
    await eventually('that the failure is told', async () => {
      const [status] = (await after.schema?.status()) ?? [];
      return status?.pending.some(({ error }) => /CHECK constraint/.test(error)) || undefined;
    });
    await after.execute('update t set n = 50 where id = 5');
    await after.schema?.repair('0003_add');
    await after.schema?.up();
    expect(await numbers()).toBe('3,5,7,9,51,13');
    for (const client of [before, after]) await client.execute('update t set n = n where id = 1');
    for (const client of [before, after, admin]) await client.close();
  });

  it('a corrected backfill does not resume in the middle, whichever release leads', async () => {
    const old = join(release1, 'bin', 'quorate.js');
    const [port, place] = [await freePort(), join(root, 'corrected')];
    const node = await start(NodeProcess.inPlace(port, place, [], old));
    const earlier: typeof app = await import(
      pathToFileURL(join(release1, 'dist/app/quorate.js')).href
    );
    const copy = (of: typeof app, value: number, pauseMs: number, onEvent?: Listener) => {
      const run = `update t set n = ${value} where id > :after and id <= :upto`;
      const migrations = of.defineMigrations({
        entries: [
          of.sqlMigration(
            '0001_t',
            'create table t (id integer primary key, n); insert into t (id) values (1), (2), (3), (4)',
          ),
          of.batchMigration('0002_n', { table: 't', key: 'id', rows: 1, pauseMs, run }),
        ],
      });
      const schema = { migrations, ...(onEvent === undefined ? {} : { onEvent }) };
      return of.connect({ servers: [node.address], database: 'app', schema });
    };
    const admin = connect({ servers: [node.address], database: 'app' });
    const numbers = async (): Promise<unknown> => {
      return (await admin.first('select group_concat(n) as "all" from t'))?.all;
    };
    const before = copy(earlier, 1, 3_000);
    await eventually('a first batch', async () => {
      return (await numbers().catch(() => undefined)) === '1' || undefined;
    });
    await before.close();
    const blocked: string[] = [];
    const after = copy(app, 2, 0, (event) => {
      if (event.kind === 'blocked') blocked.push(event.error.message);
    });
    await eventually('that it waits', async () => blocked.length > 0 || undefined);
    expect(blocked[0]).toMatch(/would resume the backfill 0002_n midway/);
    const written = await numbers();
    expect(written).toMatch(/^1(,1)*$/);
    await node.stop();
    await start(NodeProcess.inPlace(port, place));
    // What the batches before have done is not known, so it asks.
    await expect(after.schema?.ready()).rejects.toMatchObject({ code: 'MIGRATION_STUCK' });
    expect(await numbers()).toBe(written);
    await after.schema?.repair('0002_n');
    await after.schema?.up();
    expect(await numbers()).toBe('2,2,2,2');
    for (const client of [after, admin]) await client.close();
  });

  it('scheduled backups continue during an upgrade and a downgrade, whichever member leads', async () => {
    const old = join(release1, 'bin', 'quorate.js');
    const backups = join(root, 'backups');
    const schedule = ['--backup-every', '1s', '--backup-to', backups, '--keep', '1000'];
    const ports = [await freePort(), await freePort(), await freePort()];
    const addresses = ports.map((port) => `127.0.0.1:${port}`);
    const place = (i: number): string => join(root, `backed-up-${i}`);
    const nodes: NodeProcess[] = [];
    for (const [i, port] of ports.entries()) {
      const joins = i === 0 ? [] : ['--join', addresses[0]];
      nodes.push(await start(NodeProcess.inPlace(port, place(i), joins, old)));
    }
    const client = connect({ servers: addresses, database: 'app' });
    await client.execute('create table t (id integer primary key)');
    const whole = (): string[] =>
      (existsSync(backups) ? readdirSync(backups) : []).filter(
        (name) => !name.endsWith('.partial'),
      );
    const backedUpUnderEach = async (replaced: number): Promise<void> => {
      for (const address of oneOfEach(addresses, replaced)) {
        await lead(client, address);
        await client.execute('insert into t default values');
        const before = whole().length;
        await eventually('two more', async () => whole().length > before + 1 || undefined);
      }
    };
    const replace = async (i: number, program?: string): Promise<void> => {
      await nodes[i].stop();
      const options = program === undefined ? [...schedule, ...FORMAT_1] : [];
      nodes[i] = await start(NodeProcess.inPlace(ports[i], place(i), options, program));
      await eventually('three voters', async () => {
        const members = await client.cluster.members();
        return members.filter(({ role }) => role === 'voter').length === 3 || undefined;
      });
    };
    for (const i of [0, 1, 2]) {
      await replace(i);
      await backedUpUnderEach(i);
    }
    for (const i of [0, 1]) {
      await replace(i, old);
      await backedUpUnderEach(i);
    }
    const { n } = (await client.first<{ n: number }>('select count(*) as n from t')) ?? {};
    expect(n).toBe(10);
    const { backup } = await client.cluster.status(addresses[2]);
    expect(backup?.problem).toBe('');
    await client.close();
    for (const node of nodes) await node.stop();
    expect(nodes.flatMap(({ output }) => output.match(/^.* (warn|error) .*$/gm) ?? [])).toEqual([]);
    const periods = whole().map((name) => {
      const text = readFileSync(join(backups, name, 'quorate-backup.json'), 'utf8');
      return JSON.parse(text).period;
    });
    expect(new Set(periods).size).toBe(periods.length);
    const restored = join(root, 'restored');
    await succeed(['restore', '--dir', restored, '--address', addresses[0], backups]);
    const copy = join(root, 'restored.sqlite');
    await succeed(['dump', restored, 'app', copy]);
    const node = await start(NodeProcess.inPlace(ports[0], restored));
    const count = await succeed([
      'shell',
      '-m',
      'csv',
      '-s',
      node.address,
      'app',
      'select count(*) from t',
    ]);
    expect(count).toContain('10');
  });

  it('a directory that this release has recovered is opened whole by release 1', async () => {
    const directory = join(root, 'recovered');
    mkdirSync(directory);
    const archive = join(data, 'three.tar.gz');
    expect(await runCommand(['tar', '-xzf', archive, '-C', directory])).toMatchObject({ code: 0 });
    const place = join(directory, 'n1');
    await succeed(['recover', place, '--offline']);
    const old = join(release1, 'bin', 'quorate.js');
    const node = await start(NodeProcess.inPlace(29811, place, [], old));
    const backup = join(directory, 'other.sqlite');
    await succeed(['backup', '-s', node.address, 'other', backup]);
    expect(sha256(readFileSync(backup))).toBe(content.other);
  });

  it('a node that joins after a large transaction gets a snapshot instead of its entries', async () => {
    const [first, second] = [await freePort(), await freePort()];
    const { address } = await start(NodeProcess.inPlace(first, join(root, 'large-1')));
    const client = connect({ servers: [address], database: 'app' });
    await client.execute('create table t (x)');
    const insert = (rows: number): Promise<unknown> =>
      client.execute(
        'with recursive c(n) as (select 1 union all select n + 1 from c where n < ?) insert into t select randomblob(4000) from c',
        [rows],
      );
    await insert(3000);
    const old = join(release1, 'bin', 'quorate.js');
    const place = join(root, 'large-2');
    const joined = await start(NodeProcess.inPlace(second, place, ['--join', address], old));
    const countThere = async (): Promise<number | undefined> => {
      const options = { readFrom: joined.address, consistency: 'local' } as const;
      const sql = 'select count(*) as n from t';
      return (await client.first<{ n: number }>(sql, [], options).catch(() => undefined))?.n;
    };
    await eventually('it has the rows', async () => (await countThere()) === 3000 || undefined);
    await insert(3000);
    await eventually('it follows', async () => (await countThere()) === 6000 || undefined);
    await expect(insert(20_000)).rejects.toMatchObject({
      code: 'TX_TOO_LARGE',
      message: expect.stringContaining(joined.address),
    });
    await client.close();
  });
});
