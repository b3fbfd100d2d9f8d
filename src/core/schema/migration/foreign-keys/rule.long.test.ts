import { describe, expect, it, vi } from 'vitest';
import {
  Backfill,
  Release,
  SchemaCluster,
} from '../../../../../test/support/machine/schema-cluster.ts';
import { splitStatements } from '../../../../common/sql/index.ts';
import { Connection } from '../../../engine/index.ts';

const [OFF, ON] = ['off', 'on'].map((value) => `pragma foreign_keys = ${value};`);
const ROLE = '(id integer primary key, name)';
const REBUILD = `create table fresh ${ROLE}; insert into fresh select * from role; drop table role; alter table fresh rename to role;`;
const REFILL = `create temp table away as select * from role; drop table role; create table role ${ROLE};
  insert into role select * from away; drop table away;`;
const PURGE = 'delete from role where id = 2;';
const RESEED = `${PURGE} insert into role values (2, 'visitor');`;
const SEED = "replace into role values (3, 'visitor');";
const REPLACE = "replace into role values (2, 'visitor');";
const RENUMBER = 'update role set id = 3 where id = 2';
const MERGE = 'update member set role = 1 where role = 2;';
const DETACH = "replace into member (rowid, name, role) values (1, 'Ada', null);";
const SAVE = 'create table saved as select * from member;';
const PUT_BACK = 'insert into member select * from saved; drop table saved;';
const ARCHIVE = `create table archive ${ROLE}; insert into archive select * from role; drop table role;`;
const NEW_ROLES = `create table role ${ROLE}; insert into role values (1, 'a'), (2, 'b');`;
const rebuildMember = (key = ''): string => `create table fresh (name, role ${key});
  insert into fresh select * from member; drop table member; alter table fresh rename to member;`;
const MEMBERS = "select ifnull(group_concat(ifnull(role, '-'), ''), '') from member";
const LENIENT = { lenient: true };
const losing = (...mayLoseRows: string[]): object => ({ mayLoseRows });

function firstStep(action: string, more = '') {
  const sql = `create table role ${ROLE}; insert into role values (1, 'owner'), (2, 'guest');
    create table member (name, role references role on delete ${action});
    insert into member values ('Ada', 1), ('Bob', 2); ${more}`;
  return { name: '0001', kind: 'expand', sql } as const;
}

function afterFirst(release: Release): SchemaCluster {
  const cluster = new SchemaCluster();
  cluster.register('1', release);
  expect(cluster.migrate(release, '0001').code).toBe('done');
  return cluster;
}

/** Applies SQL after `first`. Returns the code of the error, or else the result of `query`: by default each member's role. */
function outcome(
  form: string,
  first: ReturnType<typeof firstStep>,
  sql: string,
  options: object = {},
  query = MEMBERS,
  written = '',
): unknown {
  const release = new Release(first, { name: '0002', kind: 'breaking', sql });
  const cluster = afterFirst(release);
  for (const each of splitStatements(written)) cluster.world.run(each, [], { session: 6 });
  const before = cluster.look(query);
  const asFunction = (): { code: string } => {
    const session = { session: 7 };
    cluster.begin(release, '0002', session, { mayRerun: true, ...options });
    for (const each of splitStatements(sql)) {
      cluster.world.run(each, [], session);
    }
    const ended = cluster.ask({ op: 'end', run: 'run-1' }, session);
    return ended.answer.outcome === 'rerun' ? asFunction() : ended;
  };
  const { code } = form === 'file' ? cluster.migrate(release, '0002', options) : asFunction();
  if (code === 'done') return cluster.look(query);
  expect(cluster.look(query)).toEqual(before);
  return code;
}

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
    ['cascade', SAVE + REBUILD + PUT_BACK, {}, form === 'file' ? 'MIGRATION_FAILED' : '12'],
    ['cascade', SAVE + REBUILD + PUT_BACK, LENIENT, form === 'file' ? '1212' : '12'],
    ['cascade', SAVE + OFF + REBUILD + PUT_BACK, {}, '1212'],
    ['cascade', `${SAVE + REBUILD} delete from member; ${PUT_BACK}`, {}, '12'],
    ['cascade', `${SAVE + REBUILD} insert into member values ('Cy', 1)`, {}, '121'],
    ['cascade', 'alter table role rename to rank', {}, '12'],
    ['cascade', `${REFILL} alter table role rename to rank`, losing('*'), '12'],
    ['cascade', REBUILD + REFILL, losing('role', 'member'), '12'],
    ['cascade', `${ARCHIVE} create table role ${ROLE}`, losing('*'), ''],
    ['set null', ARCHIVE + NEW_ROLES, losing('role'), '--'],
    [
      'cascade',
      SAVE + REBUILD + rebuildMember() + PUT_BACK,
      {},
      form === 'file' ? 'MIGRATION_FAILED' : '12',
    ],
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

  it('may put rows back if that adds none', () => {
    const first = firstStep('cascade', 'create unique index one on member (name)');
    expect(
      outcome(form, first, SAVE + REBUILD + PUT_BACK.replace('insert', 'insert or ignore')),
    ).toBe('12');
  });

  it('rebuilds a table that already violates a key', () => {
    const sql = `${ON} create table fresh (name, role references role); insert into fresh select * from member;
      drop table member; alter table fresh rename to member; ${REBUILD}`;
    const orphan = `${OFF} insert into member values ('Cy', 9)`;
    expect(outcome(form, firstStep('cascade'), sql, {}, MEMBERS, orphan)).toBe('129');
  });
});

