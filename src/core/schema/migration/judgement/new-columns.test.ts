import { expect, test } from 'vitest';
import { brokenStatements } from '../../../../../test/support/machine/broken-statements.ts';

/* Older code never names a new or generated column, yet the constraints on it can refuse what that code writes. */

const SCHEMA = `create table team (id integer primary key); insert into team values (1);
  create table user (id integer primary key, email text, age integer, folded as (lower(email)))`;
const INSERT = 'insert into user (age) values (?)';
const SET_EMAIL = 'update user set email = ?';
const SET_AGE = 'update user set age = ?';

const add = (column: string): string => `alter table user add column ${column};`;
const rebuilt = (folded: string): string =>
  `drop table user; create table user (id integer primary key, email text, age integer, folded ${folded})`;

/** Returns the statements for which a migration waits, each with the reason. */
function waits(migration: string, schema: string): Map<string, string> {
  return brokenStatements(schema, migration, [INSERT, SET_EMAIL, SET_AGE]);
}

function expectWaits(migration: string, broken: string[], reason: string, schema = SCHEMA): void {
  const found = waits(migration, schema);
  expect([...found.keys()]).toEqual(broken);
  for (const each of found.values()) expect(each).toContain(reason);
}

test.each([
  [add('host as (substr(email, 3)) not null'), 'user.host'],
  [add('host text not null generated always as (substr("Folded", 3)) virtual'), 'user.host'],
  [rebuilt('as (lower(email)) not null'), 'user.folded'],
  [`${add('host as (substr(email, 3))')} create unique index i on user (host)`, 'same host'],
  ['create unique index i on user (folded)', 'same folded'],
  ['create unique index i on user (substr(folded, 3))', 'same folded'],
  [add('team as (length(email)) references team'), 'must now refer to a row of team'],
  [add('size as (length(email)) check (size < 9)'), 'CHECK (size < 9)'],
])('%s waits for the writes of what the column is computed from', (migration, reason) => {
  expectWaits(migration, [INSERT, SET_EMAIL], reason);
});

test.each(['not null', 'unique', "check (folded <> '')", 'references team'])(
  'a column that is %s waits if it gets another expression',
  (constraint) => {
    const schema = `${SCHEMA}; ${rebuilt(`as (lower(email)) ${constraint}`)}`;
    expectWaits(rebuilt(`AS (LOWER("email")) ${constraint}`), [], '', schema);
    expectWaits(rebuilt(`as (trim(email)) ${constraint}`), [INSERT, SET_EMAIL], 'folded', schema);
  },
);

test.each([
  [add('level integer default 0 check (level > 0)'), 'CHECK (level > 0)'],
  [add('level check (level is not null)'), 'CHECK (level is not null)'],
  [add("level text collate nocase default 'A' check (user.level <> 'a')"), 'CHECK'],
  [add('level check (rowid < 9)'), 'CHECK (rowid < 9)'],
  [add("level check (user.'rowid' < 9)"), 'CHECK'],
  [add('team default 2 references team'), 'must now refer to a row of team'],
])('%s, which an empty table accepts, waits for each INSERT', (migration, reason) => {
  expectWaits(migration, [INSERT], reason);
});

test.each([
  add('host as (substr(email, 3))'),
  `${add('host as (substr(email, 3))')} create index i on user (host)`,
  add("level integer default '1' check (level = 1)"),
  add('level check (level > 0)'),
  add("contact text not null default 'email' check (contact in ('email', 'phone'))"),
  add('team default 1 references team check (team > 0)'),
])('%s does not wait', (migration) => {
  expectWaits(migration, [], '');
});

test('a string in a generated column is not the column of that name', () => {
  expectWaits(add("host as (email ->> 'age') not null"), [INSERT, SET_EMAIL], 'user.host');
});

test('a default is tried with the types of a STRICT table', () => {
  const strict = 'create table user (id integer primary key, email text, age integer) strict';
  expectWaits(add("level integer not null default ''"), [INSERT], 'user.level', strict);
  expectWaits(add("level any default '1' check (level = 1)"), [INSERT], 'CHECK', strict);
  expectWaits(add("level integer not null default '1' check (level = 1)"), [], '', strict);
  for (const column of ['integer', 'real default -1', 'text default (1 + 1)', 'text default "a"']) {
    expectWaits(add(`level ${column}`), [], '', strict);
  }
});
