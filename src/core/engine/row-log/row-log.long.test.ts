import { expect, test } from 'vitest';
import { codeOf, EnginePair, one, rows } from '../../../../test/support/engine-pair.ts';
import { TemporaryDisk } from '../../../../test/support/temporary-disk.ts';
import { must, SQLITE } from '../../../common/base/index.ts';
import { LOGGED, ROW_LOG_TABLES, TOMBSTONES_VALID } from '../../../common/sql/index.ts';
import { oldNames, STORED_NAMES } from '../renames/naming.ts';
import { undoingStatements } from '../renames/undo-renames.ts';
import { executeUnchecked } from '../statements/plain-connection.ts';

const INSERT = 'insert into item values';

const LOG_ITEM = [...ROW_LOG_TABLES, `create view ${LOGGED}item as select 1`].join(';');

function logging(schema: string, pair = new EnginePair()): EnginePair {
  pair.write(schema);
  pair.write(`${LOG_ITEM}; delete from __quorate_row`);
  return pair;
}

/** A statement that inserts `count` rows, each with the value of `expression` for i = 1, 2, and so on. */
function fill(count: number, expression: string, table = 'item'): string {
  return `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${count})
    insert into ${table} select ${expression} from n`;
}

/** How the logged tables have lost their names, according to the markers in the log. */
function ends({ writer }: EnginePair): string[] {
  const markers = `select name, old from __quorate_row where name glob '${LOGGED}*' and old is not null`;
  return rows(writer, markers).map(
    ([name, end]) => `${String(name).slice(LOGGED.length)} ${Object.keys(JSON.parse(String(end)))}`,
  );
}

/** The changes logged since the last call, as `name: old -> new`. */
function logged({ writer }: EnginePair): string[] {
  const changes = `select name, old, new from __quorate_row where name not glob '${LOGGED}*' order by number`;
  const entries = rows(writer, changes);
  writer.execute('delete from __quorate_row');
  const short = (row: unknown): string => (typeof row === 'string' ? JSON.parse(row).join() : '');
  return entries.map(([name, old, fresh]) => `${name}: ${short(old)} -> ${short(fresh)}`);
}

test('each changed row is logged, including rows that REPLACE deletes', () => {
  const pair = logging('create table item(id integer primary key, name text unique)');
  pair.write(
    `${INSERT} (1, 'a'), (2, null); update item set name = 'b' where id = 1; delete from item where id = 2`,
  );
  expect(logged(pair)).toEqual([
    'item:  -> 1,ta',
    'item:  -> 2,NULL',
    'item: 1,ta -> 1,tb',
    'item: 2,NULL -> ',
  ]);
  pair.write(`${INSERT} (3, 'c')`);
  pair.write("replace into item values (3, 'b')");
  expect(logged(pair)).toEqual([
    'item:  -> 3,tc',
    'item: 3,tc -> ',
    'item: 1,tb -> ',
    'item:  -> 3,tb',
  ]);
  pair.write("insert or ignore into item values (4, 'b')");
  pair.write(`${INSERT} (4, 'b') on conflict do update set name = 'd'; ${INSERT} (5, 'e')`);
  pair.write("update or replace item set name = 'd' where id = 5");
  expect(logged(pair)).toEqual([
    'item: 3,tb -> 3,td',
    'item:  -> 5,te',
    'item: 3,td -> ',
    'item: 5,te -> 5,td',
  ]);
  expect(pair.problem()).toBe('');
});

test('rows that REPLACE deletes are found with the collation of the unique index', () => {
  const pair = logging('create table item(a, "b ""c" text)');
  pair.write('create unique index u on item("b ""c" collate nocase, a)');
  pair.write(`${INSERT} (1, 'x'), (2, 'x'), (3, null); replace into item values (1, 'X')`);
  pair.write(`update or replace item set a = 2, "b ""c" = 'X' where a = 3`);
  expect(logged(pair).slice(3)).toEqual([
    'item: 1,tx -> ',
    'item:  -> 1,tX',
    'item: 2,tx -> ',
    'item: 3,NULL -> 2,tX',
  ]);
});