it.each([
  ['cascade', RESEED, losing('role'), 'ROWCOUNT_TRIPWIRE'],
  ['cascade', `${RESEED} insert into member values ('Cy', 1)`, {}, 'ROWCOUNT_TRIPWIRE'],
  ['cascade', "replace into role values (2, 'visitor')", {}, 'ROWCOUNT_TRIPWIRE'],
  ['cascade', "replace into role values (3, 'visitor')", {}, '12'],
  ['cascade', RESEED, losing('member'), '1'],
  ['cascade', RESEED, { ...LENIENT, ...losing('*') }, '12'],
  ['cascade', OFF + RESEED, {}, '12'],
  ['cascade', SEED + RESEED, {}, 'ROWCOUNT_TRIPWIRE'],
  [
    'cascade',
    `${SEED + OFF + PURGE} delete from member where role = 2; insert into member values ('Bob', 3)`,
    {},
    '13',
  ],
  ['cascade', `update member set role = 1; ${PURGE}`, losing('role'), '11'],
  ['cascade', "insert into member values ('Cy', 3); insert into role values (3, 'new')", {}, '123'],
  ['set null', RESEED, losing('role'), 'ROWCOUNT_TRIPWIRE'],
  ['set null', RESEED, losing('member'), '1-'],
  ['set null on update cascade', RENUMBER, {}, '13'],
  ['restrict on update set null', RENUMBER, {}, 'ROWCOUNT_TRIPWIRE'],
  ['restrict', RESEED, {}, 'FK_VIOLATION'],
  ['no action', `pragma defer_foreign_keys = on; ${RESEED}`, {}, '12'],
  ['no action deferrable initially deferred', RESEED, {}, '12'],
  ['no action deferrable initially deferred', PURGE, losing('role'), 'FK_VIOLATION'],
])(
  'a file that begins without foreign keys acts as in SQLite, but loses nothing unasked: on delete %s: %s %o',
  (action, sql, options, expected) => {
    expect(outcome('file', firstStep(action), OFF + REBUILD + ON + sql, options)).toBe(expected);
    const precaution = 'drop table if exists other; create table other (a);';
    // With '*', version 0.4.0 has not turned foreign keys off for this file.
    if (!('lenient' in options))
      expect(outcome('file', firstStep(action), precaution + sql, options)).toBe(expected);
  },
);

