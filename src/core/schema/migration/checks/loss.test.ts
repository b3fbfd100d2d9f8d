import { describe, expect, it } from 'vitest';
import {
  Backfill,
  Release,
  SchemaCluster,
  type Step,
} from '../../../../../test/support/machine/schema-cluster.ts';

function backfill(create: string, batch: { readonly run: string }, more: object = {}) {
  const fill = new Backfill('0002', { table: 't', key: 'id', rows: 2, ...batch });
  const release = new Release({ name: '0001', kind: 'expand', sql: create }, fill);
  const cluster = new SchemaCluster();
  cluster.register('1', release);
  expect(cluster.migrate(release, '0001').code).toBe('done');
  const count = (of = 't'): unknown => cluster.look(`select count(*) from ${of}`);
  return { cluster, run: () => cluster.batch(release, fill, more), count };
}

describe('backfills that lose rows', () => {
  const ROWS =
    "create table t(id integer primary key, a, b); insert into t values (1, 'x', null), (2, 'y', null), (3, 'z', null);";

  it('a step that deletes is rolled back, unless it is meant', () => {
    const run = 'delete from t where id > :after and id <= :upto';
    const lost = backfill(ROWS, { run });
    expect(lost.run().code).toBe('ROWCOUNT_TRIPWIRE');
    expect(lost.count()).toBe(3);
    const meant = backfill(ROWS, { run }, { mayLoseRows: ['T'] });
    expect(meant.run().code).toBe('done');
    expect(meant.count()).toBe(1);
  });

  it('a step that replaces rows of others, or whose trigger deletes, is rolled back', () => {
    const unique = `${ROWS} create unique index u on t(b);`;
    const replacing = "update or replace t set b = 'same' where id > :after and id <= :upto";
    expect(backfill(unique, { run: replacing }).run().code).toBe('ROWCOUNT_TRIPWIRE');
    const constraint = ROWS.replace('b)', 'b unique on conflict replace)');
    const run = "update t set b = 'same' where id > :after and id <= :upto";
    expect(backfill(constraint, { run }).run().code).toBe('ROWCOUNT_TRIPWIRE');
    const trigger = `${ROWS} create table other(x); insert into other values (1);
      create trigger g after update on t begin delete from other; end;`;
    expect(backfill(trigger, { run }).run().code).toBe('ROWCOUNT_TRIPWIRE');
    expect(backfill(ROWS, { run }).run().code).toBe('done');
  });
});

describe('keys that a backfill cannot reach', () => {
  const run = 'update t set b = 1 where id > :after and id <= :upto';

  it.each([
    ['NULL', "insert into t(id) values (null), (null), (null), ('a')"],
    ['an empty string', "insert into t(id) values (''), ('a')"],
  ])('%s is refused', (what, rows) => {
    const at = backfill(`create table t(id text, b); ${rows}`, { run });
    const refused = at.run();
    expect(refused.code).toBe('BACKFILL_INCOMPLETE');
    expect(refused.answer.message).toContain(what);
  });

  it('numbers and strings in one column are all reached', () => {
    const rows = "insert into t(id) values (-1), (2), (3), ('a'), ('!'), (x'00')";
    const at = backfill(`create table t(id, b); ${rows}`, { run });
    while (at.run().answer.complete !== true);
    expect(at.count('t where b is null')).toBe(0);
  });

  it('also when they come in while it runs', () => {
    const rows = "insert into t(id) values ('a'), ('b'), ('c')";
    const at = backfill(`create table t(id text, b); ${rows}`, { run });
    expect(at.run().code).toBe('done');
    at.cluster.world.run("insert into t(id) values ('')");
    expect(at.run().code).toBe('BACKFILL_INCOMPLETE');
  });
});

describe('virtual tables', () => {
  const SEARCH: Step = {
    name: '0001',
    kind: 'expand',
    sql: "create virtual table ft using fts5(a); insert into ft values ('one'), ('two'); create table r(x)",
  };

  it.each([
    ['delete from ft where rowid = 1', 'ROWCOUNT_TRIPWIRE'],
    ['drop table ft', 'ROWCOUNT_TRIPWIRE'],
    ["insert into ft values ('three')", 'done'],
    ["insert into ft(ft) values ('optimize')", 'done'],
  ])('%s: %s', (sql, code) => {
    const release = new Release(SEARCH, { name: '0002', kind: 'expand', sql });
    const cluster = new SchemaCluster();
    cluster.register('1', release);
    expect(cluster.migrate(release, '0001').code).toBe('done');
    expect(cluster.migrate(release, '0002').code).toBe(code);
  });

  it('a migration in code may tidy one up', () => {
    const release = new Release(SEARCH, { name: '0002', kind: 'expand', sql: 'code' });
    const cluster = new SchemaCluster();
    cluster.register('1', release);
    cluster.migrate(release, '0001');
    const session = { session: 7 };
    cluster.begin(release, '0002', session);
    cluster.world.run("insert into ft(ft) values ('optimize')", [], session);
    expect(cluster.ask({ op: 'end', run: 'run-1' }, session).code).toBe('done');
  });
});

