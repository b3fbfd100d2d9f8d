import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { connect } from '../../src/app/index.ts';
import { defineMigrations, sqlMigration } from '../../src/migrations/public.ts';
import {
  caughtUp,
  type ListedMember,
  listMembers,
  votersAmong,
} from '../support/processes/members.ts';
import { eventually, freePort, NodeProcess, runCommand } from '../support/processes/processes.ts';
import { answerOf } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { expectOrdinaryTransactions } from './concurrent-fallback.ts';
import { convertToFormat1, FORMAT_1, formatsIn } from './log-formats.ts';
import { buildPeers, interoperabilityRequired, type Peers } from './peers.ts';
import { expectSettledWrites } from './settled-writes.ts';

const root = directoryForFile('interop');
const running: NodeProcess[] = [];
const built = await buildPeers();
const peers: Peers =
  typeof built === 'string' ? { cNode: '', goDriver: '', goApp: '', shell: '' } : built;

async function start(node: NodeProcess): Promise<NodeProcess> {
  running.push(node);
  await node.start();
  return node;
}

async function startQuorateCluster(name: string): Promise<NodeProcess[]> {
  const nodes: NodeProcess[] = [];
  for (let id = 1; id <= 3; id++) {
    const join_ = id === 1 ? [] : ['--join', nodes[0]?.address ?? ''];
    const directory = join(root, `${name}-${id}`);
    nodes.push(await start(NodeProcess.quorate(id, await freePort(), directory, join_)));
  }
  await votersAmong(serversOf(nodes), 3);
  return nodes;
}

/** Nodes that were killed after they had committed one row, and their members. */
interface KilledCluster {
  readonly nodes: readonly NodeProcess[];
  readonly listed: readonly ListedMember[];
}

async function killCluster(): Promise<KilledCluster> {
  const nodes = await startQuorateCluster('killed');
  await shell(nodes, 'app', "CREATE TABLE t (v); INSERT INTO t VALUES ('kept')");
  for (const { address } of nodes) await caughtUp(address);
  const listed = await listMembers(serversOf(nodes));
  await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
  return { nodes, listed };
}

let killedCluster: Promise<KilledCluster> | undefined;

/** Returns nodes, not yet started, on copies of the directories of a cluster that is killed once for all tests. */
async function copyOfKilledCluster(name: string): Promise<KilledCluster> {
  killedCluster ??= killCluster();
  const { nodes, listed } = await killedCluster;
  const copies = nodes.map(({ id, address, directory }) => {
    const copy = join(root, `${name}-${id}`);
    // cpSync refuses the socket of the lock that a killed node leaves.
    execFileSync('cp', ['-a', directory, copy]);
    const joins = id === 1 ? [] : ['--join', nodes[0]?.address ?? ''];
    return NodeProcess.quorate(id, Number(address.split(':')[1]), copy, joins);
  });
  return { nodes: copies, listed };
}

/** Runs a command in this process, and returns what it has printed. */
async function succeed(args: readonly string[]): Promise<string> {
  const { code, said } = await answerOf(args);
  if (code !== 0) throw new Error(said);
  return said;
}

function serversOf(nodes: readonly NodeProcess[]): string {
  return nodes.map((node) => node.address).join(',');
}

async function cluster(nodes: readonly NodeProcess[], ...args: string[]): Promise<string> {
  const [command = '', ...rest] = args;
  return succeed(['cluster', command, '-s', serversOf(nodes), ...rest]);
}

async function leaderAmong(nodes: readonly NodeProcess[]): Promise<NodeProcess> {
  return eventually('a leader', async () => {
    const leader = (await listMembers(serversOf(nodes))).find((member) => member.leader);
    return nodes.find((node) => node.address === leader?.address);
  });
}

async function shell(
  nodes: readonly NodeProcess[],
  database: string,
  sql: string,
): Promise<string> {
  return succeed(['shell', '-s', serversOf(nodes), '-m', 'csv', database, sql]);
}

