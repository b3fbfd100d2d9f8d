/* Follows the pages of docs/operate on an encrypted cluster, and after each procedure looks for its data in the clear. */
import fs from 'node:fs';
import { join, relative } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { must } from '../../../src/common/base/index.ts';
import { freeAddress } from '../../support/launch/free-port.js';
import { blocksUnder } from '../../support/processes/manual.ts';
import { stopAll } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';
import { MARKER, MarkedCluster, PATIENCE } from './marked-cluster.ts';

interface Procedure {
  readonly name: string;
  readonly pages: readonly string[];
  /** The unencrypted files that the operator has asked for, on the first host. The search must find exactly these. */
  readonly exports?: readonly string[];
  run(): Promise<unknown>;
}

const NOT_FOLLOWED: Readonly<Record<string, string>> = {
  'capacity.md': 'It only helps to plan, and has no command that touches data.',
  'connect-from-outside.md': 'Its tunnels and balancers only pass TLS connections on.',
  'containers.md':
    'It needs Docker or Kubernetes, and starts nodes with the flags that are used here.',
  'import.md': 'It needs PostgreSQL. test/interop/import/faults.test.ts checks its temporary copy.',
  'import-files.md': 'Its input is a readable file, whose rows reach the cluster as ordinary SQL.',
  'slow-queries.md': 'It has only SQL, and statistics are counts in a table of the database.',
  'sql-client.md': 'It needs Java, and its client sends ordinary queries with a token.',
};

const SCHEMA = `
  create table customer (id integer primary key, region text, note text unique);
  create table invoice (id integer primary key, customer_id references customer on delete cascade, note text);
  create table item (name text);
  insert into customer values (1, 'north', '${MARKER}');
  insert into invoice values (1, 1, '${MARKER}');
  insert into item values ('${MARKER}');`;

/** In place of a command, this makes bash ignore its line. */
const SKIP = ':';

const root = directoryForFile('nothing-readable');
const cluster = new MarkedCluster(root);
const blocks = (page: string, heading: string): string[] => blocksUnder(`operate/${page}`, heading);

/** Follows the shell blocks under a heading on the first host. */
function follow(page: string, heading: string, local = {}): Promise<string> {
  const found = blocks(page, heading);
  expect(found).not.toEqual([]);
  return cluster.follow(found.join(''), cluster.hosts[0], local);
}

beforeAll(() => {
  fs.mkdirSync(join(root, 'tmp'));
  vi.stubEnv('TMPDIR', join(root, 'tmp'));
});

afterAll(async () => {
  vi.unstubAllEnvs();
  await stopAll();
});

