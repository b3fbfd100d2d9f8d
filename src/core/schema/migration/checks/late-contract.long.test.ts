import { describe, expect, test } from 'vitest';
import { Release, SchemaCluster } from '../../../../../test/support/machine/schema-cluster.ts';
import { InternalSql } from '../../../engine/index.ts';

const INIT = {
  name: '1_init',
  kind: 'expand',
  sql: `create table team (id integer primary key, constraint positive check (id > 0));
    create table user (id integer primary key, email, legacy);
    create table old (team references team);
    create view emails as select email from user`,
} as const;
const REBUILD = `drop view emails; create table fresh (id integer primary key, email);
  insert into fresh select id, email from user; drop table user; alter table fresh rename to user`;
const ADD_PHONE = 'alter table user add phone';
const ADD_CHECK = 'alter table user add check (email <> 0)';
const ENSURE_USER = 'create table if not exists user (id integer primary key, email, phone)';
const REQUIRE_LEGACY = 'alter table user alter legacy set not null';
const SWAP_LEGACY = 'alter table user rename legacy to former; alter table user add legacy';
const SWAP_TEAM = 'alter table team rename to former; create table team (id integer primary key)';
const PHONES = 'the values of column user.phone';
const REBUILD_WITH_PHONE = `drop view emails; create table fresh (id integer primary key, email, legacy, phone);
  insert into fresh (id, email, legacy) select id, email, legacy from user; drop table user; alter table fresh rename to user`;
const DROP_LEGACY = 'alter table user drop legacy';
/** Version 0.4.0 has recorded only the SQL of a breaking migration. */
const HISTORIES = ['expand', 'breaking', 'breaking, in 0.4.0'] as const;

/** Applies `later`, and then a contract. Returns 'done', or the refusal. */
function contractAfter(
  later: string,
  sql: string,
  history: (typeof HISTORIES)[number],
  isListedFirst = true,
): unknown {
  const kind = history === 'expand' ? 'expand' : 'breaking';
  const fix = { name: 'fix', kind, sql: later } as const;
  const contract = { name: 'clean_up', kind: 'contract', sql } as const;
  const release = new Release(INIT, ...(isListedFirst ? [contract, fix] : [fix, contract]));
  const cluster = new SchemaCluster();
  cluster.register('1', release);
  for (const { name } of [INIT, fix]) expect(cluster.migrate(release, name).code).toBe('done');
  if (history === 'breaking, in 0.4.0') {
    const { machine } = cluster.world;
    const database = machine.database('main.db');
    const own = new InternalSql(database.openPrivate());
    own.transaction(
      () => own.rows`update __quorate_schema_history set x = json_remove(x, '$.changes1')`,
    );
    own.connection.close();
    machine.committed(database);
  }
  const schema = (): unknown => cluster.look('select group_concat(sql) from sqlite_schema');
  const before = schema();
  const { code, answer } = cluster.migrate(release, contract.name, {
    mayLoseRows: ['user', 'old', 'audit'],
  });
  if (code === 'done') return code;
  expect(schema()).toBe(before);
  return answer.message;
}

const UNDOING = [
  [
    ADD_CHECK,
    'drop view emails; create table person as select * from user; drop table user',
    'table user',
  ],
  [
    REQUIRE_LEGACY,
    REBUILD.replace('email)', 'email, former)').replace('email from', 'email, legacy from'),
    'table user',
  ],
  [REBUILD_WITH_PHONE, 'alter table user drop phone', 'table user'],
  [REBUILD_WITH_PHONE.replaceAll('id, email, legacy', 'id, email'), DROP_LEGACY, 'table user'],
  [REBUILD_WITH_PHONE, `${DROP_LEGACY}; alter table user add legacy`, 'table user'],
  [SWAP_LEGACY, 'alter table user rename legacy to archive', 'table user'],
  [REQUIRE_LEGACY, 'alter table user alter column legacy drop not null', 'table user'],
  [REQUIRE_LEGACY, SWAP_LEGACY, 'table user'],
  [REQUIRE_LEGACY, 'alter table user drop legacy; alter table user add legacy', 'table user'],
  [
    'alter table user add constraint known check (email <> 0)',
    'alter table user drop constraint "Known"',
    'table user',
  ],
  ['alter table user add check (legacy <> 0)', SWAP_LEGACY, 'table user'],
  ['create index by_legacy on user (legacy)', SWAP_LEGACY, 'index by_legacy'],
  ['create view ids as select id from team', SWAP_TEAM, 'view ids'],
  ['create table post (team references team)', SWAP_TEAM, 'table post'],
  ['alter table user add team references team', SWAP_TEAM, 'table user'],
  [ADD_PHONE, REBUILD, 'table user'],
  [ADD_PHONE, 'drop table user; create table user (id integer primary key, email)', 'table user'],
  [ADD_PHONE, `drop table "User"; ${ENSURE_USER}`, PHONES],
  [
    ADD_PHONE,
    `drop view emails; alter table main.User rename to former; ${ENSURE_USER}; drop table former`,
    PHONES,
  ],
  ['create unique index by_email on user (email)', REBUILD, 'index by_email'],
  [ADD_PHONE, REBUILD.replace('rename to user', 'rename to person'), 'table user'],
  [ADD_PHONE, 'alter table user drop phone; alter table user add phone text', 'table user'],
  [ADD_PHONE, 'alter table user drop phone; alter table user add phone', 'table user'],
  [
    REBUILD.replace('email)', 'email, legacy text)').replace(
      'fresh select',
      'fresh (id, email) select',
    ),
    'alter table user drop legacy',
    'table user',
  ],
  ['drop view emails', 'create view if not exists emails as select 1', 'view emails'],
  ['drop view emails; create view emails as select 1', 'drop view emails', 'view emails'],
  ['create table if not exists old (x)', 'drop table old', 'table old'],
  [
    'drop view emails; create view emails as select 1',
    'drop view emails; create view emails as select 2; alter table team rename to crew',
    'view emails',
  ],
  ['create table audit (x)', 'drop table if exists audit', 'table audit'],
  [
    'drop view emails; create view emails as select email from user where id > 0',
    'drop view emails; create view emails as select id, email from user',
    'view emails',
  ],
];