test('a statement that fails or is rolled back logs nothing', () => {
  const pair = logging('create table item(id integer primary key, name not null)');
  expect(() => pair.writer.execute(`${INSERT} (1, 'a'), (2, null)`)).toThrow('NOT NULL');
  pair.writer.execute(`begin; ${INSERT} (1, 'a'); rollback`);
  expect(logged(pair)).toEqual([]);
});

test('the log follows renames, new and dropped columns, and a rebuilt table', () => {
  const pair = logging('create table item(id integer primary key, a, b)');
  pair.write(
    `${INSERT} (1, 2, 3); alter table item drop column a; alter table item add column c default 4`,
  );
  pair.write('alter table item rename column b to d; update item set d = 5');
  expect(logged(pair)).toEqual(['item:  -> 1,2,3', 'item: 1,3,4 -> 1,5,4']);
  pair.write(`begin; create table other(id integer primary key, e); insert into other select id, c from item; drop table item;
    alter table other rename to item; commit; update item set e = 6`);
  expect(logged(pair)).toEqual(['item: 1,4 -> 1,6']);
  pair.write('update item set e = 7; alter table item rename to thing; update thing set e = 8');
  expect(logged(pair)).toEqual(['thing: 1,6 -> 1,7', 'thing: 1,7 -> 1,8']);
  expect(() => pair.writer.execute('alter table thing drop column missing')).toThrow(
    'no such column',
  );
  pair.write(
    'begin; create index i on thing(e); savepoint s; drop table thing; rollback to s; commit; delete from thing',
  );
  expect(logged(pair)).toEqual(['thing: 1,8 -> ']);
  expect(pair.problem()).toBe('');
});

test('a change made by a trigger of the application is logged after the change that fired it', () => {
  const pair = logging('create table item(id integer primary key, n)');
  pair.write(`create trigger count after update of n on item when new.n < 3 begin update item set n = n + 1 where id = new.id; end;
    ${INSERT} (1, 0); update item set n = 1`);
  // The trigger does not fire itself again.
  expect(logged(pair)).toEqual(['item:  -> 1,0', 'item: 1,0 -> 1,1', 'item: 1,1 -> 1,2']);
});

test('values of all kinds, wide tables, and values that are too large', () => {
  const columns = Array.from({ length: 250 }, (_, i) => `"c ""${i}"`);
  const pair = logging(`create table item(${columns})`);
  const given = [
    "'t''é' || char(0, 10)",
    '9007199254740993',
    '1.0',
    '-9e999',
    "x'00ff'",
    'zeroblob(1000001)',
  ];
  pair.write(`insert into item(${columns.slice(0, 6)}) values (${given})`);
  const values = JSON.parse(String(one(pair.writer, 'select new from __quorate_row')));
  expect(values.slice(0, 7)).toEqual([
    "tt'é\0\n",
    '9007199254740993',
    '1.0',
    '-9.0e+999',
    "X'00FF'",
    '?',
    'NULL',
  ]);
  expect(values).toHaveLength(250);
});

test('the log keeps its newest 64 MiB, and a tombstone for the last deleted entry of each table', () => {
  const pair = logging('create table item(v); create table quiet(v)');
  pair.write(`create view ${LOGGED}quiet as select 1; insert into quiet values (1), (2)`);
  const lastQuiet = one(pair.writer, 'select max(number) from __quorate_row');
  pair.write(fill(100, 'zeroblob(400000)'));
  const kept = Number(one(pair.writer, 'select count(*) from __quorate_row where number > 0'));
  expect(kept * 800_000).toBeGreaterThan(63e6);
  expect(kept * 800_000).toBeLessThan(70e6);
  const tombstones = 'select name, -number from __quorate_row where number < 0 order by name';
  expect(rows(pair.writer, tombstones)).toEqual([
    ['', -TOMBSTONES_VALID],
    [`${LOGGED}quiet`, expect.any(Number)],
    [
      'item',
      Number(one(pair.writer, 'select min(number) - 1 from __quorate_row where number > 0')),
    ],
    ['quiet', lastQuiet],
  ]);

  // This is the first thing that a leader of an older release deletes.
  pair.write(
    `delete from __quorate_row where number = ${TOMBSTONES_VALID}; ${fill(2, 'zeroblob(400000)')}`,
  );
  expect(rows(pair.writer, tombstones).map(([name]) => name)).toEqual(['', 'item']);
});

