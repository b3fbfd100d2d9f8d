import { describe, expect, it } from 'vitest';
import { ForkClient, forksOf } from '../../../../test/support/machine/fork-client.ts';
import {
  Follower,
  ReaderWorld,
  World,
  type WorldOptions,
} from '../../../../test/support/machine/world.ts';
import { logIndex, must } from '../../../common/base/index.ts';

const IDLE_MS = 100;
const TOTAL_MS = 1_000;

interface Scene {
  readonly world: World;
  readonly first: ForkClient;
  readonly second: ForkClient;
}

/** Two clients with threads of their own, and a table. */
function scene(options: WorldOptions = {}): Scene {
  const world = new World(options);
  world.lead();
  world.run('create table t (v)');
  world.settle();
  const client = (session: number): ForkClient => new ForkClient(world, session, forksOf(world));
  return { world, first: client(1), second: client(2) };
}

/** The published values when everything has settled. */
function values(world: World): unknown[] {
  world.settle();
  const reader = new ReaderWorld(world.machine.directory, world.clock);
  const rows = reader.rows('select v from t order by rowid').flat();
  reader.send({ kind: 'close' });
  return rows;
}

function write(client: ForkClient, value: number): void {
  expect(client.run(`insert into t values (${value})`)).toMatchObject({ affected: 1 });
}