describe.each([
  ['cascade', 'ROWCOUNT_TRIPWIRE'],
  ['set null', 'ROWCOUNT_TRIPWIRE'],
  ['restrict', 'FK_VIOLATION'],
  ['no action', 'FK_VIOLATION'],
])('a file deletes a parent row before its references: on delete %s', (action, refusal) => {
  const start = OFF + REBUILD + ON + PURGE;
  const SUCCESSOR = "insert into role (name) values ('admin');";

  it.each([
    [MERGE + SUCCESSOR, '11'],
    [`update member set role = 3 where role = 2; ${SEED}`, '13'],
    [`update member set role = 3 where role = 2; ${SUCCESSOR + SEED}`, '13'],
    [`update member set role = 3 where role = 1; ${SUCCESSOR + SEED}`, refusal],
    ["delete from member where role = 2; insert into member values ('Cy', 1)", '11'],
    [`${SEED} create index named on role (name); update member set role = 3 where role = 2`, '13'],
    ['update member set role = 1 where role is null', refusal],
    [SUCCESSOR + MERGE, refusal],
    [`${OFF + SEED} update role set name = 'x'; update role set rowid = 2 where id = 3`, refusal],
    [`alter table role rename to rank; insert into rank values (2, 'admin')`, refusal],
    [rebuildMember(), '12'],
    [rebuildMember('references role'), refusal],
    [rebuildMember('references role') + MERGE, '11'],
  ])('%s', (sql, expected) => {
    expect(outcome('file', firstStep(action), start + sql, losing('role'))).toBe(expected);
  });

  it('tells its own orphans from older ones', () => {
    const orphan = `${OFF} insert into member values ('Cy', 9)`;
    const run = (sql: string): unknown =>
      outcome('file', firstStep(action), start + sql, losing('role'), MEMBERS, orphan);
    expect(run(MERGE)).toBe('119');
    expect(run('update member set role = 1 where role = 9')).toBe(refusal);
  });

  it('must change every referring table, and fires triggers once', () => {
    const first = firstStep(
      action,
      `create table post (role primary key references role on delete ${action}) without rowid;
      insert into post values (2); create table audit (name);
      create trigger audited before delete on role begin insert into audit values (old.name); end`,
    );
    const audited = 'select group_concat(name) from audit';
    const run = (sql: string): unknown =>
      outcome('file', first, OFF + ON + PURGE + MERGE + sql, losing('role'), audited);
    expect(run('update post set role = 1')).toBe('guest');
    expect(run(SUCCESSOR)).toBe(refusal);
  });
});

