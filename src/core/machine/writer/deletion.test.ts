import { describe, expect, it } from 'vitest';
import {
  content,
  Follower,
  members,
  onSqlThread,
  ReaderWorld,
  World,
} from '../../../../test/support/machine/world.ts';
import { logIndex, must } from '../../../common/base/index.ts';
import type { Submit } from '../messages.ts';

const A: Partial<Submit> = { session: 1 };
const B: Partial<Submit> = { session: 2 };
const EMPTY = new Uint8Array([1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);

function ready(): World {
  const world = new World();
  world.lead();
  world.run('create table t(id integer primary key, x)');
  world.run('insert into t(x) values(zeroblob(50000))');
  world.settle();
  world.settle();
  return world;
}

function deleteDatabase(world: World): number {
  world.run('begin immediate', [], A);
  world.run('pragma delete_database', [], A);
  return world.statement('commit', [], A);
}

describe('PRAGMA delete_database', () => {
  it('removes the database on all nodes (S11)', () => {
    const world = ready();
    const reader = new ReaderWorld(world.machine.directory, world.clock);
    expect(reader.rows('select count(*) from t')).toEqual([[1]]);
    const commit = deleteDatabase(world);
    expect(world.code(commit)).toBe('done');
    expect(world.last(commit)?.observed).toMatchObject({
      kind: 'speculative',
      sequence: 3,
      wrote: true,
    });
    expect(content(world)).not.toEqual(EMPTY);
    // No write begins before the outcome of the deletion is known.
    const waiting = world.statement('create table other(x)');
    expect(world.isDone(waiting)).toBe(false);
    world.commit(1);
    expect(world.code(waiting)).toBe('done');
    expect(world.last(waiting)?.observed).toMatchObject({ sequence: 4 });
    expect(content(world)).toEqual(EMPTY);
    expect(reader.code(reader.statement('select * from t'))).toBe('SQLITE_ERROR');
    world.settle();
    expect(reader.rows('select * from other')).toEqual([]);
    const follower = new Follower();
    follower.take(world);
    expect(content(follower.world)).toEqual(content(world));
  });

  it('lets a script that waits for the write lock run on the new, empty database', () => {
    const world = ready();
    world.run('begin immediate', [], A);
    world.run('pragma delete_database', [], A);
    const sql = 'begin immediate; create table other(x); commit';
    const waiting = world.submit({
      action: 'script',
      sql,
      parameters: { kind: 'positional', values: [] },
      rows: 'drop',
    });
    world.run('commit', [], A);
    world.settle();
    expect(world.code(waiting)).toBe('done');
    world.settle();
    expect(world.rows(onSqlThread('select name from sqlite_schema'))).toEqual([['other']]);
  });

  it('ends the transaction of a script that has begun', () => {
    const world = ready();
    world.run('begin immediate', [], A);
    world.run('pragma delete_database', [], A);
    const sql = 'begin; insert into t(x) values(1); commit';
    const waiting = world.submit({
      action: 'script',
      sql,
      parameters: { kind: 'positional', values: [] },
      rows: 'drop',
    });
    world.run('commit', [], A);
    world.settle();
    expect(world.code(waiting)).toBe('TX_ABORTED');
  });

  it('is reverted when the epoch ends', () => {
    const world = ready();
    const before = content(world);
    deleteDatabase(world);
    world.unlead();
    expect(content(world)).toEqual(before);
    world.lead();
    expect(world.code(world.statement('insert into t(x) values(1)'))).toBe('done');
  });

  it('ends the transactions of others on that database', () => {
    const world = ready();
    world.run('begin', [], B);
    world.run('select count(*) from t', [], B);
    deleteDatabase(world);
    world.commit();
    expect(world.aborted).toEqual([2]);
    expect(world.code(world.statement('select 1', [], B))).toBe('TX_ABORTED');
  });

  it('waits for the statement that runs when it is committed', () => {
    const world = ready();
    world.run('begin', [], B);
    world.run('select count(*) from t', [], B);
    deleteDatabase(world);
    const seal = must(world.seals.shift());
    let drains = 0;
    let abortedInside: boolean | undefined;
    world.port.onDrain = () => {
      drains++;
      if (drains === 3) {
        const { epoch, database, sequence } = seal;
        world.index++;
        const index = logIndex(world.index);
        world.port.put({ kind: 'publish', epoch, database, sequence, index, isLast: true });
      } else if (drains === 6) {
        // SQLite is in the middle of a step: nothing of it may be closed or reset now.
        abortedInside = world.port.sent.some(({ kind }) => kind === 'session-aborted');
      }
    };
    const sum =
      'with recursive c(n) as (select 1 union all select n + 1 from c where n < 20000) select sum(n) from c, t';
    expect(world.code(world.statement(sum, [], B))).toBe('done');
    expect(abortedInside).toBe(false);
    expect(world.code(world.statement('select 1', [], B))).toBe('TX_ABORTED');
    expect(world.aborted).toEqual([2]);
    expect(content(world)).toEqual(EMPTY);
  });

  it('is refused outside a write transaction, and where a member would misunderstand it (S11)', () => {
    const world = ready();
    expect(world.code(world.statement('pragma delete_database', [], A))).toBe('SQLITE_ERROR');
    world.run('begin', [], A);
    expect(world.code(world.statement('pragma main.delete_database', [], A))).toBe('SQLITE_ERROR');
    world.run('rollback', [], A);
    const [member] = members('2');
    world.send({ kind: 'members', members: [{ ...member, make: 'unknown' }] });
    world.run('begin immediate', [], A);
    expect(world.code(world.statement('pragma delete_database', [], A))).toBe('SQLITE_ERROR');
    world.run('commit', [], A);
    expect(world.seals).toEqual([]);
  });

  it('is forgotten by ROLLBACK, and ignored beside other changes', () => {
    const world = ready();
    world.run('begin immediate', [], A);
    world.run('pragma delete_database', [], A);
    world.run('rollback', [], A);
    world.run('begin immediate', [], A);
    world.run('commit', [], A);
    expect(world.seals).toEqual([]);
    world.run('begin immediate', [], A);
    world.run('insert into t(x) values(1)', [], A);
    world.run('pragma delete_database', [], A);
    world.run('commit', [], A);
    world.settle();
    expect(world.rows(onSqlThread('select count(*) from t'))).toEqual([[2]]);
  });

  it('is understood from a C leader while a reader is in the middle', () => {
    const world = ready();
    const leader = new Follower();
    leader.take(world);
    leader.world.lead();
    const reader = new ReaderWorld(leader.world.machine.directory, leader.world.clock);
    expect(reader.rows('select count(*) from t')).toEqual([[1]]);
    deleteDatabase(world);
    const [seal] = world.seals;
    leader.world.unlead();
    leader.world.index++;
    leader.world.send({
      kind: 'apply',
      index: logIndex(leader.world.index),
      command: seal.command,
    });
    expect(content(leader.world)).toEqual(EMPTY);
    expect(reader.code(reader.statement('select * from t'))).toBe('SQLITE_ERROR');
  });
});

describe('a database that does not exist', () => {
  /** Lets the machine search for empty databases, and returns the names that it still has. */
  function namesAfterSearch(world: World): string[] {
    for (let i = 0; i < 2; i++) {
      world.clock.advance(10_000);
      world.send({ kind: 'statistics', id: 1 });
    }
    return [...world.machine.databases.keys()];
  }

  it('is in no statistics, and leaves the memory, whether it was deleted or its name was mistyped', () => {
    const world = ready();
    deleteDatabase(world);
    world.settle();
    world.statement('insert into t values (1)', [], { database: 'mistyped' });
    expect(world.machine.statistics().databases).toEqual([]);
    expect(namesAfterSearch(world)).toEqual([]);
    expect(world.machine.directory.find('mistyped')).toBeUndefined();
  });

  it('stays while a transaction uses it, and while its first write is not committed', () => {
    const world = new World();
    world.lead();
    world.run('begin', [], A);
    world.run('select * from sqlite_schema', [], A);
    expect(namesAfterSearch(world)).toHaveLength(1);
    world.run('create table t(x)', [], A);
    world.run('commit', [], A);
    expect(namesAfterSearch(world)).toHaveLength(1);
    world.settle();
    expect(namesAfterSearch(world)).toHaveLength(1);
    expect(world.machine.createdEmpty.size).toBe(0);
  });

  it('does not fail a read-only transaction by leaving between its BEGIN and its first query', () => {
    const world = ready();
    deleteDatabase(world);
    world.settle();
    const reader = new ReaderWorld(world.machine.directory, world.clock);
    reader.rows('begin', A);
    expect(namesAfterSearch(world)).toEqual([]);
    expect(reader.rows('select count(*) from sqlite_schema', A)).toEqual([[0]]);
  });

  it('stays while a reader has it pinned', () => {
    const world = ready();
    deleteDatabase(world);
    world.settle();
    const [{ store }] = world.machine.databases.values();
    const pin = store.pinPublished();
    expect(namesAfterSearch(world)).toHaveLength(1);
    store.release(pin);
    expect(namesAfterSearch(world)).toEqual([]);
  });
});