describe('references to a table whose rows are deleted', () => {
  const MAKE = `create table domain (id integer primary key, name text);
    create table node (id integer primary key, at integer ACTION);
    insert into domain values (1, 'a'), (2, 'b'); insert into node values (1, 1), (2, 2);`;
  const AWAY = 'create table c as select * from domain; drop table domain;';
  const AGAIN = 'create table domain (id integer primary key, name text not null);';
  const BACK = 'insert into domain select * from c; drop table c;';

  function remade(action: string, sql: string, mayLoseRows: string[] = []) {
    const reference = `references domain (id) on delete ${action}`;
    const release = new Release(
      { name: '0001', kind: 'expand', sql: MAKE.replace('ACTION', reference) },
      { name: '0002', kind: 'expand', sql },
    );
    const cluster = new SchemaCluster();
    cluster.register('1', release);
    cluster.migrate(release, '0001');
    const { code, answer } = cluster.migrate(release, '0002', { mayLoseRows });
    return { code, message: answer.message, kept: cluster.look('select count(at) from node') };
  }

  it.each(['set null', 'set default', 'cascade', 'restrict'])(
    'stay when it is dropped and made again: on delete %s',
    (action) => {
      expect(remade(action, AWAY + AGAIN + BACK)).toMatchObject({ code: 'done', kept: 2 });
      const named = AGAIN.replace('table domain', 'table if not exists main.Domain');
      expect(remade(action, AWAY + named + BACK)).toMatchObject({ code: 'done', kept: 2 });
    },
  );

  it('are not cleared silently when the rows are deleted and inserted again', () => {
    const emptied = 'create table c as select * from domain; delete from domain;';
    for (const action of ['set null', 'set default']) {
      const refused = remade(action, emptied + BACK);
      expect(refused).toMatchObject({ code: 'ROWCOUNT_TRIPWIRE', kept: 2 });
      expect(refused.message).toMatch(/^ON DELETE .* node\.at refers to domain from 2 to 0/);
    }
    const replaced = "replace into domain values (1, 'A')";
    expect(remade('set null', replaced)).toMatchObject({ code: 'ROWCOUNT_TRIPWIRE', kept: 2 });
    const off = `PRAGMA foreign_keys = OFF; ${emptied}${BACK}`;
    expect(remade('set null', off)).toMatchObject({ code: 'done', kept: 2 });
  });

  it('are cleared if that is intended', () => {
    const one = 'delete from domain where id = 1';
    expect(remade('set null', one, ['domain'])).toMatchObject({ code: 'done', kept: 1 });
    expect(remade('set null', 'update node set at = null')).toMatchObject({
      code: 'done',
      kept: 0,
    });
    const anew = `drop table domain; ${AGAIN}`;
    expect(remade('set null', anew, ['domain'])).toMatchObject({ code: 'done', kept: 0 });
    expect(remade('set null', anew)).toMatchObject({ code: 'ROWCOUNT_TRIPWIRE', kept: 2 });
  });
});

describe('the tables whose foreign keys are checked', () => {
  // Checking `unrelated` would fail, because its key refers to a column that is not unique.
  const TABLES = `create table parent(id integer primary key, name); create table child(p references parent);
    create table unrelated(n references child(p)); create table log(x); create table setting(p references parent);
    insert into parent values (1, 'a'); insert into child values (1);
    create trigger moves after insert on log begin update parent set id = 2; end`;

  it.each([
    [
      'done',
      'create table s(p references parent); drop table setting; alter table s rename to setting',
    ],
    ['FK_VIOLATION', 'update parent set id = 2'],
    ['FK_VIOLATION', 'insert into log values (1)'],
    ['FK_VIOLATION', 'alter table parent rename to p2; update p2 set id = 2'],
    ['FK_VIOLATION', 'create table s(p references parent); insert into s values (9)'],
  ])('%s: %s', (code, sql) => {
    const release = new Release(
      { name: '0001', kind: 'expand', sql: TABLES },
      { name: '0002', kind: 'breaking', sql: `pragma foreign_keys = off; ${sql}` },
    );
    const cluster = new SchemaCluster();
    cluster.register('1', release);
    expect(cluster.migrate(release, '0001').code).toBe('done');
    expect(cluster.migrate(release, '0002').code).toBe(code);
  });
});