describe('a file that may lose referring rows', () => {
  const run = (first: ReturnType<typeof firstStep>, sql: string, query = MEMBERS): unknown =>
    outcome('file', first, OFF + REBUILD + ON + sql, losing('*'), query);
  const THIRD = "insert into role values (3, 'third'); insert into member values ('Cy', 3);";
  const PURGE_THIRD = 'delete from role where id = 3;';

  it.each([
    ['cascade', PURGE + MERGE, '113'],
    ['set null', PURGE + MERGE, '113'],
    [
      'cascade',
      `${PURGE} update member set role = 9 where role = 2; insert into role values (9, 'new')`,
      '193',
    ],
    ['cascade', `${PURGE} update member set role = 9 where role = 2`, 'FK_VIOLATION'],
    ['cascade', `${PURGE + PURGE_THIRD} update member set role = 1`, '111'],
    ['cascade', PURGE + MERGE + PURGE_THIRD, '1'],
    ['cascade', `${PURGE} alter table member add deputy references role; ${MERGE}`, '113'],
    ['cascade', PURGE + OFF + rebuildMember('references role') + MERGE, '113'],
    ['cascade', PURGE + OFF + rebuildMember('references role'), '13'],
    ['cascade', `create trigger moved after delete on role begin ${MERGE} end; ${PURGE}`, '113'],
    [
      'cascade',
      `create table log (id integer primary key); create table note (log references log);
      create trigger logged after delete on role begin insert into log values (old.id); end; ${PURGE + MERGE}`,
      '113',
    ],
    ['cascade', `${PURGE} update member set role = 1 where role = 3`, '11'],
    ['set null', `${PURGE} update member set role = 3 where role is null`, '133'],
    ['cascade', `${PURGE} insert into member (rowid, role) values (2, 3)`, '133'],
    ['cascade', `${PURGE} insert into missing values (1)`, 'MIGRATION_FAILED'],
    ['cascade', `${PURGE} insert or rollback into role values (1, 'x')`, 'MIGRATION_FAILED'],
  ])('cascades unless it changes them all itself: on delete %s: %s', (action, sql, expected) => {
    expect(run(firstStep(action, THIRD), sql)).toBe(expected);
  });

  it.each([
    `create view shown as select * from member; pragma legacy_alter_table = off; ${PURGE + MERGE}
      pragma legacy_alter_table = on; ${rebuildMember()}`,
    `${PURGE} update member set role = 1 where name like 'BOB'; pragma case_sensitive_like = on`,
    `pragma legacy_alter_table = off; create view shown as select * from member; ${PURGE + MERGE}
      alter table member rename to person; drop view shown; create view shown as select * from person;
      alter table person rename to member; pragma legacy_alter_table = on; select * from shown`,
  ])('has each pragma from its own place on: %s', (sql) => {
    expect(run(firstStep('cascade'), sql)).toBe('11');
  });

  it('has its constraints checked until it turns them off', () => {
    const first = firstStep('cascade', 'create table checked (n check (n > 0))');
    const sql = `${PURGE + MERGE}
      insert or ignore into checked values (0), (1); pragma ignore_check_constraints = on`;
    expect(run(first, sql, 'select count(*) from checked')).toBe(1);
  });

  it('does not cascade to make the option recreate succeed', () => {
    const first = firstStep('cascade', 'create unique index one on member (role)');
    const sql = `-- quorate: recreate=member\n${OFF + rebuildMember('references role on delete cascade')}`;
    expect(outcome('file', first, sql + ON + PURGE + MERGE, losing('*'))).toBe('MIGRATION_FAILED');
  });

  it('changes nothing if its time runs out, and does not cascade for that reason', () => {
    const slow =
      'with recursive c(n) as (select 1 union all select n + 1 from c where n < 200000) select max(n) from c;';
    const sql = OFF + ON + PURGE + slow + MERGE;
    const release = new Release(firstStep('cascade'), { name: '0002', kind: 'breaking', sql });
    const cluster = afterFirst(release);
    const { clock } = cluster.world;
    clock.tickMs = 1;
    const late = cluster.migrate(release, '0002', { ...losing('*'), stallMs: 50 });
    clock.tickMs = 0;
    expect([late.code, cluster.look(MEMBERS)]).toEqual(['MIGRATION_STALL', '12']);
    clock.advance(10_000);
    const { code } = cluster.migrate(release, '0002', losing('*'));
    expect([code, cluster.look(MEMBERS)]).toEqual(['done', '11']);
  });

  it('keeps a subtree that it moves after deleting its root', () => {
    const tree = `create table folder (id integer primary key, parent references folder on delete cascade);
      insert into folder values (1, null), (2, 1), (3, 2), (4, 3)`;
    const sql = 'delete from folder where id = 2; update folder set parent = 1 where parent = 2';
    expect(run(firstStep('cascade', tree), sql, 'select group_concat(id) from folder')).toBe(
      '1,3,4',
    );
  });

  it('archives them after deleting their parent, with the right counters', () => {
    const sql = `insert into role values (7, 'new'); ${PURGE}
      insert into gone select name || changes() || last_insert_rowid() from member where role = 2;
      delete from member where role = 2`;
    expect(
      run(
        firstStep('cascade', 'create table gone (note)'),
        sql,
        'select group_concat(note) from gone',
      ),
    ).toBe('Bob17');
  });
});

describe('a referring table that is filled again without being read', () => {
  const REGENERATE = "insert into member select iif(id = 1, 'Ada', 'Bob'), id from role;";
  const OTHERS = "insert into member values ('Cy', 2), ('Di', 1);";
  const first = firstStep('cascade');

  it.each([
    [REBUILD + REGENERATE, {}, '12'],
    [REBUILD + REBUILD + REGENERATE, {}, '12'],
    [REBUILD + rebuildMember() + REGENERATE, {}, '12'],
    [`${REBUILD + REGENERATE} alter table member rename to person`, {}, 'MIGRATION_FAILED'],
    [REBUILD + OTHERS, {}, 'MIGRATION_FAILED'],
    [REBUILD + OTHERS, losing('member'), 'MIGRATION_FAILED'],
    [`${REBUILD} insert into member values ('Cy', 2)`, losing('member'), 'MIGRATION_FAILED'],
    [REBUILD + OTHERS, LENIENT, '21'],
    [OFF + REBUILD + OTHERS, {}, '1221'],
    [`delete from member; ${REBUILD + OTHERS}`, {}, '21'],
    [`${REBUILD} delete from member; ${OTHERS + OTHERS}`, {}, '2121'],
  ])('by a function: %s %o', (sql, options, expected) => {
    expect(outcome('function', first, sql, options)).toBe(expected);
  });

  it.each([
    ['', {}, 'MIGRATION_FAILED'],
    ['', LENIENT, '12'],
    ['delete from member;', {}, '12'],
    [OFF, {}, '1212'],
  ])('by a file that may lose the parent rows: %s %o', (start, more, expected) => {
    const options = { ...more, ...losing('role') };
    expect(outcome('file', first, start + REFILL + REGENERATE, options)).toBe(expected);
  });
});

