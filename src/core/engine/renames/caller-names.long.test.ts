import { afterEach, describe, expect, it } from 'vitest';
import { EnginePair, one, rows } from '../../../../test/support/engine-pair.ts';
import {
  ordinarySchema,
  type SpelledSql,
} from '../../../../test/support/migrations/ordinary-schemas.ts';
import { picker } from '../../../../test/support/picker.ts';
import { FIRST_SEED, runsOr } from '../../../../test/support/seeds.ts';
import { QuorateError, SeededRandom, utf8 } from '../../../common/base/index.ts';
import { nameIn, type Rename } from '../../../common/sql/index.ts';
import { PageStore, SlotArena } from '../../pages/index.ts';
import { type Connection, type DoubleQuotes, eitherNames, oldNames } from '../index.ts';

const SCHEMAS = runsOr(12);

let pair: EnginePair;

afterEach(() => expect(pair.end()).toBe(0));

/** Returns connections with the old names and with either, after `sql` has made a schema and renamed something. */
function renamed(sql: string, undone: readonly Rename[]): { old: Connection; either: Connection } {
  pair = new EnginePair();
  pair.write(sql);
  const [old, either] = [pair.open({}, 'head'), pair.open({}, 'head')];
  old.names.use(oldNames(undone));
  either.names.use(eitherNames([undone]));
  return { old, either };
}

/** Returns the column names and rows of a statement, or its error. */
function answer(connection: Connection, sql: string, quotes?: DoubleQuotes): unknown {
  try {
    const statement = connection.prepare(sql, quotes);
    const all: unknown[] = [statement?.columns.names];
    try {
      while (statement?.step()) all.push(statement.columns.names.map((_, i) => statement.value(i)));
    } finally {
      statement?.release();
    }
    return all;
  } catch (error) {
    if (error instanceof QuorateError) return `${error.code}: ${error.message}`;
    throw error;
  }
}

const USER = `create table user (id integer primary key, full_name text unique);
  create table pet (owner, full_name, name); insert into user values (1, 'Ada');
  insert into pet values (1, 'Rex the First', 'Rex'); alter table user rename column full_name to name`;
const COLUMN: readonly Rename[] = [{ table: 'user', from: 'full_name', to: 'name' }];
const ADA = [
  ['id', 'full_name'],
  [1, 'Ada'],
];

describe('a release that lacks a rename (E10, M24)', () => {
  it.each([
    ['new', 'create table other (a)'],
    ['new', 'vacuum'],
    ['new', 'analyze'],
    ['old', 'vacuum'],
    ['old', 'analyze'],
    ['old', 'pragma optimize(0x10002)'],
    ['old', 'create table other (a)'],
    ['old', 'alter table user add column x; alter table user drop column x'],
    ['old', 'begin; create table other (a); rollback'],
    ['old', 'begin; create temp table scratch (a); rollback'],
    ['old', 'begin immediate; savepoint p; create temp table scratch (a); rollback to p'],
    ['old', 'begin immediate; create table other (a)'],
    ['new', 'create view broken as select nothing_here from nowhere'],
  ])('keeps its names after the %s release runs %s', (who, script) => {
    const { old } = renamed(USER, COLUMN);
    expect(answer(old, 'select * from user')).toEqual(ADA);
    for (const sql of script.split('; ')) rows(who === 'old' ? old : pair.writer, sql);
    expect(answer(old, 'select * from user')).toEqual(ADA);
    expect(one(old, "update user set full_name = 'Eve' returning full_name")).toBe('Eve');
    if (!old.autocommit) old.execute('commit');
    expect(one(pair.writer, 'select name from user')).toBe('Eve');
    expect(pair.problem()).toBe('');
  });

  it('never writes the schema with its names', () => {
    const { old } = renamed(`create table t (a); create index i on t (a); ${USER}`, COLUMN);
    const before = rows(pair.writer, 'select sql from sqlite_schema');
    for (const sql of [
      'create index by_name on user (full_name)',
      'create view names as select full_name from user',
      'create table backup as select * from user',
      'alter table user rename column full_name to title',
    ]) {
      expect(answer(old, sql)).toMatch(/^RENAMED: this schema change involves/);
    }
    rows(old, 'create table if not exists user (id integer primary key, full_name text)');
    expect(rows(pair.writer, 'select sql from sqlite_schema')).toEqual(before);
  });

  it('is refused a write that would skip its temporary trigger', () => {
    const sql = `${USER}; alter table pet rename to animal`;
    const { old } = renamed(sql, [{ from: 'pet', to: 'animal' }]);
    rows(old, 'create temp table seen (a)');
    rows(old, 'create temp trigger t after update on pet begin insert into seen values (1); end');
    rows(old, 'begin immediate');
    rows(old, 'create table other (a)');
    expect(one(old, 'select name from pet')).toBe('Rex');
    expect(answer(old, 'update pet set owner = 2')).toMatch(
      /^RENAMED: .*temporary trigger on the table pet/,
    );
    rows(old, 'commit');
    rows(old, 'update pet set owner = 2');
    expect(one(old, 'select count(*) from seen')).toBe(1);
  });

  it('does not get the cached pages of the schema that its connection had before', () => {
    const { old } = renamed(`${USER}; alter table pet rename to animal`, COLUMN);
    old.names.use(oldNames([{ from: 'pet', to: 'animal' }]));
    expect(rows(old, 'select user.name, pet.name from user, pet')).toEqual([['Ada', 'Rex']]);
  });

  it('is refused only the statements that need an old name which has been taken', () => {
    const { old } = renamed(USER, COLUMN);
    pair.write('alter table user add column full_name');
    expect(answer(old, 'select full_name from user')).toMatch(/^RENAMED: .*duplicate column/);
    expect(answer(old, 'select * from user')).toMatch(/^RENAMED: /);
    expect(one(old, 'select count(*) from pet')).toBe(1);
  });
});

