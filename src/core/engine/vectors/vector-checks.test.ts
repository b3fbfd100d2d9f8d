import { describe, expect, test } from 'vitest';
import { EnginePair, one, rows } from '../../../../test/support/engine-pair.ts';
import type { Connection } from '../connections/connection.ts';

const SCHEMA = `
  create table short(id integer primary key, v F32_BLOB(2));
  create index near_short on short(libsql_vector_idx(v));
  create table long(id integer primary key, v F32_BLOB(3));
  create index near_long on long(libsql_vector_idx(v));
  insert into short values (1, '[1,2]')`;

function withTables(): EnginePair {
  const pair = new EnginePair();
  pair.write(SCHEMA);
  return pair;
}

function expectRefused(connection: Connection, sql: string, lengths: string): void {
  const message = `vector index(insert): dimensions are different: ${lengths}`;
  expect(() => connection.execute(sql)).toThrow(
    expect.objectContaining({ code: 'SQLITE_ERROR', message }),
  );
}

/** Changes a definition without any check, to get what older versions could store. */
function rewrite(pair: EnginePair, name: string, sql: string): void {
  const connection = pair.open({}, 'head');
  connection.library.configure(connection.db, 1010, 0);
  connection.library.configure(connection.db, 1011, 1);
  connection.execute('begin; create table changes_the_schema(a); drop table changes_the_schema');
  rows(connection, 'update sqlite_schema set sql = ? where name = ?', sql, name);
  pair.write('commit', connection);
  connection.close();
}

describe('each value is checked against its own column', () => {
  test('when a table has two', () => {
    const pair = new EnginePair();
    pair.write(`create table t(a F32_BLOB(1), b F32_BLOB(2));
      create index i on t(libsql_vector_idx(a)); create index j on t(libsql_vector_idx(b))`);
    expectRefused(pair.writer, "insert into t values ('[1,2]', null)", '2 != 1');
    expectRefused(pair.writer, "insert into t values (null, '[1]')", '1 != 2');
    pair.write("insert into t values ('[1]', '[1,2]')");
    expectRefused(pair.writer, 'update t set b = a', '1 != 2');
  });

  test('when SQLite could copy a table with its index entries', () => {
    expectRefused(withTables().writer, 'insert into long select * from short', '2 != 3');
  });

  test('in triggers and cascades', () => {
    const pair = withTables();
    pair.write(`create table child(parent references short on delete cascade, v F32_BLOB(1));
      create index near_child on child(libsql_vector_idx(v));
      create trigger copy after insert on short begin insert into child values (new.id, '[1]'); end;
      insert into short values (2, '[3,4]'); delete from short where id = 2;
      create trigger quiet after insert on long begin select raise(ignore); end;
      create trigger wrong after update on short begin insert into long values (1, new.v); end`);
    expectRefused(pair.writer, 'update short set id = 9', '2 != 3');
  });

  test('when it is a default or generated', () => {
    const pair = new EnginePair();
    pair.write(`create table t(a F32_BLOB(1) default '[1,2]', b, c F32_BLOB(1) as (vector(b)));
      create index i on t(libsql_vector_idx(a)); create index j on t(libsql_vector_idx(c));
      insert into t values (null, '[1]')`);
    expectRefused(pair.writer, "insert into t(b) values ('[1]')", '2 != 1');
    expectRefused(pair.writer, "update t set b = '[1,2,3]'", '3 != 1');
  });

  test('only while a partial index holds its row', () => {
    const pair = new EnginePair();
    pair.write(`create table t(model integer, v F32_BLOB(1));
      create index i on t(libsql_vector_idx(v)) where model = '2';
      insert into t values (1, '[1,2]'), (2, '[1]')`);
    expectRefused(pair.writer, 'update t set model = 2', '2 != 1');
  });

  test('when the index is created, also by a statement that did nothing before', () => {
    const pair = withTables();
    const create = 'create index if not exists near_long on long(libsql_vector_idx(v))';
    pair.writer.execute('begin');
    pair.writer.execute(create);
    pair.writer.execute('drop index near_long; insert into long select * from short');
    expectRefused(pair.writer, create, '2 != 3');
    expect(one(pair.writer, 'pragma integrity_check')).toBe('ok');
  });

  test('and a refusal undoes its statement, but not its transaction', () => {
    const { writer } = withTables();
    writer.execute("begin; insert into short values (2, '[1,2]')");
    expectRefused(writer, "insert or ignore into short values (3, '[1,2]'), (4, '[1]')", '1 != 2');
    writer.execute('commit');
    expect(rows(writer, 'select id from short').flat()).toEqual([1, 2]);
  });
});