describe('a lent write lock', () => {
  it('is kept for the next transaction of its client, which begins without a request', () => {
    const { world, first } = scene();
    for (const value of [1, 2, 3]) {
      const sent = world.port.sent.length;
      expect(first.begin()).toBe(true);
      if (value > 1) expect(world.port.sent).toHaveLength(sent);
      write(first, value);
      expect(first.commit(true)).toMatchObject({ affected: 0 });
    }
    expect(values(world)).toEqual([1, 2, 3]);
  });

  it('that is kept goes to whoever wants it, and its client gets it again afterwards', () => {
    const { world, first, second } = scene();
    first.begin();
    write(first, 1);
    first.commit(true);
    expect(second.begin()).toBe(true);
    write(second, 2);
    expect(first.begin()).toBe(false);
    second.commit(true);
    expect(first.granted()).toBe(true);
    write(first, 3);
    first.commit();
    world.run('insert into t values (4)');
    expect(values(world)).toEqual([1, 2, 3, 4]);
  });

  it('has a number that no loan of an earlier database with the same name had', () => {
    const { world, first, second } = scene();
    const numbers: unknown[] = [];
    for (const client of [first, second]) {
      client.begin();
      numbers.push(must(must(client.fork).leave()).changes.loanNumber);
      client.commit();
      for (const sql of ['begin immediate', 'pragma delete_database', 'commit'])
        world.run(sql, [], { session: 3 });
      world.settle();
      world.run('create table t (v)');
      world.settle();
    }
    expect(new Set(numbers).size).toBe(2);
  });

  it('is not kept when somebody waits already', () => {
    const { world, first, second } = scene();
    first.begin();
    write(first, 1);
    expect(second.begin()).toBe(false);
    first.commit(true);
    expect(first.lent).toBeUndefined();
    expect(second.granted()).toBe(true);
    write(second, 2);
    second.commit();
    expect(values(world)).toEqual([1, 2]);
  });

  it('has no time limit while nobody waits', () => {
    const { world, first } = scene();
    first.begin();
    write(first, 1);
    world.clock.advance(100 * TOTAL_MS);
    first.commit();
    expect(values(world)).toEqual([1]);
  });

  it('is taken back from a client that stands still while somebody waits', () => {
    const { world, first, second } = scene();
    first.begin();
    write(first, 1);
    const { changes } = must(must(first.fork).leave());
    expect(second.begin()).toBe(false);
    world.clock.advance(IDLE_MS * 2 + 1);
    world.collect();
    expect(world.aborted).toEqual([1]);
    expect(second.granted()).toBe(true);
    write(second, 2);
    // The first one wakes up and commits: before, while and after the second one does.
    expect(must(first.fork).leave()).toBeUndefined();
    expect(first.install(changes)).toBeUndefined();
    expect(second.commit(true)).toMatchObject({ affected: 0 });
    expect(first.install(changes)).toBeUndefined();
    second.begin();
    expect(first.install(changes)).toBeUndefined();
    write(second, 3);
    second.commit();
    expect(first.install(changes)).toBeUndefined();
    first.leave();
    expect(first.onSqlThread('commit')).toBe('TX_ABORTED');
    expect(values(world)).toEqual([2, 3]);
  });

  it.each([
    'insert into t values (3)',
    'select count(*), sum(length(v)) from t',
    'selec 1',
    'pragma user_version',
    'commit',
  ])('that was taken back leaves no pages that could be read: %s', (sql) => {
    const { world, first, second } = scene();
    world.run(`insert into t with recursive n (i) as (select 1 union all select i + 1 from n where i < 100)
      select zeroblob(900) from n`);
    world.commit();
    first.begin();
    if (sql !== 'commit') write(first, 1);
    second.begin();
    world.clock.advance(IDLE_MS * 2 + 1);
    world.collect();
    expect(second.granted()).toBe(true);
    // All pages change, and the memory of the old ones is reused.
    for (let i = 0; i < 3; i++) {
      second.run(`update t set v = zeroblob(${800 + i})`);
      second.commit();
      world.settle();
      second.begin();
    }
    expect(sql === 'commit' ? first.commit() : first.run(sql)).toBe('TX_ABORTED');
    second.rollBack();
    // Its thread starts afresh.
    first.onSqlThread('rollback');
    first.begin();
    expect(first.run('select count(*), sum(length(v)) from t')).toMatchObject({
      rows: [[100, 80_200]],
    });
    write(first, 5);
    first.commit();
    world.settle();
    expect(world.run('delete from t where v = 5').rowsAffected).toBe(1);
  });

  it('stays with a client that works, until its transaction is too long', () => {
    const { world, first, second } = scene();
    first.begin();
    expect(second.begin()).toBe(false);
    for (let i = 0; i * 50 < TOTAL_MS - 100; i++) {
      world.clock.advance(50);
      write(first, i);
    }
    world.collect();
    expect(world.aborted).toEqual([]);
    world.clock.advance(200);
    world.collect();
    expect(world.aborted).toEqual([1]);
    expect(second.granted()).toBe(true);
    expect(first.commit()).toBe('TX_ABORTED');
    second.rollBack();
    expect(values(world)).toEqual([]);
  });

  it.each(['begun', 'written', 'kept', 'waiting'])(
    'is free when its client has gone: %s',
    (moment) => {
      const { world, first, second } = scene();
      if (moment === 'waiting') second.begin();
      first.begin();
      if (moment === 'written' || moment === 'kept') write(first, 1);
      if (moment === 'kept') first.commit(true);
      world.send({ kind: 'close-session', session: 1 });
      if (moment === 'waiting') second.rollBack();
      expect(second.begin()).toBe(true);
      write(second, 2);
      second.commit();
      expect(values(world)).toEqual(moment === 'kept' ? [1, 2] : [2]);
    },
  );

  it.each(['begun', 'written', 'kept', 'moved', 'not published'])(
    'ends with the leadership that has lent it: %s',
    (moment) => {
      const { world, first, second } = scene();
      first.begin();
      if (moment !== 'begun') write(first, 1);
      if (moment === 'kept') first.commit(true);
      if (moment === 'moved') first.move('insert into t values (2)');
      if (moment === 'not published') first.commit();
      const changes = moment === 'written' ? first.fork?.leave()?.changes : undefined;
      world.unlead();
      world.lead();
      if (changes !== undefined) expect(first.install(changes)).toBeUndefined();
      first.leave();
      expect(second.begin()).toBe(true);
      expect(second.run('select count(*) from t')).toMatchObject({ rows: [[0]] });
      write(second, 3);
      second.commit();
      expect(values(world)).toEqual([3]);
      if (moment === 'begun' || moment === 'written')
        expect(first.onSqlThread('commit')).toBe('TX_ABORTED');
    },
  );

  it('that is kept does not hold up a planned handover', () => {
    const { world, first } = scene();
    first.begin();
    write(first, 1);
    first.commit(true);
    world.commit();
    world.send({ kind: 'drain', id: 1, graceMs: 100 });
    expect(world.others).toContainEqual({ kind: 'drained', id: 1 });
    expect(first.begin()).toBe(false);
    world.send({ kind: 'resume', id: 1 });
    expect(first.granted()).toBe(true);
    first.rollBack();
  });

  it.each([true, false])('is waited for in a planned handover; it ends in time: %s', (inTime) => {
    const { world, first } = scene();
    first.begin();
    write(first, 1);
    world.send({ kind: 'drain', id: 1, graceMs: 100 });
    expect(world.others).not.toContainEqual({ kind: 'drained', id: 1 });
    if (!inTime) world.clock.advance(101);
    world.collect();
    expect(first.commit(true)).toEqual(inTime ? { rows: [], affected: 0 } : 'TX_ABORTED');
    expect(first.lent).toBeUndefined();
    expect(world.others).toContainEqual({ kind: 'drained', id: 1 });
    expect(values(world)).toEqual(inTime ? [1] : []);
  });

  it('lets databases be copied, and statements that run beside see each commit', () => {
    const { world, first } = scene();
    first.begin();
    write(first, 1);
    world.send({ kind: 'cut', id: 1 });
    expect(world.others).toContainEqual(expect.objectContaining({ kind: 'cut', id: 1 }));
    world.send({ kind: 'release-cut', id: 1 });
    first.commit(true);
    expect(world.run('update t set v = v + 1').rowsAffected).toBe(1);
    expect(values(world)).toEqual([2]);
  });
});

