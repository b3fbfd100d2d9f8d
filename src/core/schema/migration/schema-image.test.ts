import { expect, test } from 'vitest';
import { testEngine } from '../../../../test/support/engine-pair.ts';
import { ordinarySchema } from '../../../../test/support/migrations/ordinary-schemas.ts';
import { seedsOr } from '../../../../test/support/seeds.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import { executeUnchecked, InternalSql, openEmpty, orSqlError } from '../../engine/index.ts';
import { readOutline } from './catalog.ts';
import { EmptyDatabase } from './judgement/empty-database.ts';
import { readDefinitions } from './judgement/schema-steps.ts';
import { creationOrder, scratchPages, withScratch } from './schema-copy.ts';
import { schemaImage } from './schema-image.ts';
import { storedSchema } from './stored-schema.ts';

const engine = testEngine();
const OTHERS = `
  create table counted (id integer primary key autoincrement, "without" text unique, b, unique (b, id));
  create table without (a any primary key, b any unique) strict;
  create table keyed (a text primary key, b int unique) strict, without rowid;
  create index 'by b' on 'keyed' (b desc) where b > 0;
  create trigger noted after insert on KEYED begin insert into counted (b) values (new.b); end;
  create virtual table lookup using fts5 (body);
  create table lookup_log (body);
  create view both_tables as select * from counted, keyed;
  create trigger instead instead of delete on both_tables begin delete from keyed; end;`;

function withSchema<T>(script: string, look: (sql: InternalSql) => T): T {
  const connection = openEmpty(engine);
  try {
    connection.execute(script);
    return look(new InternalSql(connection));
  } finally {
    connection.close();
  }
}

function factsOf(sql: InternalSql) {
  const tables =
    sql.texts`select name from pragma_table_list where schema = 'main' and type <> 'view'
    and name <> 'sqlite_schema' order by name`.flat();
  return {
    // An image has `sqlite_sequence` at the end.
    objects: sql.rows`select type, name, tbl_name, sql from sqlite_schema order by name = 'sqlite_sequence', rowid`,
    listed: sql.rows`select * from pragma_table_list order by schema, name`,
    rows: tables.map((name) => sql.rows(`select * from ${quoteIdentifier(name)}`)),
    integrity: sql.rows`pragma integrity_check`,
  };
}

/** Compares an image with the database that CREATE builds. Returns how many definitions the image has not copied. */
function expectSameAsCreated(source: InternalSql, definitions: readonly string[]): number {
  const host = source.connection;
  const create = ({ connection }: InternalSql, definition: string) =>
    orSqlError(() => executeUnchecked(connection, definition));
  const pages = scratchPages(host);
  withScratch(host, pages, (sql) => {
    for (const definition of definitions) create(sql, definition);
  });
  const expected = withScratch(host, pages, factsOf);
  let created = 0;
  const image = schemaImage(host, storedSchema(source), definitions, {
    create(sql, definition) {
      created++;
      create(sql, definition);
    },
  });
  expect(withScratch(host, image.fork(), factsOf)).toEqual(expected);
  expect(expected.integrity).toEqual([['ok']]);
  return created;
}

test.each(seedsOr(8))('an image equals the database that CREATE builds, seed %i', (seed) => {
  withSchema(`${ordinarySchema(seed).sql}; ${seed % 2 === 0 ? OTHERS : ''}`, (sql) => {
    const definitions = creationOrder(readOutline(sql));
    expect(expectSameAsCreated(sql, definitions)).toBeLessThan(definitions.length);
    expectSameAsCreated(sql, definitions.toSpliced(seed % definitions.length, 1));
    withSchema(ordinarySchema(seed + 1).sql, (other) => expectSameAsCreated(other, definitions));
  });
});

test.each([
  ['an index that the database lacks', 'CREATE INDEX gone ON "Counted" (b)'],
  ['a trigger that it lacks', 'CREATE TRIGGER gone after delete on keyed begin select 1; end'],
  ['a table with the name of an index', 'CREATE TABLE "by b" (a)'],
  ['a view with the name of a table', 'CREATE VIEW keyed as select 1'],
  ['a second counter', 'CREATE TABLE gone (id integer primary key autoincrement)'],
])('an image with %s equals the database that CREATE builds', (_, definition) => {
  withSchema(OTHERS, (sql) => {
    const definitions = creationOrder(readOutline(sql));
    expectSameAsCreated(sql, [definition, ...definitions]);
    expectSameAsCreated(sql, [...definitions, definition]);
  });
});

test('an image creates only the table that differs, however many others there are', () => {
  const tables = Array.from({ length: 260 }, (_, i) => `create table t${i} (a unique)`);
  withSchema(tables.join(';'), (sql) => {
    const definitions = creationOrder(readOutline(sql)).with(7, 'CREATE TABLE t7 (b)');
    expect(expectSameAsCreated(sql, definitions)).toBe(1);
  });
});

test('an empty database is shared, and keeps nothing of what its users do', () => {
  withSchema(OTHERS, (sql) => {
    const host = sql.connection;
    const get = () => EmptyDatabase.of(host, storedSchema(sql), readDefinitions(sql));
    const facts = get().use(host, factsOf);
    for (const more of ['create temp table t (a)', 'pragma foreign_keys = 0', 'commit', '']) {
      get().use(host, ({ connection }) => {
        connection.execute(`insert into keyed values ('a', 1); drop table without; ${more}`);
      });
      expect(get().use(host, factsOf), more).toEqual(facts);
    }
    expect(get()).toBe(get());
  });
});

test('a schema is told from another that had the same cookie before a rollback', () => {
  withSchema('create table t (a); savepoint s', (sql) => {
    const after = (statement: string) => {
      sql.connection.execute(`rollback to s; ${statement}`);
      return [sql.count('pragma schema_version'), readDefinitions(sql).get('table u')];
    };
    const [cookie] = after('create table u (a)');
    expect(after('create table u (b)')).toEqual([cookie, 'CREATE TABLE u (b)']);
  });
});
