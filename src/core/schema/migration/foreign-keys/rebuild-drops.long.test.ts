import { describe, expect, it } from 'vitest';
import {
  ARCHIVE,
  firstStep,
  LENIENT,
  losing,
  MERGE,
  NEW_ROLES,
  OFF,
  outcome,
  PUT_BACK,
  REBUILD,
  REFILL,
  ROLE,
  rebuildMember,
  refusal,
  SAVE,
} from '../../../../../test/support/machine/foreign-key-migrations.ts';

const REGENERATE = "insert into member select iif(id = 1, 'Ada', 'Bob'), id from role;";
const OTHER = `create table other ${ROLE}; insert into other values (1, 'a'), (2, 'b');`;
const UNIQUE_NAMES = 'create unique index one on member (name)';
const ANY_LOSS = losing('*');

/** Follows a remedy that says "put `statement` before the DROP". */
function beforeDrop(statement: string, sql: string): string {
  return sql.replace('drop table role', `${statement} drop table role`);
}

/** Returns the statements with which a refusal says to do what ON DELETE would. */
function advisedSql(message: unknown): string {
  return `${/just before the DROP: (.*?)\. Where/.exec(String(message))?.[1]};`;
}

describe.each(['file', 'function'])('a %s', (form) => {
  it.each([
    ['cascade', ARCHIVE + NEW_ROLES, '12', ''],
    ['set null', ARCHIVE + NEW_ROLES, '12', '--'],
    [
      'set null',
      `${ARCHIVE + OTHER} create table role ${ROLE}; insert into role select * from other`,
      '12',
      '--',
    ],
    ['cascade', REFILL + REGENERATE, '1212', '12'],
    ['cascade', `${REFILL} insert into member values ('Cy', 2)`, '122', '2'],
  ])(
    'must say what a DROP means, and both remedies work: on delete %s: %s',
    (action, sql, kept, lost) => {
      const first = firstStep(action);
      expect(outcome(form, first, sql, ANY_LOSS)).toBe('MIGRATION_FAILED');
      const message = refusal(form, first, sql, ANY_LOSS);
      expect(message).toMatch(
        /To leave member as it is, put PRAGMA foreign_keys = OFF before the DROP.*rerecord/,
      );
      expect(outcome(form, first, beforeDrop(OFF, sql), ANY_LOSS)).toBe(kept);
      expect(outcome(form, first, beforeDrop(advisedSql(message), sql), ANY_LOSS)).toBe(lost);
    },
  );

  it.each([
    PUT_BACK,
    'create table copy as select * from saved; insert into member select * from copy',
    'alter table saved rename to copy; insert into member select * from copy',
    `delete from member where role is null; ${PUT_BACK}`,
    rebuildMember() + PUT_BACK,
    rebuildMember().replace('from member', 'from member union all select * from saved'),
    'alter table member rename to person; insert into person select * from saved; alter table person rename to member',
  ])('may not put saved rows back, unless it has deleted them: %s', (putBack) => {
    const first = firstStep('cascade');
    const sql = SAVE + REBUILD + putBack;
    expect(outcome(form, first, sql)).toBe('MIGRATION_FAILED');
    expect(refusal(form, first, sql)).toMatch(
      /remove the INSERT into member.*foreign_keys = OFF before the DROP.*put DELETE FROM member before the DROP/,
    );
    expect(outcome(form, first, beforeDrop(OFF, sql))).toBe('1212');
    expect(outcome(form, first, beforeDrop('delete from member;', sql))).toBe('12');
  });

  it.each([
    ['saves the referring rows', SAVE + REBUILD, '12'],
    [
      'rebuilds both tables',
      rebuildMember('references role on delete cascade') + REBUILD + rebuildMember(),
      '12',
    ],
    ['seeds a few referring rows', `${REBUILD} insert into member values ('Cy', 1)`, '121'],
    ['repoints references', REBUILD + MERGE, '11'],
    [
      'empties and refills the referring table',
      `${REBUILD} delete from member; ${REGENERATE}`,
      '12',
    ],
    [
      'fills another table from a copy',
      `${SAVE + REBUILD} create table report as select * from saved`,
      '12',
    ],
  ])('may rebuild a parent if it also %s', (_, sql, expected) => {
    expect(outcome(form, firstStep('cascade'), sql)).toBe(expected);
  });

  it('gets a remedy for all referring tables, which fires no trigger of the parent', () => {
    const first = firstStep(
      'cascade',
      `create table post (id integer primary key, role references role on delete set null); insert into post values (1, 2);
      create table outbox (event); create trigger told after delete on role begin insert into outbox values (old.id); end`,
    );
    const sql = ARCHIVE + NEW_ROLES;
    const corrected = beforeDrop(advisedSql(refusal(form, first, sql, ANY_LOSS)), sql);
    const counts =
      'select count(*) || count(role) || (select count(*) from member) || (select count(*) from outbox) from post';
    expect(outcome(form, first, corrected, ANY_LOSS, counts)).toBe('1000');
  });

  it('is not refused while no row refers to the table, as in a new database', () => {
    const first = firstStep('cascade', 'delete from member');
    expect(outcome(form, first, SAVE + ARCHIVE + NEW_ROLES + PUT_BACK + REGENERATE, ANY_LOSS)).toBe(
      '12',
    );
  });

  it('is told if kept rows cause a duplicate key', () => {
    const first = firstStep('cascade', UNIQUE_NAMES);
    expect(refusal(form, first, REFILL + REGENERATE, ANY_LOSS)).toMatch(
      /UNIQUE constraint failed.*fills member, which still has its old rows/,
    );
    expect(refusal(form, first, REGENERATE)).not.toContain('old rows');
  });

  it.each([
    'insert into role select * from archive',
    `update archive set name = json_array(name); create table copy as select id, name ->> 0 as name from archive;
    insert into role select id, name from copy`,
    'insert into role select all * from main.archive',
    'insert into role (id) select rowid from archive',
    'with kept as (select * from archive) insert into role select * from kept',
    'create temp table copy as select * from archive; insert into role select * from copy',
    'alter table archive rename to moved; insert into role select * from moved',
    'create view shown as select * from archive; insert into role select * from shown',
  ])('rebuilds a table from its archived rows: %s', (refill) => {
    const sql = `${ARCHIVE} create table role ${ROLE}; ${refill}`;
    expect(outcome(form, firstStep('set null'), sql, losing('role', 'archive'))).toBe('12');
  });
});