describe('a transaction with a borrowed write lock', () => {
  it('commits on the SQL thread when it is larger than an entry', () => {
    const { world, first } = scene({ limits: { entryPages: 4 } });
    first.begin();
    first.run(
      'with recursive n (i) as (select 1 union all select i + 1 from n where i < 30) insert into t select zeroblob(3000) from n',
    );
    expect(must(first.fork).leave()?.isSmall).toBe(false);
    expect(first.commit()).toMatchObject({ affected: 0 });
    world.settle();
    expect(world.log.length).toBeGreaterThan(8);
    const follower = new Follower();
    follower.take(world);
    for (const { machine, clock } of [world, follower.world]) {
      const reader = new ReaderWorld(machine.directory, clock);
      expect(reader.rows('select count(*), sum(length(v)) from t')).toEqual([[30, 90_000]]);
    }
  });

  it('goes on with its counters, here and on the SQL thread', () => {
    const { first } = scene();
    const counters = 'select last_insert_rowid(), changes(), total_changes()';
    first.begin();
    first.run('insert into t values (1), (2), (3)');
    expect(first.run(counters)).toMatchObject({ rows: [[3, 3, 3]] });
    expect(first.move(counters)).toMatchObject({ rows: [[3, 3, 3]] });
    first.run('insert into t values (4)');
    first.onSqlThread('commit');
    first.begin();
    expect(first.run(counters)).toMatchObject({ rows: [[4, 1, 4]] });
    first.rollBack();
  });

  it('commits the changes from before its move to the SQL thread, even without a further write', () => {
    const { world, first } = scene();
    first.begin();
    write(first, 1);
    first.move('select 1');
    expect(first.onSqlThread('commit')).toMatchObject({ affected: 0 });
    expect(values(world)).toEqual([1]);
  });

  it('does not begin beside a change that is not in an entry yet', () => {
    const { world, first } = scene();
    world.together([['insert into t values (1)'], ['insert into t values (2)']]);
    first.begin();
    write(first, 3);
    first.commit(true);
    first.begin();
    write(first, 4);
    first.commit();
    expect(values(world)).toEqual([1, 2, 3, 4]);
    const follower = new Follower();
    follower.take(world);
    expect(values(follower.world)).toEqual([1, 2, 3, 4]);
  });

  it('judges a statement anew when the schema has changed', () => {
    const { world, first } = scene();
    const insert = 'insert into t values (1)';
    const begun = (): void => {
      first.begin();
      write(first, 0);
    };
    begun();
    first.run(insert);
    expect(first.fork).toBeDefined();
    first.commit(true);
    // With this trigger the same text ends the transaction.
    world.run(
      "create trigger no after insert on t when new.v = 1 begin select raise(rollback, 'no'); end",
    );
    begun();
    expect(first.run(insert)).toBe('SQLITE_CONSTRAINT');
    expect(first.fork).toBeUndefined();
    first.onSqlThread('rollback');
    world.run('drop trigger no');
    begun();
    first.run(insert);
    expect(first.fork).toBeDefined();
    first.commit();
    expect(values(world)).toEqual([0, 1, 0, 1]);
  });

  it('reads nothing again of a transaction before it that was rolled back', () => {
    const { world, first } = scene();
    world.run('insert into t values (1)');
    world.run('create table u (v)');
    const count = 'select count(*), sum(v) from t';
    first.begin();
    write(first, 100);
    // Statements that may take long run after a COMMIT that only the fork knows.
    first.run('delete from u where v > 0');
    expect(first.run(count)).toMatchObject({ rows: [[2, 101]] });
    expect(first.fork).toBeDefined();
    const close = (): void => {
      first.leave();
      world.send({ kind: 'close-session', session: 1 });
    };
    close();
    for (const value of [2, 3, 4]) {
      world.run(`insert into t values (${value})`);
      first.begin();
      const sum = (value * (value + 1)) / 2;
      expect(first.run(count)).toMatchObject({ rows: [[value, sum]] });
      close();
    }
  });

  it('is installed and published while a statement of another database runs', () => {
    const { world, first } = scene();
    first.begin();
    write(first, 1);
    const { changes } = must(must(first.fork).leave());
    const { epoch, sequence } = changes;
    const database = 'main.db';
    expect(must(world.machine.directory.find(database)).writeLock.claim(changes.loanNumber)).toBe(
      true,
    );
    const of = { database, epoch, sequence };
    world.port.onDrain = () => {
      world.port.onDrain = undefined;
      const request = { session: 1, request: 9_999, end: 'commit', format: 'extension' } as const;
      world.port.put({ kind: 'install', isProposed: true, database, changes, ...request });
      const index = logIndex(++world.index);
      world.port.put({ kind: 'publish', ...of, index, isLast: true });
    };
    world.run(
      'create table u as with recursive n (i) as (select 1 union all select i + 1 from n where i < 9000) select i from n',
      [],
      { database: 'other.db' },
    );
    expect(world.port.onDrain).toBeUndefined();
    expect(world.isDone(9_999)).toBe(true);
    expect(values(world)).toEqual([1]);
  });
});