it.each([
  ['insert into role select * from other', '--'],
  ['insert into role select id, name as archive from other', '--'],
  ["insert into role select * from other where name <> 'archive'", '--'],
  [
    'drop table archive; create table archive as select * from other; insert into role select * from archive',
    '--',
  ],
  ['insert into role select * from archive', '12'],
  [
    `update archive set name = json_array(name); create table copy as select id, name ->> 0 as name from archive;
    insert into role select id, name from copy`,
    '12',
  ],
  ['insert into role select all * from main.archive', '12'],
  ['insert into role (id) select rowid from archive', '12'],
  ['with kept as (select * from archive) insert into role select * from kept', '12'],
  ['create temp table copy as select * from archive; insert into role select * from copy', '12'],
  ['alter table archive rename to moved; insert into role select * from moved', '12'],
  ['create view shown as select * from archive; insert into role select * from shown', '12'],
])('a file rebuilds an archived table only from its own rows: %s', (refill, expected) => {
  const other = `create table other ${ROLE}; insert into other values (1, 'a'), (2, 'b')`;
  const sql = `${ARCHIVE} create table role ${ROLE}; ${refill}`;
  expect(outcome('file', firstStep('set null', other), sql, losing('role', 'archive'))).toBe(
    expected,
  );
});

it.each([
  ['where role is null', 'MIGRATION_FAILED'],
  ['where role = 2', 'MIGRATION_FAILED'],
  ['where name in (select name from saved)', '12'],
  [
    "where role = 1; insert into member values ('Cy', null); delete from member where role = 2",
    '-12',
  ],
])('a file puts back only as many rows as it has deleted: %s', (where, expected) => {
  for (const rebuild of [REBUILD, REFILL]) {
    const sql = `${SAVE + rebuild} delete from member ${where}; analyze; ${PUT_BACK}`;
    expect(outcome('file', firstStep('cascade'), sql, losing('role'))).toBe(expected);
  }
});

it.each([
  ['name text collate nocase', 'text', "'a'", "'A'"],
  ['name int', 'text', '1', "'1'"],
  ['name text', 'int', "'1'", '1'],
  ['name blob', 'blob', "x'00ff'", "x'00ff'"],
])('a reference to a deleted key is matched as in SQLite: %s', (column, type, key, reference) => {
  const first = firstStep(
    'cascade',
    `create table tag (${column} primary key); insert into tag values (${key});
    create table post (tag ${type} references tag on delete cascade); insert into post values (${reference})`,
  );
  const run = (sql: string): unknown =>
    outcome(
      'file',
      first,
      `${OFF + ON} delete from tag; ${sql}`,
      losing('*'),
      'select count(*) from post',
    );
  expect(run(`insert into tag values (${key})`)).toBe(0);
  expect(run('update post set tag = 7; insert into tag values (7)')).toBe(1);
});

it('the statements of a seed share their triggers', () => {
  const triggersFor = (statements: number): number => {
    const execute = vi.spyOn(Connection.prototype, 'execute');
    expect(outcome('file', firstStep('cascade'), OFF + ON + SEED.repeat(statements))).toBe('12');
    const created = execute.mock.calls.filter(([sql]) => sql.startsWith('create temp trigger'));
    execute.mockRestore();
    return created.length;
  };
  expect(triggersFor(20)).toBe(triggersFor(1));
});

it('nothing cascades in a file with a rebuild and no pragma', () => {
  expect(outcome('file', firstStep('cascade'), REBUILD + RESEED, losing('*'))).toBe('12');
});

it.each([
  ['', '--'],
  ['select count(*) from role;', '--'],
  ['select * from role;', '--'],
  ['create table archive as select * from role;', '--'],
  ['select * from role; delete from role;', '--'],
  [`select * from role; ${OFF}`, '12'],
])('a function drops a table for good after "%s"', (before, expected) => {
  const sql = `${before} drop table role; create table fresh as select * from member;
    drop table member; alter table fresh rename to member`;
  expect(outcome('function', firstStep('set null'), sql, losing('role'))).toBe(expected);
  expect(outcome('function', firstStep('set null'), sql, { ...LENIENT, ...losing('role') })).toBe(
    expected,
  );
});