/** Statements that become one log entry each. */
function inserts(count: number, text: string): string {
  const one = (_: unknown, i: number): string => `INSERT INTO t (v) VALUES ('${text} ${i}');`;
  return Array.from({ length: count }, one).join(' ');
}

function goDriver(nodes: readonly NodeProcess[], test: string, onOutput?: (text: string) => void) {
  return runCommand([peers.goDriver, serversOf(nodes), `${test}.db`, test], {
    limitMs: 240_000,
    ...(onOutput === undefined ? {} : { onOutput }),
  });
}

afterEach(async () => {
  await Promise.all(running.splice(0).map((node) => node.stop('SIGKILL')));
});

it('has peers to test against where they are required', () => {
  if (interoperabilityRequired) expect(built).not.toBeTypeOf('string');
});

describe.skipIf(typeof built === 'string')(
  `with C and Go peers (${typeof built === 'string' ? built : 'built'})`,
  () => {
    describe('clients of dqlite on a Quorate cluster', () => {
      let nodes: NodeProcess[] = [];
      beforeAll(async () => {
        nodes = await startQuorateCluster('clients');
        running.length = 0;
      });
      afterAll(async () => {
        await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
      });

      it.each(['types', 'transactions', 'large', 'prepared', 'concurrent'])(
        'go-dqlite database/sql: %s',
        async (test) => {
          const result = await goDriver(nodes, test);
          expect(result).toMatchObject({ code: 0, output: expect.stringContaining('ok') });
        },
      );

      it('the dqlite shell of Debian', async () => {
        const servers = serversOf(nodes);
        const run = (sql: string) => runCommand([peers.shell, '-s', servers, 'shell.db', sql]);
        expect((await run('CREATE TABLE t (a INTEGER, b TEXT)')).code).toBe(0);
        expect((await run("INSERT INTO t VALUES (7, 'seven')")).code).toBe(0);
        expect((await run('SELECT a, b FROM t')).output).toContain('7|seven');
        expect((await run('.cluster')).output).toContain(nodes[2]?.address);
        expect((await run('.leader')).output).toContain('127.0.0.1:');
        expect((await run('SELECT nonsense')).output).toContain('no such column');
      });

      it('a migration waits for a Go program that does not know it, and says so', async () => {
        const servers = nodes.map(({ address }) => address);
        const database = 'migrations.db';
        const first = sqlMigration(
          '0001_user',
          'create table user (id integer primary key, name text)',
        );
        const second = sqlMigration(
          '0002_full',
          'alter table user rename column name to full_name',
        );
        const program = (entries: readonly (typeof first)[]) =>
          connect({ servers, database, schema: { migrations: defineMigrations({ entries }) } });
        await using old = program([first]);
        await old.schema?.ready();
        let output = '';
        const go = goDriver(nodes, 'migrations', (text) => {
          output += text;
        });
        await eventually(
          'the Go program serves',
          async () => output.includes('serves') || undefined,
        );
        await old.close();
        await using next = program([first, second]);
        const blockedBy = await eventually('somebody who is waited for', async () => {
          const [status] = (await next.schema?.status()) ?? [];
          return status?.pending.find(({ blockedBy }) => blockedBy.length > 0)?.blockedBy;
        });
        expect(blockedBy).toEqual(['billing-1']);
        expect(output).not.toContain('ends');
        await next.schema?.exclude('billing-1');
        await next.schema?.ready();
        const ended = await go;
        expect(ended.output).toMatch(/ends: SCHEMA_TOO_NEW: 0002_full was applied/);
        expect(await next.query('select full_name from user')).toEqual([{ full_name: 'Ada' }]);
      });

      it('a go-dqlite client survives the death of the leader', async () => {
        const leader = await leaderAmong(nodes);
        let killed: Promise<unknown> | undefined;
        const result = await goDriver(nodes, 'failover', (text) => {
          if (text.includes('kill the leader now')) killed ??= leader.stop('SIGKILL');
        });
        await killed;
        expect(result).toMatchObject({ code: 0, output: expect.stringContaining('ok') });
        expect(killed).toBeDefined();
      });
    });

    it('a cluster that lost its majority goes on with the members that dqlite’s tool has given it', async () => {
      const { nodes } = await copyOfKilledCluster('recovery');
      const left = nodes[1];
      if (left === undefined) throw new Error('no nodes');
      const directory = join(root, 'recovery-2');
      const members = join(root, 'members.yaml');
      const info = readFileSync(join(directory, 'info.yaml'), 'utf8').trimEnd().split('\n');
      writeFileSync(members, `- ${info.join('\n  ')}\n`);
      const command = `.reconfigure ${directory} ${members}`;
      const changed = await runCommand([peers.shell, '-s', left.address, 'app', command]);
      expect(changed).toMatchObject({ code: 0, output: expect.stringContaining('OK') });
      await start(left);
      await shell([left], 'app', "INSERT INTO t VALUES ('new')");
      rmSync(join(root, 'recovery-3'), { recursive: true });
      const third = NodeProcess.quorate(7, await freePort(), join(root, 'recovery-3'), [
        '--join',
        left.address,
      ]);
      await start(third);
      await eventually('two members', async () =>
        (await listMembers(left.address)).length === 2 ? true : undefined,
      );
      await left.stop('SIGKILL');
      await start(left);
      expect(await shell([left, third], 'app', 'SELECT v FROM t')).toContain('kept\nnew');
    });

    it.each([
      ['as its manual says', /^(?:info.yaml|metadata\d|.*lock.*)$/],
      ['whole', /^(?:info.yaml|.*lock.*)$/],
    ])(
      'what dqlite’s tool has recovered is copied to the others %s, and a majority goes on',
      async (how, left) => {
        const name = `copied-${how.length}`;
        const { nodes, listed } = await copyOfKilledCluster(name);
        const [source, second] = nodes;
        if (source === undefined || second === undefined) throw new Error('no nodes');
        const members = join(root, `${name}.yaml`);
        const lines = listed.map(
          ({ id, address }) => `- ID: ${id}\n  Address: ${address}\n  Role: 0\n`,
        );
        writeFileSync(members, lines.join(''));
        const directory = join(root, `${name}-1`);
        const command = `.reconfigure ${directory} ${members}`;
        const changed = await runCommand([peers.shell, '-s', source.address, 'app', command]);
        expect(changed).toMatchObject({ code: 0, output: expect.stringContaining('OK') });
        const copy = join(root, `${name}-2`);
        rmSync(copy, { recursive: true });
        cpSync(directory, copy, { recursive: true, filter: (path) => !left.test(basename(path)) });
        await start(source);
        await start(second);
        const pair = [source, second];
        await shell(pair, 'app', "INSERT INTO t VALUES ('new')");
        expect(await shell(pair, 'app', 'SELECT v FROM t')).toContain('kept\nnew');
      },
    );

    it('a C node joins a Quorate cluster, takes a snapshot, leads and gives leadership back', async () => {
      const timing = [
        '--election-timeout',
        '1500',
        '--heartbeat',
        '100',
        '--snapshot-threshold',
        '32',
        '--snapshot-trailing',
        '4',
      ];
      const manual = ['--roles', 'manual', ...timing];
      const first = await start(
        NodeProcess.quorate(1, await freePort(), join(root, 'mixed-1'), manual),
      );
      const second = await start(
        NodeProcess.quorate(2, await freePort(), join(root, 'mixed-2'), manual),
      );
      await eventually('a leader', () => cluster([first], 'add', '2', second.address));
      await cluster([first], 'assign', '2', 'voter');
      await shell([first], 'mixed.db', 'CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT)');
      await shell([first], 'mixed.db', inserts(80, 'row'));
      const c = await start(
        NodeProcess.c(peers.cNode, 3, await freePort(), mkdtempSync(join(root, 'mixed-3-')), 100),
      );
      await cluster([first], 'add', '3', c.address);
      await cluster([first], 'assign', '3', 'voter');
      await eventually('a transfer to C', () => cluster([first], 'transfer', '3'));
      const everybody = [first, second, c];
      await eventually('the C node to lead', async () =>
        (await leaderAmong(everybody)) === c ? true : undefined,
      );
      expect(await shell(everybody, 'mixed.db', 'SELECT count(*) AS n FROM t')).toContain('80');
      await shell(everybody, 'mixed.db', "INSERT INTO t (v) VALUES ('written under C')");
      const db = connect({ servers: [c.address], database: 'mixed.db' });
      await expectOrdinaryTransactions(db)
        .then(() => expectSettledWrites(db))
        .finally(() => db.close());
      await eventually('a transfer back', () => cluster(everybody, 'transfer', '1'));
      await eventually('Quorate to lead again', async () =>
        (await leaderAmong(everybody)) === first ? true : undefined,
      );
      await shell(everybody, 'mixed.db', "INSERT INTO t (v) VALUES ('written under Quorate')");
      expect(
        await shell(everybody, 'mixed.db', 'SELECT count(*) AS n, max(id) AS m FROM t'),
      ).toContain('82,82');
    });

    it('Quorate joins a cluster of Go applications that use TLS, and goes on with one of them', async () => {
      const file = (name: string): string =>
        fileURLToPath(new URL(`../../testdata/tls/${name}`, import.meta.url));
      const tls = ['--cert', file('shared.crt'), '--key', file('shared.key')];
      const go = async (name: string, ...others: string[]): Promise<NodeProcess> => {
        const extra = [file('shared.crt'), file('shared.key'), ...others];
        const directory = mkdtempSync(join(root, name));
        return start(NodeProcess.other([peers.goApp], await freePort(), directory, extra));
      };
      const first = await go('go-1-');
      const second = await go('go-2-', first.address);
      const own = await start(
        NodeProcess.quorate(3, await freePort(), join(root, 'beside-go'), [
          '--join',
          first.address,
          '--election-timeout',
          '3000',
          '--heartbeat',
          '500',
          ...tls,
        ]),
      );
      const all = [first, second, own].map(({ address }) => address);
      const run = async (servers: readonly string[], ...args: string[]): Promise<string> => {
        const [command = '', ...rest] = args;
        return succeed([command, '-s', servers.join(','), ...tls, ...rest]);
      };
      await eventually('three voters', async () => {
        const members: ListedMember[] = JSON.parse(await run(all, 'cluster', 'list', '--json'));
        return members.filter(({ role }) => role === 'voter').length === 3 ? true : undefined;
      });
      await run(all, 'shell', 'app', "CREATE TABLE t (v); INSERT INTO t VALUES ('under Go')");
      await first.stop('SIGKILL');
      const left = all.slice(1);
      await eventually('a new leader', () => run(left, 'shell', 'app', 'INSERT INTO t VALUES (2)'));
      const go2 = [peers.shell, '-s', left.join(','), ...tls, 'app', 'SELECT v FROM t'];
      expect((await runCommand(go2)).output).toContain('under Go\n2');
      const stranger = ['--cert', file('stranger.crt'), '--key', file('stranger.key')];
      const refused = await runCommand(
        [peers.shell, '-s', own.address, ...stranger, 'app', '.leader'],
        {
          limitMs: 2_000,
        },
      );
      expect(refused.output).not.toContain('127.0.0.1:');
    });

    it('our client finds out that a node is an old C node, which answers no Hello', async () => {
      const directory = mkdtempSync(join(root, 'old-'));
      const c = await start(NodeProcess.c(peers.cNode, 1, await freePort(), directory));
      const client = connect({ servers: [c.address], database: 'old.db' });
      try {
        await client.execute('CREATE TABLE t (v TEXT)');
        const written = await client.execute('INSERT INTO t VALUES (?)', ['by our client']);
        // C tells of no index.
        expect(written).toMatchObject({ rowsAffected: 1, index: 0 });
        expect(await client.query('SELECT v FROM t')).toEqual([{ v: 'by our client' }]);
      } finally {
        await client.close();
      }
    });

    it('a backup of a C cluster, whose WAL arrives separately, starts a cluster that C nodes can take over', async () => {
      const directory = mkdtempSync(join(root, 'backup-'));
      const c = await start(NodeProcess.c(peers.cNode, 1, await freePort(), directory));
      await eventually('the C node to serve', () =>
        shell([c], 'app', 'CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT)'),
      );
      await shell([c], 'app', inserts(40, 'c'));
      const rows = await shell([c], 'app', 'SELECT * FROM t');
      const backup = join(root, 'c.sqlite');
      const written = await answerOf(['backup', '-s', c.address, 'app', backup]);
      expect(written).toMatchObject({ code: 0 });
      await c.stop('SIGKILL');
      const port = await freePort();
      const restored = join(root, 'restored');
      const where = ['--dir', restored, '--address', `127.0.0.1:${port}`, '--id', '1'];
      expect(await answerOf(['restore', ...where, `app=${backup}`])).toMatchObject({ code: 0 });
      const again = await start(NodeProcess.c(peers.cNode, 1, port, restored));
      expect(await eventually('C to serve', () => shell([again], 'app', 'SELECT * FROM t'))).toBe(
        rows,
      );
      expect(await shell([again], 'app', 'PRAGMA integrity_check')).toContain('ok');
    });

    it('a directory of log format 2 starts under C once it is converted', async () => {
      const [port, directory] = [await freePort(), join(root, 'converted')];
      const q = await start(NodeProcess.quorate(1, port, directory));
      await shell([q], 'app', `CREATE TABLE t (v); ${inserts(20, 'q')}`);
      const rows = await shell([q], 'app', 'SELECT * FROM t');
      await q.stop('SIGKILL');
      expect(await formatsIn(directory)).toEqual([2]);
      await convertToFormat1(await start(NodeProcess.quorate(1, port, directory, FORMAT_1)));
      const c = await start(NodeProcess.c(peers.cNode, 1, port, directory));
      expect(await eventually('C to serve', () => shell([c], 'app', 'SELECT * FROM t'))).toBe(rows);
    });

    it('a node that has joined a C cluster stays on log format 1 when the C node has left', async () => {
      const c = await start(
        NodeProcess.c(peers.cNode, 1, await freePort(), mkdtempSync(join(root, 'left-'))),
      );
      const q = await start(
        NodeProcess.quorate(2, await freePort(), join(root, 'stays'), ['--roles', 'manual']),
      );
      await eventually('the C node to lead', () => cluster([c], 'add', '2', q.address));
      await cluster([c], 'assign', '2', 'voter');
      await eventually('a transfer', () => cluster([c, q], 'transfer', '2'));
      await eventually('the C node to leave', () => cluster([q], 'remove', '1'));
      await shell([q], 'app', `CREATE TABLE t (v); ${inserts(3, 'q')}`);
      await q.stop('SIGKILL');
      expect(await formatsIn(q.directory)).toEqual([1]);
    });

    it('a directory written by C starts under Quorate and the reverse', async () => {
      const directory = mkdtempSync(join(root, 'handed-over-'));
      const port = await freePort();
      const c = await start(NodeProcess.c(peers.cNode, 1, port, directory));
      await eventually('the C node to serve', () =>
        shell([c], 'handed.db', 'CREATE TABLE t (id INTEGER PRIMARY KEY, v TEXT)'),
      );
      await shell([c], 'handed.db', inserts(20, 'c'));
      const rows = await shell([c], 'handed.db', 'SELECT * FROM t');
      await c.stop('SIGKILL');
      cpSync(directory, `${directory}-copy`, { recursive: true });

      const q = await start(NodeProcess.quorate(1, port, directory, ['--roles', 'manual']));
      expect(
        await eventually('Quorate to serve', () => shell([q], 'handed.db', 'SELECT * FROM t')),
      ).toBe(rows);
      await shell([q], 'handed.db', inserts(20, 'q'));
      const more = await shell([q], 'handed.db', 'SELECT * FROM t');
      await q.stop('SIGTERM');

      const again = await start(NodeProcess.c(peers.cNode, 1, port, directory));
      expect(
        await eventually('C to serve', () => shell([again], 'handed.db', 'SELECT * FROM t')),
      ).toBe(more);
    });
  },
);
