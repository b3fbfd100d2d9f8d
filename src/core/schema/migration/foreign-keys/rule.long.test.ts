import { describe, expect, it } from 'vitest';
import {
  afterFirst,
  DETACH,
  firstStep,
  LENIENT,
  losing,
  MEMBERS,
  OFF,
  ON,
  outcome,
  PURGE,
  PUT_BACK,
  REBUILD,
  REFILL,
  RENUMBER,
  REPLACE,
  RESEED,
  ROLE,
  SAVE,
  SEED,
} from '../../../../../test/support/machine/foreign-key-migrations.ts';
import { Backfill, Release } from '../../../../../test/support/machine/schema-cluster.ts';

describe.each(['file', 'function'])('a %s', (form) => {
  it.each(['cascade', 'set null', 'set default', 'restrict'])(
    'keeps references in a rebuild: on delete %s',
    (action) => {
      for (const sql of [REBUILD, REFILL, ON + REBUILD]) {
        expect(outcome(form, firstStep(action), sql, losing('*'))).toBe('12');
      }
    },
  );

  it.each([
    ['set null', RESEED, {}, 'ROWCOUNT_TRIPWIRE'],
    ['set null', `${RESEED} update member set name = 'x'`, {}, 'ROWCOUNT_TRIPWIRE'],
    ['set null', `${RESEED} update member set name = 'x'`, LENIENT, '1-'],
    ['set null', `${RESEED} update member set role = 2 where role is null`, {}, '12'],
    ['set null', `update member set role = null; ${RESEED}`, {}, '--'],
    ['set null', RESEED, losing('member'), '1-'],
    ['cascade on update set null', RENUMBER, {}, 'ROWCOUNT_TRIPWIRE'],
    ['cascade on update set null', `delete from role where 0; ${RENUMBER}`, LENIENT, '1-'],
    ['set null', SEED + DETACH, {}, '-2'],
    ['set null', REPLACE + DETACH, {}, 'ROWCOUNT_TRIPWIRE'],
    ['set null', SEED + DETACH + REPLACE, {}, 'ROWCOUNT_TRIPWIRE'],
    ['set null', OFF + RESEED, {}, '12'],
    ['set null', OFF + PURGE, losing('*'), 'FK_VIOLATION'],
    ['set null', `drop table role; create table role ${ROLE}`, losing('role'), '--'],
    ['cascade', REBUILD.replace('*', 'id + 2, name'), {}, 'FK_VIOLATION'],
    ['cascade', SAVE + REBUILD + PUT_BACK, LENIENT, form === 'file' ? '1212' : '12'],
    ['cascade', SAVE + OFF + REBUILD + PUT_BACK, {}, '1212'],
    ['cascade', `${SAVE + REBUILD} delete from member; ${PUT_BACK}`, {}, '12'],
    [
      'cascade',
      `${SAVE + REBUILD} insert into member values ('Cy', 1)`,
      {},
      form === 'file' ? '121' : 'MIGRATION_FAILED',
    ],
    ['cascade', 'alter table role rename to rank', {}, '12'],
    ['cascade', `${REFILL} alter table role rename to rank`, losing('*'), '12'],
    ['cascade', REBUILD + REFILL, losing('role', 'member'), '12'],
  ])('on delete %s: %s %o', (action, sql, options, expected) => {
    expect(outcome(form, firstStep(action), sql, options)).toBe(expected);
  });

  it.each(['"None"', 'None', "'None'"])('understands the default %s of a reference', (fallback) => {
    const first = firstStep(
      'cascade',
      `create table tag (name primary key); insert into tag values ('None'), ('used'), ('free');
      create table post (tag default ${fallback} references tag on delete set default); insert into post values ('used')`,
    );
    for (const start of ['', OFF + ON]) {
      expect(outcome(form, first, `${start} replace into tag values ('free')`)).toBe('12');
      expect(outcome(form, first, `${start} replace into tag values ('used')`)).toBe(
        'ROWCOUNT_TRIPWIRE',
      );
    }
  });

  const JOIN = "insert into member values ('Cy', 1);";
  const HIDING = [
    JOIN,
    'alter table member rename to Person;',
    'alter table member rename role to Rank;',
  ];

  it.each(HIDING)('notices references that are cleared before: %s', (hiding) => {
    const run = (sql: string, options = {}): unknown =>
      outcome(form, firstStep('set null'), sql + hiding, options, "select 'applied'");
    expect(run(REPLACE)).toBe('ROWCOUNT_TRIPWIRE');
    expect(run(SEED)).toBe('applied');
    expect(run(OFF + REPLACE)).toBe('applied');
    expect(run(REPLACE, losing('member'))).toBe('applied');
    expect(run(REPLACE, LENIENT)).toBe('applied');
  });

  it.each([
    `${SEED} insert into member values ('Cy', null); ${SEED + JOIN}`,
    `${SEED} delete from member where role = 2; ${JOIN}`,
    `${REPLACE + JOIN} update member set role = 2 where role is null`,
    `${REPLACE} insert into member values ('Bob', 2); delete from member where role is null`,
    `${REPLACE} replace into member (rowid, name, role) values (2, 'Bob', 2)`,
    `${REPLACE + HIDING[1]} update person set role = 2 where role is null`,
    `${REPLACE + HIDING[2]} update member set rank = 2 where rank is null`,
    `${REPLACE + JOIN} alter table member drop role`,
    `${REPLACE} delete from member; insert into member values ('Ada', 1), ('Bob', null)`,
  ])('is applied if it leaves no reference cleared: %s', (sql) => {
    expect(outcome(form, firstStep('set null'), sql, {}, "select 'applied'")).toBe('applied');
  });

  it('guards a key that is added between two seeds', () => {
    const sql = `${OFF + ON + SEED} alter table member add deputy references role on delete set null;
      update member set deputy = 3; ${SEED}`;
    expect(outcome(form, firstStep('set null'), sql)).toBe('ROWCOUNT_TRIPWIRE');
  });

  it('rebuilds a table that already violates a key', () => {
    const sql = `${ON} create table fresh (name, role references role); insert into fresh select * from member;
      drop table member; alter table fresh rename to member; ${REBUILD}`;
    const orphan = `${OFF} insert into member values ('Cy', 9)`;
    expect(outcome(form, firstStep('cascade'), sql, {}, MEMBERS, orphan)).toBe('129');
  });
});