describe('the checks follow the schema', () => {
  test('through rollbacks', () => {
    const pair = withTables();
    const connection = pair.open({}, 'head');
    const wrong = "insert into long values (null, '[1]')";
    connection.execute('begin');
    expectRefused(connection, wrong, '1 != 3');
    connection.execute('rollback');
    expectRefused(connection, wrong, '1 != 3');
    connection.execute(`savepoint s; drop index near_long; ${wrong}; rollback to s`);
    expectRefused(connection, wrong, '1 != 3');
  });

  test('that another connection changes', () => {
    const pair = withTables();
    const other = pair.open({}, 'head');
    pair.write('alter table short rename column v to w', other);
    expectRefused(pair.writer, "insert into short values (2, '[1]')", '1 != 2');
    pair.write('alter table short rename to renamed; drop table long', other);
    pair.write('alter table renamed rename to short');
    expectRefused(pair.writer, "insert into short values (2, '[1]')", '1 != 2');
    pair.write('drop index near_short; alter table short drop column w', other);
    pair.write('insert into short values (2)');
    expect(rows(pair.writer, 'select name from temp.sqlite_schema')).toEqual([]);
    expect(pair.problem()).toBe('');
    expect(pair.end()).toBe(0);
  });

  test('without leaving anything in the database, the session or its counters', () => {
    const pair = withTables();
    const shared = pair.open({ shared: true }, 'head');
    pair.write("insert into long values (7, '[1,2,3]')", shared);
    expect(shared.count(true)).toBe(1);
    expect(shared.counters).toMatchObject({ lastInsertRowid: 7n, totalChanges: 1n });
    pair.write('alter table long rename to longer; drop table longer', shared);
    pair.write('drop table short');
    expect(pair.writer.hasSessionState).toBe(false);
    expect(rows(pair.open(), 'select name from sqlite_schema')).toEqual([]);
  });
});

describe('what older versions could store', () => {
  test('an invalid index fails its own searches only, and can be dropped', () => {
    const pair = withTables();
    rewrite(
      pair,
      'near_long',
      "CREATE INDEX near_long on long(libsql_vector_idx(v, 'metric=dot'))",
    );
    pair.write("insert into short values (2, '[1,2]'); insert into long values (1, '[1,2,3]')");
    const search = (): unknown =>
      rows(pair.open(), "select * from vector_top_k('near_long', '[1,2,3]', 1)");
    expect(search).toThrow("invalid vector index parameter 'metric=dot'");
    pair.write('drop index near_long');
  });

  test('a vector of the wrong length fails searches with the remedy, and stops nothing else', () => {
    const pair = withTables();
    pair.write("alter table short add column note; insert into short(v) values ('[3,4]')");
    rewrite(pair, 'short', 'CREATE TABLE short(id integer primary key, v F32_BLOB(1), note)');
    const search = (): unknown =>
      rows(pair.open(), "select id from vector_top_k('near_short', '[1]', 9)");
    expect(search).toThrow('length(vector32("v")) <> 4');
    pair.write("update short set note = 'old'; reindex; vacuum");
    expect(one(pair.open(), 'pragma integrity_check')).toBe('ok');
    pair.write("delete from short where id = 1; update short set v = '[5]'");
    expect(search()).toEqual([[2]]);
  });
});