describe('a renamed table with AUTOINCREMENT', () => {
  const TICKET = `create table ticket (id integer primary key autoincrement, code unique);
    create table request (code); create trigger opens after insert on request begin
      insert into ticket (code) values (new.code); end;
    insert into ticket (code) values ('a'), ('b'); delete from ticket where id = 2`;
  const WRITES = [
    'insert into @ (code) values (null) returning id',
    "insert into @ (code) values ('a')",
    "insert or ignore into @ (code) values ('a')",
    "insert or fail into @ (code) values (null), ('a')",
    "insert into @ (code) values (null), ('a')",
    'insert into @ (id) select max(id) + 10 from @',
    'insert into request values (null)',
    'delete from @ where id > 1',
    'select last_insert_rowid(), changes()',
  ];

  it.each([1, 2, 3])('has one counter for all callers: seed %i', (seed) => {
    const { old, either } = renamed(`${TICKET}; alter table ticket rename to issue`, [
      { from: 'ticket', to: 'issue' },
    ]);
    const plain = pair.engine.open(new PageStore(new SlotArena()));
    plain.pinPolicy = 'head';
    plain.execute(TICKET);
    const random = new SeededRandom(seed);
    const pick = picker(random);
    for (let turn = 0; turn < 40; turn++) {
      const on = pick([old, either, pair.writer]);
      const writes = ['insert into @ default values', pick(WRITES), pick(WRITES), pick(WRITES)];
      const end = pick(['', '', 'commit', 'rollback']);
      for (const sql of end === '' ? writes : ['begin', ...writes, end]) {
        const found = answer(on, sql.replaceAll('@', on === pair.writer ? 'issue' : 'ticket'));
        const expected = answer(plain, sql.replaceAll('@', 'ticket'));
        if (typeof expected === 'string') expect(found, sql).toMatch(/UNIQUE/);
        else expect(found, sql).toEqual(expected);
      }
      expect(rows(pair.writer, 'select * from issue')).toEqual(rows(plain, 'select * from ticket'));
      expect(rows(pair.writer, 'select * from sqlite_sequence')).toEqual(
        rows(plain, "select 'issue', seq from sqlite_sequence"),
      );
    }
  });

  it('commits nothing for a refused INSERT, and lets the older release reset the counter, but not query it', () => {
    const { old } = renamed(`${TICKET}; alter table ticket rename to issue`, [
      { from: 'ticket', to: 'issue' },
    ]);
    const { change } = pair.store.head;
    expect(answer(old, "insert into ticket (code) values ('a')")).toMatch(/UNIQUE/);
    expect(pair.store.head.change).toBe(change);
    expect(answer(old, 'select seq from sqlite_sequence')).toMatch(/^RENAMED: .*ticket to issue/);
    rows(old, "update sqlite_sequence set seq = 50 where name = 'ticket'");
    expect(one(pair.writer, 'insert into issue default values returning id')).toBe(51);
  });
});