test.each([
  ['outside a transaction', '', ''],
  ['inside a transaction', 'begin', 'commit'],
])('what a failed statement keeps is logged, %s', (_, begin, commit) => {
  const pair = logging(`create table item(id integer primary key); create table other(id);
    create trigger copy before insert on other begin insert into item values (new.id); select raise(fail, 'no'); end`);
  pair.writer.execute(begin);
  expect(() => pair.writer.execute('insert or fail into item values (1), (1), (2)')).toThrow(
    'UNIQUE',
  );
  expect(() => pair.writer.execute(`${INSERT} (3), (1)`)).toThrow('UNIQUE');
  // SQLite counts no changed row for this statement, although its trigger has made one.
  expect(() => pair.writer.execute('insert into other values (4)')).toThrow('no');
  expect(() => pair.writer.execute("insert or ignore into item values (5), ('x')")).toThrow(
    'mismatch',
  );
  pair.writer.execute(commit);
  expect(rows(pair.writer, 'select id from item')).toEqual([[1], [4]]);
  expect(logged(pair)).toEqual(['item:  -> 1', 'item:  -> 4']);
});

test('a statement that was compiled before its table was logged is logged too', () => {
  const pair = new EnginePair();
  pair.write('create table item(v)');
  const insert = must(pair.writer.prepare(`${INSERT} (?)`));
  insert.bind(1, 7);
  pair.write(LOG_ITEM, pair.open({}, 'head'));
  expect(insert.step()).toBe(false);
  expect(logged(pair)).toEqual(['item:  -> 7']);
});

test('a statement with RETURNING is logged even if its rows are not read to the end', () => {
  const pair = logging('create table item(v)');
  const insert = must(pair.writer.prepare(`${INSERT} (1), (2) returning v`));
  expect(insert.step()).toBe(true);
  insert.release();
  expect([pair.writer.autocommit, pair.writer.changes]).toEqual([true, 2n]);
  expect(logged(pair)).toEqual(['item:  -> 1', 'item:  -> 2']);
});

test('the stored triggers do not read the old entries of the log', () => {
  let checks = 0;
  const hooks = { progress: () => ++checks < 0 };
  const checksWith = (entries: number): number => {
    const pair = logging('create table item(v)');
    if (entries > 0) pair.write(fill(entries, 'i'));
    const statement = must(pair.open({ hooks }, 'head').prepare(fill(20_000, 'i')));
    checks = 0;
    statement.step();
    return checks;
  };
  const withEmptyLog = checksWith(0);
  expect(withEmptyLog).toBeGreaterThan(0);
  expect(checksWith(100)).toBeLessThan(1.1 * withEmptyLog);
});

test('an interrupt at any point leaves rows and entries together, or neither (E11)', () => {
  let left = Number.POSITIVE_INFINITY;
  const hooks = { progress: () => --left < 0, pageRead: () => --left < 0 };
  const pair = logging('create table item(v)', new EnginePair());
  let code: number = SQLITE.INTERRUPT;
  for (let budget = 0; code !== SQLITE.OK; budget++) {
    expect(code).toBe(SQLITE.INTERRUPT);
    expect([one(pair.writer, 'select count(*) from item'), logged(pair)]).toEqual([0, []]);
    const connection = pair.open({ hooks }, 'head');
    const statement = must(connection.prepare(fill(500, 'i')));
    left = budget;
    code = codeOf(() => statement.step());
    left = Number.POSITIVE_INFINITY;
    expect(connection.autocommit).toBe(true);
    connection.close();
  }
  expect(logged(pair)).toHaveLength(500);
});

