import { describe, expect, it } from 'vitest';
import { packed } from '../../../../test/support/batches.ts';
import { onSqlThread, World } from '../../../../test/support/machine/world.ts';
import type { Submit, Work } from '../messages.ts';

const A: Partial<Submit> = { session: 1 };
const B: Partial<Submit> = { session: 2 };

const FAMILY = `create table parent(id integer primary key);
  create table child(id integer primary key, parent references parent on delete cascade);
  insert into parent values(1),(2); insert into child values(10,1),(11,1),(12,2);`;

function script(sql: string): Work {
  return { action: 'script', sql, parameters: { kind: 'positional', values: [] }, rows: 'drop' };
}

function ready(): World {
  const world = new World();
  world.lead();
  expect(world.end(world.submit(script(FAMILY)))?.kind).toBe('done');
  return world;
}

/** Number of rows in the table with the foreign key. */
const children = (world: World) => world.rows(onSqlThread('select count(*) from child'))[0]?.[0];

/** The setting of foreign_keys in a new transaction of another session. */
function foreignKeys(world: World): unknown {
  world.run('begin', [], B);
  const [row] = world.rows('pragma foreign_keys', [], B);
  world.run('rollback', [], B);
  return row?.[0];
}

describe('a statement that stands alone', () => {
  it.each([
    'pragma foreign_keys = off',
    'PRAGMA main.Foreign_Keys(0)',
    'pragma recursive_triggers = on',
    'pragma ignore_check_constraints = 1',
    'pragma case_sensitive_like = 1',
    'pragma defer_foreign_keys = on',
    'pragma query_only = 1',
    'pragma max_page_count = 100',
    'pragma temp.user_version = 4',
    'create temp table x(a)',
    'create table "temp".x(a)',
    'create temp view x as select 1',
    'create trigger temp.x after insert on child begin select 1; end',
    "attach '' as x",
    'select last_insert_rowid()',
    'with x as (select changes()) select * from x',
    'select 1 where total_changes() = 0',
    'insert into child values(last_insert_rowid(), null)',
    'insert into child values(changes(), null) returning changes()',
  ])('is refused where its effect would be lost: %s', (sql) => {
    const world = ready();
    world.commit();
    expect(world.end(world.statement(sql))).toMatchObject({
      kind: 'failed',
      failure: { code: 'SESSION_STATE', message: expect.stringContaining('db.connection()') },
    });
    expect(world.seals).toEqual([]);
    expect(foreignKeys(world)).toBe(1);
  });

  it.each([
    'pragma foreign_keys = on',
    'pragma recursive_triggers = off',
    'pragma case_sensitive_like = off',
    'pragma cache_size = -20000',
    'pragma mmap_size = 1000000',
    'pragma secure_delete = 1',
    'pragma auto_vacuum = incremental',
    'pragma no_such_pragma = 3',
    'pragma user_version = 5',
    'explain pragma foreign_keys = off',
    'insert into child values(20, null) returning last_insert_rowid()',
    onSqlThread("select 'changes()' where 1"),
  ])('runs where nothing is lost: %s', (sql) => {
    const world = ready();
    expect(world.end(world.statement(sql))?.kind).toBe('done');
  });

  it('may fire a trigger that asks for the counters', () => {
    const world = ready();
    world.run('create table log(id)');
    world.run(
      'create trigger t after insert on parent begin insert into log values(last_insert_rowid()); end',
    );
    world.run('insert into parent values(7)');
    expect(world.rows(onSqlThread('select id from log'))).toEqual([[7]]);
  });
});

describe('a script', () => {
  it.each([
    ['with a transaction', 'begin; drop table parent; commit;'],
    ['without', 'drop table parent;'],
  ])('has one connection, whose settings end with it: %s', (_, drop) => {
    const world = ready();
    world.run('pragma foreign_keys = on');
    const text = `pragma foreign_keys = off; ${drop} create table parent(id integer primary key)`;
    expect(world.end(world.submit(script(text)))?.kind).toBe('done');
    expect(children(world)).toBe(3);
    expect(foreignKeys(world)).toBe(1);
  });

  it('has temporary tables and counters', () => {
    const world = ready();
    const text = `create temp table seen(id); insert into parent values(5); insert into seen values(last_insert_rowid());
      insert into child select 50, id from seen; insert into child values(51, changes())`;
    expect(world.end(world.submit(script(text)))?.kind).toBe('done');
    expect(world.rows(onSqlThread('select id, parent from child where id >= 50'))).toEqual([
      [50, 5],
      [51, 1],
    ]);
    expect(world.code(world.statement('select * from seen', [], A))).toBe('SQLITE_ERROR');
  });
});

describe('a session', () => {
  it('keeps its settings when its transaction is ended by the server', () => {
    const world = ready();
    world.commit();
    world.run('begin immediate', [], A);
    world.run('pragma recursive_triggers = on', [], A);
    world.clock.advance(10_000);
    world.run('select 1', [], A);
    world.statement('create table waiting(v)');
    world.clock.advance(5_001);
    world.collect();
    expect(world.code(world.statement('select 1', [], A))).toBe('TX_ABORTED');
    world.run('rollback', [], A);
    expect(world.rows('pragma recursive_triggers', [], A)).toEqual([[1]]);
  });

  it('leaves nothing to others when its statement fails after it was compiled', () => {
    const world = ready();
    const failing = world.statement('pragma foreign_keys = off', [1], A);
    expect(world.end(failing)?.kind).toBe('failed');
    expect(foreignKeys(world)).toBe(1);
    expect(world.rows('pragma foreign_keys', [], A)).toEqual([[0]]);
  });

  it('runs a batch that only reads where its settings and temporary tables are', () => {
    const world = ready();
    const batch = (...texts: readonly string[]) => {
      const parameters = { kind: 'positional', values: [] } as const;
      const statements = packed(texts.map((sql) => ({ sql, parameters })));
      return world.code(world.submit({ action: 'batch', statements, mode: 'read' }, A));
    };
    world.run('create temp table mine(x)', [], A);
    world.run('pragma query_only = 1', [], A);
    expect(batch('select * from mine', 'select * from parent')).toBe('done');
    world.run('pragma query_only = 0', [], A);
    expect(batch('select * from mine', 'delete from parent')).toBe('SQLITE_READONLY');
    expect(children(world)).toBe(3);
  });

  it('is told when its settings are lost, and does not go on without', () => {
    const world = ready();
    world.commit();
    world.run('pragma foreign_keys = off', [], A);
    world.run('create temp table mine(x)', [], B);
    world.unlead();
    world.lead();
    for (const session of [A, B]) {
      const end = world.end(world.statement('delete from parent', [], session));
      expect(end).toMatchObject({
        failure: { code: 'TX_ABORTED', message: expect.stringContaining('so its settings') },
      });
    }
    expect(children(world)).toBe(3);
  });
});

it("a session's connection does not keep its last script (E12)", () => {
  const world = new World();
  world.lead();
  const sql = `pragma cache_size = 9; select 1 /* ${'x'.repeat(2_000_000)} */; pragma cache_size = 8`;
  const parameters = { kind: 'positional', values: [] } as const;
  const request = world.submit({ action: 'script', sql, parameters, rows: 'send' }, { session: 1 });
  expect(world.code(request)).toBe('done');
  expect(world.machine.engine.usedBytes).toBeLessThan(1_000_000);
});