describe('a caller of an unknown release', () => {
  it.each([
    ['select name from user', ['name'], ['Ada']],
    ['select full_name from user', ['full_name'], ['Ada']],
    ['select upper(full_name) from user', ['upper(full_name)'], ['ADA']],
    ['select * from user', ['id', 'full_name', 'name'], [1, 'Ada', 'Ada']],
    ['update user set id = 1 returning *', ['id', 'full_name', 'name'], [1, 'Ada', 'Ada']],
    ["select * from user where name = 'Ada'", ['id', 'name'], [1, 'Ada']],
    ["select * from user where full_name = 'Ada'", ['id', 'full_name'], [1, 'Ada']],
    ['select * from pet', ['owner', 'full_name', 'name'], [1, 'Rex the First', 'Rex']],
    ['select full_name from pet', ['full_name'], ['Rex the First']],
    [
      'select u.full_name a, p.full_name b from user u, pet p',
      ['a', 'b'],
      ['Ada', 'Rex the First'],
    ],
    ["select 'full_name' as a, full_name from user", ['a', 'full_name'], ['full_name', 'Ada']],
    // With the stored names, this would silently be a string.
    ['select "full_name" from user', ['full_name'], ['Ada']],
  ])('%s', (sql, columns, row) => {
    const { either } = renamed(USER, COLUMN);
    expect(answer(either, sql, 'names-and-texts')).toEqual([columns, row]);
  });

  it('changes between the names inside a transaction and a script', () => {
    const { either } = renamed(USER, COLUMN);
    const script = utf8(`begin; insert into user (full_name) values ('Bob'); -- é
      insert into user (name) values ('Cy'); update user set full_name = full_name || '!'; commit`);
    for (let at = 0; at < script.length;) {
      const statement = either.prepareAt(script, at);
      statement?.step();
      statement?.release();
      at = statement?.tail ?? script.length;
    }
    expect(rows(pair.writer, 'select name from user').flat()).toEqual(['Ada!', 'Bob!', 'Cy!']);
  });

  it('does not create a table again that has only been renamed', () => {
    const sql = `${USER}; alter table pet rename to animal`;
    const { either } = renamed(sql, [{ from: 'pet', to: 'animal' }]);
    rows(either, 'create table if not exists pet (owner, full_name, name)');
    expect(one(pair.writer, "select count(*) from sqlite_schema where name = 'pet'")).toBe(0);
    expect(one(either, 'select pet.name from pet')).toBe('Rex');
  });

  it('gets an error for a statement that no rewriting keeps exact', () => {
    const { either } = renamed(USER, COLUMN);
    expect(answer(either, 'select 1 from user join pet using (full_name)')).toMatch(/^RENAMED: /);
    expect(answer(either, 'select typo from user')).toBe('SQLITE_ERROR: no such column: typo');
  });

  it('gets an error for a NATURAL JOIN only if the rename has changed what it compares', () => {
    const { either } = renamed(`create table score (id, points); ${USER}`, COLUMN);
    pair.write('insert into score values (1, 7), (2, 8)');
    expect(answer(either, 'select owner from user natural join pet')).toMatch(/^RENAMED: /);
    expect(rows(either, 'select points from user natural join score')).toEqual([[7]]);
  });
});

/** Statements after which SQLite reads its schema again, or that move the root pages of tables. */
const DISTURBANCES = [
  'vacuum',
  'analyze',
  'create table if not exists extra (a unique)',
  'drop table if exists extra',
  'begin; create temp table scratch (a); rollback',
];

it.each(Array.from({ length: SCHEMAS }, (_, i) => FIRST_SEED + i))(
  'old names, new names and either give the answers of unrenamed databases: seed %i',
  (seed) => {
    const ordinary = ordinarySchema(seed, { without: ['fts5 external content'] });
    // Expression indexes and generated columns also get a function that is not SQLite's own.
    const lower = seed % 3 === 0 ? 'lower(' : 'quorate_search_key(';
    const schema = { ...ordinary, sql: ordinary.sql.replaceAll('lower(', lower) };
    const { original } = schema;
    const table = seed % 2 === 0 ? original.table : 'moved';
    const spellings = { old: original, new: { table, column: 'title' } };
    const alter = [`alter table ${original.table} rename column ${original.column} to title`];
    const undone: Rename[] = [{ table: nameIn(table), from: nameIn(original.column), to: 'title' }];
    if (table === 'moved') {
      alter.push(`alter table ${original.table} rename to moved`);
      undone.push({ from: nameIn(original.table), to: 'moved' });
    }
    const { old, either } = renamed(schema.sql + alter.join(';'), undone);
    const plain = (sql: string): Connection => {
      const connection = pair.engine.open(new PageStore(new SlotArena()));
      connection.pinPolicy = 'head';
      connection.execute(sql);
      return connection;
    };
    const expected = { old: plain(schema.sql), new: plain(schema.sql + alter.join(';')) };
    const compare = (on: Connection, release: 'old' | 'new', sql: SpelledSql): void => {
      const [asOld, asNew] = [
        answer(expected.old, sql(spellings.old)),
        answer(expected.new, sql(spellings.new)),
      ];
      const text = sql(spellings[release]);
      // The errors of a translated statement have the stored names.
      const isStored = release === 'new' || (on === either && typeof asOld === 'string');
      expect(answer(on, text), text).toEqual(isStored ? asNew : asOld);
    };
    for (const [i, { release, statements, end }] of schema.turns.entries()) {
      const on = i % 3 === 0 ? either : release === 'old' ? old : pair.writer;
      const disturbance = i % 4 === 1 ? DISTURBANCES[(seed + i) % DISTURBANCES.length] : '';
      for (const sql of disturbance.split('; ')) compare(on, release, () => sql);
      if (end !== undefined) compare(on, release, () => 'begin');
      for (const sql of statements) compare(on, release, sql);
      if (end !== undefined) compare(on, release, () => end);
    }
    for (const sql of [...schema.dump, () => 'pragma integrity_check']) {
      compare(old, 'old', sql);
      compare(either, 'old', sql);
      compare(pair.writer, 'new', sql);
    }
  },
);