it('a file may seed from a rebuilt parent that counts its referring rows', () => {
  const counting = REBUILD.replace(
    'select * from role',
    'select id, (select count(name) from member where role = id) from role',
  );
  const seed = "insert into member select 'Cy', id from role where id = 1";
  expect(outcome('file', firstStep('cascade'), counting + seed)).toBe('121');
});

it('a file is told which statement puts rows back', () => {
  expect(refusal('file', firstStep('cascade'), SAVE + REBUILD + PUT_BACK)).toMatch(
    /^0002: statement 6 of 7 failed/,
  );
});

describe('a function', () => {
  it.each([
    ['', '--'],
    ['select count(*) from role;', '--'],
    ['select * from role;', 'MIGRATION_FAILED'],
    ['create table archive as select * from role;', 'MIGRATION_FAILED'],
    ['select * from role; delete from role;', '--'],
    [`select * from role; ${OFF}`, '12'],
  ])('drops a table for good after "%s"', (before, expected) => {
    const sql = `${before} drop table role; ${rebuildMember()}`;
    for (const more of [{}, LENIENT])
      expect(outcome('function', firstStep('set null'), sql, { ...more, ...losing('role') })).toBe(
        expected,
      );
  });

  it('may move the rows of a parent and its child elsewhere, and drop the parent first', () => {
    const sql = `create table person as select member.name, role.name as role from member join role on id = role;
      drop table role; drop table member`;
    const tables =
      "select group_concat(name) from sqlite_schema where name in ('person', 'role', 'member')";
    expect(outcome('function', firstStep('cascade'), sql, ANY_LOSS, tables)).toBe('person');
  });

  it('may not refill a table that it has rebuilt or renamed since', () => {
    const rename = 'alter table member rename to person';
    for (const rest of [rebuildMember() + REGENERATE, REGENERATE + rename])
      expect(outcome('function', firstStep('cascade'), REBUILD + rest)).toBe('MIGRATION_FAILED');
  });

  it('may not insert rows that it can have queried before the DROP', () => {
    const sql = `select * from member; ${REBUILD} insert or ignore into member values ('Ada', 1)`;
    const first = firstStep('cascade', UNIQUE_NAMES);
    expect(outcome('function', first, sql, ANY_LOSS)).toBe('MIGRATION_FAILED');
    expect(outcome('function', first, beforeDrop('delete from member;', sql), ANY_LOSS)).toBe('1');
  });

  it('may not restore references that the DROP has kept', () => {
    const swap = `${SAVE + REBUILD.replace('*', '3 - id, name')}
      update member set role = 3 - saved.role from saved where saved.name = member.name and member.role is null`;
    const first = firstStep('set null');
    expect(outcome('function', first, swap)).toBe('MIGRATION_FAILED');
    expect(
      outcome('function', first, beforeDrop(advisedSql(refusal('function', first, swap)), swap)),
    ).toBe('21');
    expect(
      outcome('function', first, `${SAVE + REBUILD} update member set name = upper(name)`),
    ).toBe('12');
  });

  it('is refused even if it catches the error', () => {
    expect(outcome('careless function', firstStep('cascade'), SAVE + REBUILD + PUT_BACK)).toBe(
      'MIGRATION_FAILED',
    );
  });
});