const PROCEDURES: readonly Procedure[] = [
  {
    name: 'deploy',
    pages: ['tls.md', 'deploy.md', 'production.md', 'backups.md', 'logs.md'],
    run: async () => {
      for (const name of ['n1', 'n2', 'n3']) cluster.hosts.push(await cluster.newHost(name));
      const [certificate] = blocks('tls.md', 'Set up TLS');
      await cluster.follow(`cd ${cluster.secrets}\n${certificate}cp cluster.crt ca.crt`);
      await Promise.all(cluster.hosts.map((host) => cluster.start(host)));
      await cluster.asAdmin(async (db) => {
        await db.executeMultiple(`begin; ${SCHEMA} commit`);
        const backups = () =>
          Promise.all(
            cluster.hosts.map(async ({ address }) => (await db.cluster.status(address)).backup),
          );
        await expect.poll(async () => (await backups())[0]?.last, PATIENCE).toBeTruthy();
        // The name of a backup has the next whole second.
        const time = Date.now() + 1_000;
        cluster.time = new Date(time).toISOString();
        const loggedTo = async (): Promise<number> => {
          await db.execute('insert into item values (?)', [MARKER]);
          return Math.max(...(await backups()).map((backup) => backup?.loggedTo ?? 0));
        };
        await expect.poll(loggedTo, PATIENCE).toBeGreaterThan(time + 1_000);
      });
    },
  },
  {
    name: 'diagnose statements that fail or hold the write lock',
    pages: [
      'blocked-writes.md',
      'dashboard.md',
      'disk-full.md',
      'health-checks.md',
      'monitoring.md',
      'slow-node.md',
      'split-brain.md',
      'tracing.md',
      'troubleshooting.md',
    ],
    run: async () => {
      await cluster.asAdmin(async (db) => {
        const failing = [
          `insert into customer (note) values ('${MARKER}')`,
          `select json_extract('{}', note) from customer`,
          `select '${MARKER}' from from`,
        ];
        for (const sql of failing) await expect(db.execute(sql)).rejects.toThrow();
        const holder = await db.connection();
        await holder.executeMultiple(`begin; insert into item values ('${MARKER}')`);
        expect(await cluster.leaks()).toEqual([]);
        await holder.close();
      });
      await cluster.untilOk();
      await follow('slow-node.md', 'A node is slow', { 'quorate status': SKIP });
      await follow('blocked-writes.md', 'Run VACUUM');
    },
  },
  {
    name: 'give out tokens, and rotate the certificate',
    pages: ['tokens.md', 'rotate-certificate.md'],
    run: async () => {
      await follow('tokens.md', 'Tokens for single databases');
      const [certificate] = blocks('tls.md', 'Set up TLS');
      await cluster.follow(`mkdir ${cluster.secret('new')}; cd $_\n${certificate}`);
      const reloads = () =>
        cluster.hosts.map(
          ({ node }) => must(node).output.split('credentials were reloaded').length,
        );
      for (const step of blocks('rotate-certificate.md', 'Rotate or renew')[0].trim().split('\n')) {
        const before = reloads();
        await cluster.follow(`cd ${cluster.secrets}\n${step}`);
        await expect
          .poll(() => reloads().every((count, i) => count > before[i]), PATIENCE)
          .toBe(true);
      }
    },
  },
  {
    name: 'look into the backups',
    pages: ['check-backups.md', 'query-a-backup.md', 'revert-or-copy.md'],
    exports: ['report.sqlite'],
    run: async () => {
      await follow('check-backups.md', 'Test a restore');
      await follow('query-a-backup.md', 'Query a backup');
      await follow('query-a-backup.md', 'Refresh a file', { '/srv/reports/app': 'report' });
      await follow('revert-or-copy.md', 'Backups after', { 's3://bucket': '/mnt/backup' });
    },
  },
  {
    name: 'restore a database, its rows and a table',
    pages: ['restore-a-database.md'],
    exports: ['rows.sql'],
    run: async () => {
      const page = 'restore-a-database.md';
      const execute = (sql: string) => cluster.asAdmin((db) => db.executeMultiple(sql));
      await execute('delete from invoice; delete from customer');
      await follow(page, 'Put deleted rows back');
      await execute('delete from invoice; drop table customer');
      await follow(page, 'Restore a dropped table');
      await follow(page, 'Restore a database or table');
      await follow(page, 'Copy a database', { 'customer-template': 'app' });
      // The reader of the output goes away while the decrypted databases exist.
      const [, restore] = blocks(page, 'Restore a database or table');
      await cluster.follow(`${restore.trim()} | true`);
    },
  },
  {
    name: 'export, import and free space',
    pages: ['sqlite-files.md', 'free-disk-space.md'],
    exports: ['before.sqlite'],
    run: async () => {
      const withoutTool = { sqlite3: SKIP, 'app backups/': 'app backups/ && rm -r backups' };
      await follow('sqlite-files.md', 'Back up to a SQLite file', withoutTool);
      await follow('sqlite-files.md', 'Restore or import', { 'quorate restore --dir': SKIP });
      await follow('free-disk-space.md', 'Free disk space', { NAME: 'customer-18 --yes' });
      await follow('free-disk-space.md', 'Free space in steps');
    },
  },
  {
    name: 'run a replica, and kill it',
    pages: ['replicas.md'],
    run: async () => {
      const host = await cluster.newHost('replica');
      await cluster.run(host, ['--replica', '--join', cluster.all, '--address', host.address]);
      const read = `quorate backup --from n1:9001 ${cluster.tls.join(' ')} app copy && rm copy`;
      await cluster.follow(`until ${read}; do sleep 1; done`, host);
      await cluster.stop(host, 'SIGKILL');
    },
  },
  {
    name: 'move a member, and replace a disk',
    pages: ['members.md', 'change-address.md', 'disk-lost.md'],
    run: async () => {
      const [, replaced, moved] = cluster.hosts;
      await cluster.stop(moved);
      const old = { 'n3:9001': moved.address };
      moved.address = await freeAddress();
      await cluster.follow(blocks('change-address.md', 'Change the address')[0], moved, old);
      await cluster.start(moved);
      await cluster.untilOk();
      await cluster.stop(replaced);
      await cluster.follow(blocks('disk-lost.md', 'Replace a disk')[0], replaced);
      await cluster.start(replaced);
      await cluster.untilOk();
    },
  },
  {
    name: 'recover from the loss of a majority, and inspect a directory',
    pages: ['lost-majority.md', 'damaged-directory.md'],
    exports: ['saved.sqlite'],
    run: async () => {
      const leader = await cluster.asAdmin((db) => db.cluster.leader());
      const survivor = must(cluster.hosts.find(({ address }) => address === leader?.address));
      await Promise.all(cluster.hosts.map((host) => cluster.stop(host, 'SIGKILL')));
      cluster.hosts = [survivor];
      await follow('lost-majority.md', 'A majority');
      // A second recovery would be refused, since the directory is intact.
      const local = { 'data.before': 'data.damaged', 'quorate recover': SKIP };
      await follow('damaged-directory.md', 'A data directory', local);
      await cluster.start(survivor);
    },
  },
  {
    name: 'rotate both keys with a restart',
    pages: ['encryption.md', 'upgrade.md', 'shutdown.md'],
    run: async () => {
      const [host] = cluster.hosts;
      for (const file of ['data.key', 'backup.key'].map((name) => cluster.secret(name)))
        await cluster.follow(`openssl rand -hex 32 | cat - ${file} > keys; cat keys > ${file}`);
      await cluster.stop(host);
      await cluster.start(host);
      await must(host.node).says('backup made', PATIENCE.timeout);
    },
  },
  {
    name: 'restore the cluster from its backups',
    pages: ['restore-a-cluster.md'],
    run: async () => {
      const [host] = cluster.hosts;
      await cluster.stop(host);
      const [block] = blocks('restore-a-cluster.md', 'Disaster recovery');
      const [move, restore] = block.replace('data.old', 'data.lost').trim().split('\n');
      // The command as the page shows it lacks the key of the new directory.
      await cluster.follow(`${move}\nif ${restore}; then exit 1; fi`);
      expect(await cluster.leaks()).toEqual([]);
      await cluster.follow(`${restore} --key-file ${cluster.secret('data.key')}`);
      await cluster.start(host);
    },
  },
  {
    name: 'replace a lost key',
    pages: ['lost-key.md'],
    exports: ['saved/app'],
    run: async () => {
      const [host] = cluster.hosts;
      await cluster.untilOk();
      const [save] = blocks('lost-key.md', 'The key of a data directory');
      await cluster.follow(`${save}declare -p NAMES > names`);
      await cluster.stop(host);
      const [rebuild] = blocks('lost-key.md', 'If too few nodes');
      const local = { 'new.key': cluster.secret('data.key'), 'data.old': 'data.locked' };
      await cluster.follow(`. ./names\n${rebuild}`, host, local);
      await cluster.start(host);
      const rows = await cluster.asAdmin((db) => db.query('select note from customer'));
      expect(rows.map(({ note }) => note)).toEqual([MARKER]);
    },
  },
];

test('every page is followed, or listed with the reason why not', () => {
  const listed = [...PROCEDURES.flatMap(({ pages }) => pages), ...Object.keys(NOT_FOLLOWED)];
  const pages = fs.readdirSync(new URL('../../../docs/operate', import.meta.url));
  expect(listed.sort()).toEqual(pages.sort());
});

test('no procedure leaves data in a file, a log or an answer without credentials', async () => {
  for (const { name, exports = [], run } of PROCEDURES) {
    await run();
    const asked = exports.map((file) => join(cluster.hosts[0].home, file));
    const expected = asked.map((file) => relative(root, file));
    expect((await cluster.leaks()).sort(), name).toEqual(expected.sort());
    for (const file of asked) fs.rmSync(file);
  }
}, 900_000);