test('if an entry cannot be written, the whole transaction is rolled back (E11)', () => {
  const pair = logging('create table item(v)');
  const refuse =
    "before insert on __quorate_row when new.new like '%2%' begin select raise(abort, 'no'); end";
  pair.write(`create trigger refuse ${refuse}`);
  for (const returning of ['', 'returning v']) {
    pair.writer.execute(`begin; ${INSERT} (1)`);
    expect(() => pair.writer.execute(`${INSERT} (2) ${returning}`)).toThrow('no');
    expect(pair.writer.autocommit).toBe(true);
    expect([rows(pair.writer, 'select * from item'), logged(pair)]).toEqual([[], []]);
  }
});

test('the changed rows of a large statement wait in a temporary file, which may fail', () => {
  const disk = new TemporaryDisk();
  const pair = logging(
    'create table item(v)',
    new EnginePair({ temporaryFile: () => disk.file() }),
  );
  // The rows have all sizes up to one that exceeds the buffer through which they are read back.
  const statement = fill(80, "printf('%.*c', i * 1000, 'x')");
  pair.write(statement);
  expect(disk.written).toBeGreaterThan(3e6);
  expect(logged(pair)).toEqual(
    Array.from({ length: 80 }, (_, i) => `item:  -> t${'x'.repeat((i + 1) * 1000)}`),
  );
  disk.roomBytes = 0;
  expect(codeOf(() => pair.writer.execute(statement))).toBe(SQLITE.FULL);
  expect([one(pair.writer, 'select count(*) from item'), logged(pair)]).toEqual([80, []]);
});

test('a row can be deleted although one of its virtual columns fails', () => {
  const pair = logging('create table item(v)');
  pair.write(`${INSERT} ('{"a":1}'), ('{'); delete from __quorate_row`);
  pair.write("alter table item add column a as (v ->> 'a'); delete from item");
  expect(logged(pair)).toEqual(['item: t{"a":1},1 -> ', 'item: t{,? -> ']);
});

test('a connection that uses old names logs the stored ones', () => {
  const pair = logging('create table item(a, g as (a + 1))');
  pair.write('alter table item rename column a to b; alter table item rename to thing');
  const connection = pair.open({}, 'head');
  const undone = [
    { from: 'item', to: 'thing' },
    { table: 'item', from: 'a', to: 'b' },
  ];
  for (const [naming, sql] of [
    [oldNames(undone), 'insert into item (a) values (1)'],
    [STORED_NAMES, 'insert into thing (b) values (2)'],
    [oldNames(undone), 'insert into item (a) values (3)'],
  ] as const) {
    connection.names.use(naming);
    rows(connection, sql);
  }
  const columns = 'select distinct columns from __quorate_row where new is not null';
  expect(rows(pair.writer, columns)).toEqual([['["b","g"]']]);
  expect(logged(pair)).toEqual(['thing:  -> 1,2', 'thing:  -> 2,3', 'thing:  -> 3,4']);
});

test('a temporary table with the name of a logged one is not logged', () => {
  const pair = logging('create table item(v); create table other(v)');
  pair.write(`create temp table item(a, b);
    create temp trigger copy after insert on main.item begin insert into item values (1, 2); end;
    insert into main.item values (3); drop table temp.item`);
  expect([logged(pair), ends(pair)]).toEqual([['item:  -> 3'], []]);
});

test.each(['table item(a, b)', 'view item as select 1 as a'])(
  'a temporary %s does not disturb the log when the schema changes',
  (object) => {
    const pair = logging('create table item(v unique)');
    pair.write(`create temp ${object}; create table other(v); insert into main.item values (3)`);
    expect(logged(pair)).toEqual(['item:  -> 3']);
  },
);

test('DROP TABLE logs the rows that it changes in other tables, but not its own', () => {
  const pair = logging(`create table parent(id integer primary key); insert into parent values (1);
    create table item(id references parent on delete cascade); insert into item values (1)`);
  pair.write(`create view ${LOGGED}parent as select 1; drop table parent`);
  expect([ends(pair), logged(pair)]).toEqual([['parent dropped'], ['item: 1 -> ']]);
});