describe.each([{}, LENIENT])('a function that archives and drops a table %o', (more) => {
  const OTHER = `create table other ${ROLE}; insert into other values (1, 'a'), (2, 'b');`;
  const options = { ...more, ...losing('*') };

  it.each([
    ['cascade', ARCHIVE + rebuildMember(), ''],
    ['set null', `${ARCHIVE} drop table if exists role; ${rebuildMember()}`, '--'],
    ['set null', REBUILD + ARCHIVE + rebuildMember(), '--'],
    ['set null', REBUILD + rebuildMember() + ARCHIVE, '12'],
    ['set null', ARCHIVE + OTHER + rebuildMember('references other'), '--'],
  ])('on delete %s: %s', (action, sql, expected) => {
    expect(outcome('function', firstStep(action), sql, options)).toBe(expected);
  });
});

it('the second run of a rebuild loses nothing that the function does not put back', () => {
  const first = firstStep(
    'cascade',
    'create table post (role references role on delete set null); insert into post values (1)',
  );
  expect(outcome('function', first, SAVE + REBUILD + PUT_BACK, losing('*'))).toBe(
    'MIGRATION_FAILED',
  );
  expect(outcome('function', first, SAVE + REBUILD)).toBe('12');
  const seed = `select * from member; ${REBUILD} insert into member values ('Cy', 1), ('Di', 2)`;
  expect(outcome('function', firstStep('cascade'), seed)).toBe('MIGRATION_FAILED');
  expect(outcome('function', firstStep('cascade'), OFF + seed)).toBe('1212');
});

it('a file that puts saved rows back is told why that fails', () => {
  const first = firstStep('cascade', 'create unique index one on member (name)');
  const release = new Release(first, {
    name: '0002',
    kind: 'breaking',
    sql: SAVE + REBUILD + PUT_BACK,
  });
  expect(afterFirst(release).migrate(release, '0002').answer.message).toMatch(
    /statement 6 of 7 failed: UNIQUE constraint failed.*remove the INSERT into member/,
  );
});

it.each(['name primary key', 'name unique'])(
  'a function that puts saved rows back is told why that fails: %s',
  (name) => {
    const plain = firstStep('cascade');
    const first = { ...plain, sql: plain.sql.replace('member (name', `member (${name}`) };
    expect(() => outcome('function', first, SAVE + REBUILD + PUT_BACK)).toThrow(
      /UNIQUE constraint failed.*remove the INSERT into member.*lenientUntil/,
    );
    expect(outcome('function', first, SAVE + REBUILD)).toBe('12');
    expect(outcome('function', first, SAVE + REBUILD + PUT_BACK, LENIENT)).toBe('12');
    expect(() => outcome('function', first, SAVE + PUT_BACK)).toThrow('failed: member.name"');
  },
);

it.each([
  ['insert into member select * from saved where role = 1', losing('*'), '1'],
  ['insert into member select * from saved where role = 1', {}, 'ROWCOUNT_TRIPWIRE'],
  ['insert into member select upper(name), 3 - role from saved', {}, '21'],
  [`${PUT_BACK} alter table member drop name`, {}, '12'],
])('a function chooses what it puts back after a rebuild: %s %o', (sql, options, expected) => {
  expect(outcome('function', firstStep('cascade'), SAVE + REBUILD + sql, options)).toBe(expected);
});

it.each([
  ['set null', `select max(id) from role; drop table role; ${NEW_ROLES}`, '--', '12'],
  ['cascade', `select * from role; drop table role; ${NEW_ROLES}`, '', '12'],
  ['set null', `${ARCHIVE} select * from archive; ${NEW_ROLES}`, '--', '12'],
  ['set null', ARCHIVE + rebuildMember('references archive'), '--', '12'],
  ['cascade', `select * from member; ${REBUILD} insert into member values ('Ada', 1)`, '1', '121'],
])('a function with two readings must choose one: on delete %s: %s', (action, sql, lost, kept) => {
  const first = firstStep(action);
  expect(outcome('function', first, sql, losing('*'))).toBe('MIGRATION_FAILED');
  expect(outcome('function', first, sql, losing('role', 'member'))).toBe(lost);
  expect(outcome('function', first, sql, { ...LENIENT, ...losing('*') })).toBe(lost);
  expect(outcome('function', first, OFF + sql, losing('role'))).toBe(kept);
});

