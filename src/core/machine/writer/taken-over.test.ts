import { describe, expect, it } from 'vitest';
import { World } from '../../../../test/support/machine/world.ts';
import { must } from '../../../common/base/index.ts';
import type { Submit } from '../messages.ts';

const A: Partial<Submit> = { session: 1 };
const B: Partial<Submit> = { session: 2 };
const INSERT = 'insert into t values(1)';

function ready(): World {
  const world = new World();
  world.lead();
  world.run('create table t(v)');
  world.settle();
  return world;
}

/** Number of the commit that a transaction would read if it began now. */
function newest(world: World): number {
  return must(world.machine.directory.find('main.db')).published.change;
}

describe('a transaction that has begun on another thread', () => {
  it('includes its first write, also when several writes arrive together', () => {
    const world = ready();
    const begun = newest(world);
    const [first, second] = world.together([
      [INSERT, { ...A, begun }],
      [INSERT, { ...B, begun: 0 }],
    ]);
    expect(world.last(first)?.state.transaction).toBe('write');
    world.run('rollback', [], A);
    expect(world.last(second)?.state.transaction).toBe('write');
    world.run('rollback', [], B);
    world.settle();
    expect(world.run('delete from t').rowsAffected).toBe(0);
  });

  it('goes on with the version that it has read, also when the schema has changed since', () => {
    const world = ready();
    const begun = newest(world);
    world.run('begin', [], B);
    world.run('select count(*) from t', [], B);
    world.run('create table other(v)');
    world.settle();
    const count = 'select count(*) from sqlite_schema';
    expect(world.rows(count, [], { ...A, begun })).toEqual([[1]]);
    expect(world.code(world.statement(INSERT, [], A))).toBe('SQLITE_BUSY');
    world.run('rollback', [], A);
    expect(world.rows(count, [], { ...A, begun: 0 })).toEqual([[2]]);
  });

  it('stays open when its first statement fails while waiting', () => {
    const world = ready();
    world.send({ kind: 'gate', open: false });
    const insert = world.statement(INSERT, [], { ...A, begun: 0 });
    expect(world.isDone(insert)).toBe(false);
    world.send({ kind: 'interrupt', request: insert });
    expect(world.code(insert)).toBe('SQLITE_INTERRUPT');
    expect(world.last(insert)?.state.transaction).toBe('read');
    world.send({ kind: 'gate', open: true });
    world.together([
      [INSERT, A],
      [INSERT, B],
    ]);
    world.run('rollback', [], A);
    world.settle();
    expect(world.run('delete from t').rowsAffected).toBe(1);
  });

  it('ends with its ROLLBACK, also when what it has read is gone', () => {
    const world = ready();
    const gone = newest(world) + 1_000;
    expect(world.code(world.statement('rollback', [], { ...A, begun: gone }))).toBe('done');
    world.run('begin', [], A);
    world.run('commit', [], A);
  });

  it('can end while leadership is handed over', () => {
    const world = ready();
    world.run('begin', [], B);
    world.send({ kind: 'drain', id: 1, graceMs: 1_000 });
    world.run(INSERT, [], { ...A, begun: 0 });
    world.run('commit', [], A);
    world.run('rollback', [], B);
    expect(world.others).toContainEqual({ kind: 'drained', id: 1 });
    expect(world.seals).toHaveLength(1);
  });

  it('ends with the leadership that ended before its statement was taken up', () => {
    const world = ready();
    world.unlead();
    expect(world.code(world.statement(INSERT, [], { ...A, begun: 0 }))).toBe('NOT_LEADER');
    world.lead();
    expect(world.code(world.statement(INSERT, [], A))).toBe('TX_ABORTED');
    expect(world.aborted).toEqual([1]);
  });

  it('does not continue in a new database of the same name', () => {
    const world = ready();
    const begun = newest(world);
    world.run('begin immediate', [], B);
    world.run('pragma delete_database', [], B);
    world.run('commit', [], B);
    world.settle();
    world.run('create table t(v)');
    for (let i = 0; i < begun; i++) {
      world.settle();
      expect(world.code(world.statement(INSERT, [], { session: 10 + i, begun }))).toBe(
        'TX_ABORTED',
      );
      world.run(INSERT);
    }
  });
});