test.each([
  ['the same rows', 'select b, a from item order by a desc', []],
  ['a new column', 'select a, b, 1 as c from item', []],
  ['integers as floats', 'select a * 1.0 as a, b from item', []],
  ['fewer rows', 'select a, b from item where a = 1', ['item dropped']],
  ['other values', 'select a, upper(b) as b from item', ['item dropped']],
  ['other types', 'select cast(a as text) as a, b from item', ['item dropped']],
  ['the same values in other rows', 'select 3 - a as a, b from item', ['item dropped']],
  ['only other columns', 'select 7 as c from item', ['item dropped']],
])('a table that is rebuilt with %s', (_, select, expected) => {
  const pair = logging("create table item(a, b); insert into item values (1, 'x'), (2, 'y')");
  pair.write(`create table other as ${select}; drop table item; alter table other rename to item`);
  expect([ends(pair), logged(pair)]).toEqual([expected, []]);
});

test.each([
  ['without a column', 'select id, a from item', []],
  ['with a renamed column', 'select b as c, a, id from item order by id desc', []],
  ['with renumbered rows', 'select 3 - id as id, a, b from item', ['item dropped']],
  ['with one column in other rows', 'select id, 3 - a as a, b from item', ['item dropped']],
  ['without its key', 'select a, b from item', ['item dropped']],
])('a table with a primary key that is rebuilt %s', (_, select, expected) => {
  const pair = logging(`create table item(a, ID integer primary key, b);
    insert into item values (1, 1, 'x'), (2, 2, 'y')`);
  pair.write(`create table other as ${select}; drop table item; alter table other rename to item`);
  expect(ends(pair)).toEqual(expected);
});

test('a drop is noticed although the same statement had nothing to drop before', () => {
  const pair = logging('create table item(v)');
  const drop = 'drop table if exists other';
  const create = ['create table other as select 1', `create view ${LOGGED}other as select 1`];
  for (const sql of ['begin', drop, ...create, drop, 'commit']) pair.writer.execute(sql);
  expect(ends(pair)).toEqual(['other dropped']);
});

test('a table that moves to the root page of a dropped one is not taken for it', () => {
  const pair = logging('pragma auto_vacuum = full; create table item(v)');
  pair.write('create table other(v); drop table item; insert into other values (1)');
  expect([ends(pair), logged(pair)]).toEqual([['item dropped'], []]);
});

test('dropping the log table ends logging', () => {
  const pair = logging('create table item(v)');
  pair.write(`drop table __quorate_row; ${INSERT} (1)`);
  expect(one(pair.writer, "select count(*) from sqlite_schema where type <> 'table'")).toBe(0);
});

test('old names are loaded without the long triggers of a wide table, whose rows are still logged', () => {
  const columns = Array.from({ length: 400 }, (_, i) => `c${i}`);
  const pair = logging(`create table item (${columns}); alter table item rename c1 to age`);
  const undone = [{ table: 'item', from: 'c1', to: 'age' }];
  const old = pair.open({}, 'head');
  old.names.use(oldNames(undone));
  old.execute('insert into item (c1) values (7); update item set c1 = 8; delete from item');
  const row = (age: number): string => `NULL,${age}${',NULL'.repeat(398)}`;
  const entries = rows(pair.writer, 'select old, new from __quorate_row order by number');
  const values = (lines: unknown): string =>
    typeof lines === 'string'
      ? lines
          .split('\n')
          .map((line) => JSON.parse(line))
          .join()
      : '';
  expect(entries.map((entry) => entry.map(values))).toEqual([
    ['', row(7)],
    [row(7), row(8)],
    [row(8), ''],
  ]);
  pair.writer.execute('begin');
  executeUnchecked(pair.writer, undoingStatements(pair.writer, undone).join(';'));
  const triggers =
    "select count(*), sum(instr(sql, 'c399')) from sqlite_schema where type = 'trigger'";
  expect(rows(pair.writer, triggers)).toEqual([[5, 0]]);
  pair.writer.execute('rollback');
});