it('nothing cascades in a file with a rebuild and no pragma', () => {
  expect(outcome('file', firstStep('cascade'), REBUILD + RESEED, losing('*'))).toBe('12');
});

it('a function may resolve a deferred violation while foreign keys are off', () => {
  const first = firstStep('no action deferrable initially deferred');
  const run = (sql: string): unknown =>
    outcome('function', first, PURGE + OFF + sql, losing('role'));
  expect(run('update member set role = 1')).toBe('11');
  expect(run("update member set name = 'x'")).toBe('MIGRATION_FAILED');
});

it('a backfill clears no reference unasked', () => {
  const run =
    'replace into role select id, upper(name) from role where id > :after and id <= :upto';
  const fill = new Backfill('0002', { table: 'role', key: 'id', rows: 2, run });
  const release = new Release(firstStep('set null'), fill);
  for (const [options, code] of [
    [{}, 'ROWCOUNT_TRIPWIRE'],
    [losing('member'), 'done'],
  ] as const) {
    const cluster = afterFirst(release);
    expect(cluster.batch(release, fill, options).code).toBe(code);
  }
});

describe('the option recreate', () => {
  const first = firstStep('cascade', 'create unique index named on role (name)');
  const INDEXES = "select count(*) from sqlite_schema where name = 'named' and tbl_name = 'role'";
  const renameFirst = (
    between: string,
  ): string => `pragma legacy_alter_table = on; alter table role rename to old;
    create table role ${ROLE}; insert into role select * from old; ${between} drop table old`;

  it.each([
    ['-- quorate: recreate=role', REBUILD, 1, 1],
    ['select 1;\n-- quorate: recreate = ROLE', REFILL, 1, 1],
    ['-- quorate: recreate="role"', REBUILD, 1, 0],
    ['-- quorate: recreate=member, role', REBUILD, 1, 0],
    ['  -- quorate: recreate=role', REBUILD, 1, 0],
    ['-- quorate: recreate=role', renameFirst(''), 1, 0],
    ['-- quorate: recreate=role', renameFirst('drop index named;'), 0, 0],
    ['-- quorate: recreate=rule', REBUILD, 'MIGRATION_FAILED', 0],
    ['-- quorate: recreate=rule', `${REBUILD} create index named on role (name)`, 1, 1],
  ])('%s: %s', (header, sql, expected, ifLenient) => {
    expect(outcome('file', first, `${header}\n${sql}`, {}, INDEXES)).toBe(expected);
    expect(outcome('file', first, `${header}\n${sql}`, LENIENT, INDEXES)).toBe(ifLenient);
  });
});

it.each([
  ['savepoint a; update member set role = 1; release a', 'MIGRATION_INVALID', '11'],
  ['savepoint a; drop table member; rollback to a', 'MIGRATION_INVALID', '12'],
  ['update member set role = 1; rollback', 'MIGRATION_INVALID', 'MIGRATION_INVALID'],
  ['vacuum', 'MIGRATION_INVALID', '12'],
  ["vacuum into 'copy'", 'MIGRATION_INVALID', 'MIGRATION_INVALID'],
  ['create view broken as select * from missing', 'DANGLING_OBJECT', '12'],
])('an old file: %s', (sql, expected, ifLenient) => {
  expect(outcome('file', firstStep('cascade'), sql)).toBe(expected);
  expect(outcome('file', firstStep('cascade'), sql, LENIENT)).toBe(ifLenient);
});
