import { expect, test } from 'vitest';
import { Release, SchemaCluster } from '../../../../../test/support/machine/schema-cluster.ts';

const TABLES = `create table user (id integer primary key autoincrement, email);
  create table log (line);
  insert into user (email) with recursive n (i) as (select 1 union all select i + 1 from n where i < 2000)
  select 'no JSON' from n`;
const CONTENT = `select json_array(
  (select json_group_array(sql) from sqlite_schema), (select json_group_array(email) from user),
  (select count(*) from log), (select seq from sqlite_sequence), (select count(*) from __quorate_schema_history))`;
const WRITES = "insert into log values (1); insert into user (email) values ('new')";
const BREAKS = 'alter table user add name';
const SLOW = 'update user set email = (select count(*) from user other where other.id < user.id)';

/** Sends a migration beside an older release. Returns the answer, and whether the database is as it was. */
function attempt(sql: string, rehearse?: string, tickMs = 0, tables = TABLES) {
  const cluster = new SchemaCluster();
  const first = { name: '0001', kind: 'expand', sql: tables } as const;
  const older = new Release(first);
  cluster.ask({
    op: 'register',
    participant: { id: 'old', kind: 'client', boot: 'old', release: 'old' },
    manifests: [older.program.manifest],
    statements: { all: true, texts: [{ sql: 'insert into user values (?, ?)', ageMs: 0 }] },
  });
  cluster.migrate(older, first.name);
  const newer = new Release(first, { name: '0002', kind: 'expand', sql });
  cluster.enter({ id: 'new', kind: 'client', boot: 'new', release: 'new' }, newer);
  const before = cluster.look(CONTENT);
  cluster.world.clock.tickMs = tickMs;
  const { code, answer } = cluster.migrate(newer, '0002', { rehearse });
  cluster.world.clock.tickMs = 0;
  const isUnchanged = cluster.look(CONTENT) === before;
  return { outcome: answer.outcome ?? code, message: answer.message, isUnchanged };
}

test.each([
  ['writes rows', `${WRITES}; ${BREAKS}`],
  ['fails on the rows', `${WRITES}; update user set email = json(email) where id = 7; ${BREAKS}`],
  ['is slow on the rows', `${SLOW}; ${BREAKS}`],
])('a migration that %s and has to wait says so, and leaves no trace', (_, sql) => {
  const judgedFirst = attempt(sql);
  expect(judgedFirst).toMatchObject({ outcome: 'MIGRATION_BLOCKED', isUnchanged: true });
  expect(attempt(sql, 'if-slow', 0.1)).toEqual(judgedFirst);
  expect(attempt(sql, 'always', 0.1)).toEqual(judgedFirst);
});

test('a migration that need not wait is applied, fails, or needs a dry run', () => {
  expect(attempt(WRITES, 'if-slow', 0.1)).toMatchObject({ outcome: 'applied', isUnchanged: false });
  expect(attempt(SLOW, 'if-slow', 0.1)).toMatchObject({ outcome: 'rehearse', isUnchanged: true });
  expect(attempt('update user set email = json(email)', 'if-slow', 0.1)).toMatchObject({
    outcome: 'MIGRATION_FAILED',
    message: expect.stringContaining('malformed JSON'),
    isUnchanged: true,
  });
});
