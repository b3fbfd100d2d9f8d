// During a rolling upgrade, two versions of SQLite take turns writing the same pages, and each reads what the other wrote.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, expect, test } from 'vitest';
import { connect } from '../../src/index.ts';
import { releasedSqlite } from '../support/launch/released-sqlite.ts';
import { caughtUp, lead, votersAmong } from '../support/processes/members.ts';
import { freePort, NodeProcess } from '../support/processes/processes.ts';
import { PROGRAM } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { buildRelease, PREVIOUS_RELEASE, succeed } from './earlier-releases.ts';

const root = directoryForFile('mixed-sqlite');
const nodes: NodeProcess[] = [];
const FLAGS = ['--threads', 'off', '--snapshot-threshold', '8', '--snapshot-trailing', '4'];

/** Each leader applies one of these, to a schema whose text the other version has written. */
const MIGRATIONS = [
  `create table task (id integer primary key, state text, owner integer, title text, done default 0);
  create index open_task on task (id) where state = 'open' and owner = 1;
  create virtual table search using fts5 (title);
  create trigger indexed after insert on task begin insert into search (rowid, title) values (new.id, new.title); end;`,
  `alter table task add note text default 'none';
  create index closed_task on task (title) where state = 'closed' and owner = 2;`,
  `alter table task rename column note to remark;
  create view finished as select id, remark from task where done > 0;`,
];
const INSERT = 'insert into task (id, state, owner, title) values (?, ?, ?, ?)';
/** Only some of its parameters let it use a partial index, so a plan that is kept for the next ones misses rows. */
const FINISH = 'update task set done = done + 1 where state = ? and owner = ?';
const GROUPS = [
  ['open', 1],
  ['open', 2],
  ['closed', 2],
  ['closed', 1],
  ['open', 1],
];
const QUERIES = [
  'select * from task order by id',
  "select id from task where state = 'open' and owner = 1 order by id",
  "select rowid as id from search where search match 'odd' order by rowid",
  'pragma integrity_check',
];

type Write = [sql: string, values: (string | number)[]];

function insertOf(id: number): Write {
  const title = `${id % 2 === 0 ? 'even' : 'odd'} ${id} `.repeat(20);
  return [INSERT, [id, id % 3 === 0 ? 'closed' : 'open', 1 + (id % 2), title]];
}

afterAll(() => Promise.all(nodes.map((node) => node.stop('SIGKILL'))));

test('leaders of both releases migrate and write, and send their snapshots to a member of the other', async () => {
  const previous = await buildRelease(PREVIOUS_RELEASE, join(root, 'release'));
  const programs = [previous.program, PROGRAM, previous.program];
  const ports = [await freePort(), await freePort(), await freePort()];
  const servers = ports.map((port) => `127.0.0.1:${port}`);
  const flags = [...FLAGS, '--peers', servers.join()];
  for (const [i, port] of ports.entries())
    nodes.push(NodeProcess.inPlace(port, join(root, `n${i}`), flags, programs[i]));
  await Promise.all(nodes.map((node) => node.start()));
  await votersAmong(servers.join(), 3);
  await using db = connect({ servers, database: 'app', rows: 'plain', timeoutMs: 120_000 });
  using oracle = new DatabaseSync(':memory:');
  const folder = join(root, 'migrations');
  mkdirSync(folder);
  const migrate = (program: string, action: string): Promise<void> =>
    succeed([
      process.execPath,
      program,
      'migrate',
      action,
      '-m',
      folder,
      '-s',
      servers.join(),
      '-d',
      'app',
    ]);

  // In each round, one member leads, and one of the other release is away until the leader's log has been cut.
  for (const [round, [leader, absent]] of [
    [0, 1],
    [1, 2],
    [2, 1],
  ].entries()) {
    await lead(db, servers[leader]);
    writeFileSync(join(folder, `${round + 1}_change.sql`), MIGRATIONS[round]);
    await migrate(programs[leader], 'up');
    oracle.exec(MIGRATIONS[round]);

    await nodes[absent].stop();
    const inserts = Array.from({ length: 40 }, (_, i) => insertOf(round * 100 + i));
    const updates = GROUPS.map((values): Write => [FINISH, values]);
    for (const [i, [sql, values]] of inserts.entries())
      await db.execute(sql, values, { key: `${round} ${i}` });
    await db.batch(updates, 'write', { key: `${round}` });
    for (const [sql, values] of [...inserts, ...updates]) oracle.prepare(sql).run(...values);
    await nodes[absent].start();
    await caughtUp(servers[absent]);

    for (const readFrom of servers) {
      for (const sql of QUERIES)
        expect(await db.query(sql, [], { readFrom })).toEqual(oracle.prepare(sql).all());
    }
    expect((await db.cluster.status(servers[absent])).counters?.snapshotsInstalled).toBeGreaterThan(
      0,
    );
    await migrate(programs[absent], 'verify');
  }

  const versionAt = async (readFrom: string) =>
    (await db.first('select sqlite_version() as version', [], { readFrom }))?.version;
  expect(await versionAt(servers[0])).toBe(
    releasedSqlite(PREVIOUS_RELEASE).replace(/-build\d+$/, ''),
  );
  const digests = async () => {
    const all = await Promise.all(servers.map((address) => db.cluster.digest(address, 'app')));
    return new Set(all.map(({ sha256 }) => sha256)).size;
  };
  await expect.poll(digests, { timeout: 60_000 }).toBe(1);
}, 600_000);