describe.each(HISTORIES)('after a migration of the kind %s', (kind) => {
  test.each(UNDOING)(
    'a contract may not undo "%s", which is listed later',
    (later, sql, object) => {
      expect(contractAfter(later, sql, kind)).toContain(
        `would undo what that has done to ${object}.`,
      );
    },
  );

  test.each(UNDOING)('a contract may undo "%s", if that is listed before it', (later, sql) => {
    expect(contractAfter(later, sql, kind, false)).toBe('done');
  });

  test.each([
    [ADD_PHONE, 'alter table user drop legacy'],
    [ADD_PHONE, SWAP_LEGACY],
    [ADD_PHONE, ADD_CHECK],
    ['alter table user add check (id > 0)', ADD_CHECK],
    ['alter table team add name', 'alter table team drop constraint positive'],
    [REBUILD_WITH_PHONE, REQUIRE_LEGACY],
    [REBUILD_WITH_PHONE, 'alter table user add note'],
    [REBUILD_WITH_PHONE.replace('phone)', 'phone, unique (email))'), ADD_CHECK],
    [
      'create index by_id on team (id)',
      'alter table user rename id to n; alter table user add id; alter table team rename id to n',
    ],
    [REQUIRE_LEGACY, REQUIRE_LEGACY],
    [REQUIRE_LEGACY, 'alter table user drop legacy'],
    [REQUIRE_LEGACY, 'alter table user rename legacy to former'],
    [REQUIRE_LEGACY, 'alter table user alter email set not null'],
    ['alter table old add note', SWAP_TEAM],
    ['create index by_email on user (email)', SWAP_LEGACY],
    [ADD_PHONE, 'replace into user select * from user'],
    [ADD_PHONE, 'update user set legacy = null; delete from user where email is null'],
    [
      ADD_PHONE,
      "delete from user where legacy = 'old'; insert into user (email) values ('system')",
    ],
    [ADD_PHONE, "insert or replace into user (id, email) values (50, 'system')"],
    [ADD_PHONE, `${ENSURE_USER}; insert or replace into user (id, email) values (50, 'system')`],
    ['alter table user alter email set not null', `${ENSURE_USER}; alter table user drop legacy`],
    ['create index by_email on user (email)', 'alter table user rename email to mail'],
    ['create table post (author references user)', REBUILD],
    ['alter table team add name', REBUILD],
    ['create virtual table search using fts5(email)', 'alter table user drop legacy'],
    ['create view ids as select id from team', 'alter table team rename to crew'],
    ['alter table team add old', 'drop table old'],
    ["update user set email = 'a'", REBUILD],
    ['alter table team rename to crew', 'drop table old'],
  ])('after "%s", the contract "%s" is applied', (later, sql) => {
    expect(contractAfter(later, sql, kind)).toBe('done');
  });
});

test.each(['expand', 'breaking'] as const)(
  'a contract may drop a column that a later rebuild (%s) has only carried along',
  (kind) => {
    expect(contractAfter(REBUILD_WITH_PHONE, DROP_LEGACY, kind)).toBe('done');
  },
);

test('if the history does not say what a migration has changed, a contract may replace nothing', () => {
  const long = `alter table team add name default '${'x'.repeat(70_000)}'`;
  expect(contractAfter(long, REBUILD, 'breaking')).toBe('done');
  expect(contractAfter(long, REBUILD, 'breaking, in 0.4.0')).toContain(
    'may have done to table user.',
  );
  expect(contractAfter(long, REBUILD, 'breaking', false)).toBe('done');
  expect(
    contractAfter(long, 'alter table user drop legacy; drop table old', 'breaking, in 0.4.0'),
  ).toBe('done');
});

test('a contract that is written again and waits for the later migration keeps its column', () => {
  const sql = REBUILD.replaceAll('id, email', 'id, email, phone').replace(
    'email)',
    'email, phone)',
  );
  const contract = { name: 'clean_up', kind: 'contract', sql, after: ['fix'] } as const;
  const fix = {
    name: 'fix',
    kind: 'expand',
    sql: `${ADD_PHONE}; insert into user (phone) values (555)`,
  } as const;
  const release = new Release(INIT, contract, fix);
  const cluster = new SchemaCluster();
  cluster.register('1', release);
  for (const { name } of [INIT, fix, contract])
    expect(cluster.migrate(release, name).code).toBe('done');
  expect(cluster.look('select phone from user')).toBe(555);
});