it.each([
  ['set null', 'update member set role = 3 - rowid, name = upper(name)', '21'],
  ['cascade', "delete from member; insert into member values ('Cy', 2)", '2'],
  ['cascade', 'drop table member; create table member (role)', ''],
])(
  'a function reseeds a table and sets the references itself: on delete %s: %s',
  (action, sql, expected) => {
    const reseed = `select * from role; drop table role; ${NEW_ROLES}`;
    expect(outcome('function', firstStep(action), reseed + sql, losing('*'))).toBe(expected);
  },
);

it.each([
  'create table copy as select * from saved; insert into member select * from copy',
  'alter table saved rename to copy; insert into member select * from copy',
  "select * from saved; insert into member values ('Ada', 1), ('Bob', 2)",
  `delete from member where role is null; ${PUT_BACK}`,
  rebuildMember().replace('from member', 'from member union all select * from saved'),
])('a function doubles no rows that it puts back by a detour: %s', (sql) => {
  expect(outcome('function', firstStep('cascade'), SAVE + REBUILD + sql)).toBe('12');
});

it.each(['file', 'function'])('a %s doubles no rows in a renamed table', (form) => {
  const sql = `${SAVE + REBUILD} alter table member rename to person; insert into person select * from saved`;
  expect(outcome(form, firstStep('cascade'), sql)).toBe('MIGRATION_FAILED');
});

it('a function that restores references after a rebuild finds them cleared', () => {
  const run = (sql: string, options = {}): unknown =>
    outcome('function', firstStep('set null'), SAVE + sql, options);
  const restore = (value: string, condition: string): string =>
    `update member set role = ${value} from saved where saved.name = member.name and ${condition}`;
  const swap =
    REBUILD.replace('*', '3 - id, name') + restore('3 - saved.role', 'member.role is null');
  expect(run(swap)).toBe('21');
  const all =
    'update member set role = (select role from saved where name = member.name and role = 1)';
  expect(run(REBUILD + all)).toBe('1-');
  const some = restore('saved.role', 'saved.role = 1');
  expect(run(REBUILD + some, losing('*'))).toBe('MIGRATION_FAILED');
  expect(run(OFF + REBUILD + some)).toBe('12');
  const omitting = REBUILD.replace('from role', 'from role where id = 1');
  expect(run(omitting + some, losing('role', 'member'))).toBe('1-');
  expect(run(REBUILD + MERGE)).toBe('11');
});

it.each([
  `${SAVE + REBUILD} insert or ignore into member select * from saved where role = 1`,
  `select * from member; ${REBUILD} insert or ignore into member values ('Ada', 1)`,
])('a function puts some rows back with OR IGNORE: %s', (sql) => {
  const first = firstStep('cascade', 'create unique index one on member (name)');
  expect(outcome('function', first, sql, losing('member'))).toBe('1');
});

it('the rebuild of a client of version 0.4.0 loses no rows that it has only read', () => {
  const options = { mayRerun: false, ...losing('member') };
  const sql = `select * from member; ${REBUILD}`;
  expect(outcome('function', firstStep('cascade'), REBUILD, options)).toBe('12');
  expect(outcome('function', firstStep('cascade'), sql, options)).toBe('MIGRATION_FAILED');
  expect(outcome('function', firstStep('cascade'), OFF + sql, options)).toBe('12');
});

it('a function may resolve a deferred violation while foreign keys are off', () => {
  const first = firstStep('no action deferrable initially deferred');
  const run = (sql: string): unknown =>
    outcome('function', first, PURGE + OFF + sql, losing('role'));
  expect(run('update member set role = 1')).toBe('11');
  expect(run("update member set name = 'x'")).toBe('MIGRATION_FAILED');
});

it('a function may export a table, drop it and create it empty', () => {
  const sql = `select * from role; drop table role; create table role ${ROLE}`;
  expect(outcome('function', firstStep('set null'), sql, losing('role'))).toBe('--');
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
