import { expect, test } from 'vitest';
import { ProcessClock } from '../../../proof/sim/twins/scheduler.ts';
import type { World } from '../../../proof/sim/world/world.ts';
import { Copy, story, until } from '../../../test/support/migrations/copies.ts';
import { seedsOr } from '../../../test/support/seeds.ts';
import { randomBelow } from '../../common/base/index.ts';
import { defineMigrations, operate, sqlMigration } from '../../migrations/index.ts';
import { createClient } from '../client.ts';
import type { Database, Lock } from '../types/index.ts';
import { heldLocks } from './lease.ts';

/** An instance whose process can stand still. */
function program(world: World, host: string): { database: Database; clock: ProcessClock } {
  const clock = new ProcessClock(world.scheduler);
  const { fleet, network } = world;
  const random = world.stream(host);
  const client = createClient({
    network: network.at(host),
    clock,
    random,
    servers: fleet.addresses,
  });
  return { database: client.database('app'), clock };
}

async function withTable(database: Database): Promise<void> {
  await database.execute('create table if not exists done (who text, token integer)');
}

test('a lock has one holder at a time, each with a higher token, and leaves nothing behind for the next', () =>
  story(61, async (world) => {
    const copies = ['a', 'b', 'c'].map((host) => program(world, host).database);
    await withTable(copies[0]);
    const tokens: number[] = [];
    let inside = 0;
    const work = async (lock: Lock): Promise<void> => {
      expect(++inside).toBe(1);
      await world.sleep(300);
      await lock.execute('insert into done values (?, ?)', [lock.name, lock.token]);
      tokens.push(lock.token);
      inside--;
    };
    const rounds = copies.flatMap((database) => [database, database]);
    await Promise.all(rounds.map((database) => database.lock('l', {}, work)));
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    expect(await copies[0].query('select token from done')).toHaveLength(6);
  }));

test('a process that stood still has lost its lock: its writes are refused, and its signal is aborted (LOCK)', () =>
  story(62, async (world) => {
    const [frozen, other] = [program(world, 'a'), program(world, 'b')];
    await withTable(other.database);
    let held: Lock | undefined;
    const first = frozen.database.lock('l', {}, async (lock) => {
      held = lock;
      await world.sleep(25_000);
      const write = lock.execute('insert into done values (?, 0)', ['late']);
      await expect(write).rejects.toMatchObject({ code: 'LOCK_LOST', outcome: 'rolled-back' });
      const batch = lock.transaction((tx) => tx.execute("insert into done values ('late', 1)"));
      await expect(batch).rejects.toMatchObject({ code: 'LOCK_LOST' });
      // A query builder has a transaction of its own.
      const own = other.database.batch([lock.fence, "insert into done values ('late', 2)"]);
      await expect(own).rejects.toThrow('LOCK_LOST');
    });
    while (held === undefined) await world.sleep(10);
    frozen.clock.pause(world.scheduler.now() + 20_000);
    const token = await other.database.lock('l', { timeoutMs: 60_000 }, async (lock) => {
      await lock.execute('insert into done values (?, ?)', ['other', lock.token]);
      return lock.token;
    });
    expect(token).toBeGreaterThan(held.token);
    await expect(first).rejects.toMatchObject({ code: 'LOCK_LOST' });
    expect(held.signal.aborted).toBe(true);
    expect(await other.database.query('select who from done')).toHaveLength(1);
  }));

test('a dead holder is noticed even by instances that wait only for a short time', () =>
  story(67, async (world) => {
    const [dead, other] = [program(world, 'a'), program(world, 'b').database];
    const never = dead.database.lock('l', {}, () => new Promise<void>(() => undefined));
    never.catch(() => undefined);
    await world.sleep(100);
    dead.clock.kill();
    let attempts = 0;
    for (let isTaken = false; !isTaken; attempts++) {
      const attempt = other.lock('l', { timeoutMs: 300 }, async () => true);
      isTaken = await attempt.catch(() => false);
      await world.sleep(500);
    }
    expect(attempts).toBeGreaterThan(10);
    expect(attempts).toBeLessThan(40);
  }));

test('a lock without waiting time is taken if it is free; otherwise the error names its holder', () =>
  story(79, async (world) => {
    const [one, two] = ['a', 'b'].map((host) => program(world, host).database);
    const attempt = (database: Database): Promise<string> =>
      database.lock('l', { timeoutMs: 0 }, async () => {
        await expect(two.lock('l', { timeoutMs: 0 }, async () => '')).rejects.toMatchObject({
          code: 'TIMEOUT',
          message: 'the lock l is held by another instance',
        });
        return 'taken';
      });
    for (const database of [one, one]) expect(await attempt(database)).toBe('taken');
  }));

test('a write through a lock is refused after the lock’s function has returned', () =>
  story(63, async (world) => {
    const { database } = program(world, 'a');
    await withTable(database);
    let forgotten: Promise<unknown> = Promise.resolve();
    await database.lock('l', {}, async (lock) => {
      forgotten = world.sleep(50).then(() => lock.execute("insert into done values ('x', 1)"));
      forgotten.catch(() => undefined);
    });
    await expect(forgotten).rejects.toThrow('await every call inside the callback');
    expect(await database.query('select who from done')).toHaveLength(0);
  }));

test('taking a lock within itself is detected, while other locks and databases stay free', () =>
  story(64, async (world) => {
    const { database } = program(world, 'a');
    const second = program(world, 'b').database.session();
    await second.query('select 1');
    await database.lock('l', {}, async ({ token: first }) => {
      const again = database.lock('l', { timeoutMs: 1_000 }, async () => 'never');
      await expect(again).rejects.toMatchObject({
        code: 'TIMEOUT',
        message: expect.stringContaining('this instance already holds the lock l;'),
      });
      expect(await database.lock('m', {}, async ({ token }) => token)).toBeGreaterThan(first);
    });
  }));

test('a long transaction of the holder does not lose the lock', () =>
  story(65, async (world) => {
    const [holder, other] = [program(world, 'a').database, program(world, 'b').database];
    await withTable(holder);
    let waiting: Promise<number> = Promise.resolve(0);
    const token = await holder.lock('l', {}, async (lock) => {
      waiting = other.lock('l', { timeoutMs: 90_000 }, async (next) => next.token);
      await lock.transaction(async (tx) => {
        for (let i = 0; i < 10; i++) {
          await world.sleep(3_000);
          await tx.execute('insert into done values (?, ?)', ['long', i]);
        }
      });
      expect(lock.signal.aborted).toBe(false);
      return lock.token;
    });
    expect(await waiting).toBeGreaterThan(token);
  }));

test('tables of locks, jobs and keys do not count as a change of the schema', () =>
  story(68, async (world) => {
    const [one, two] = ['create table a (x)', 'create table b (x)'].map((sql, i) =>
      sqlMigration(`000${i}`, sql, { kind: 'expand' }),
    );
    const first = new Copy(world, 'a', defineMigrations({ entries: [one] }));
    await first.schema.ready();
    const { database } = first;
    const policy = { action: 'ddl-policy', namespace: 'app', value: 'migrations-only' } as const;
    await operate(database, { ...policy, by: 'me', reason: '' });
    const options = { key: 'k' };
    await database.lock('l', {}, (lock) => lock.execute('insert into a values (1)'));
    await database.execute('insert into a values (2)', [], options);
    await database.once('j', { every: '1h' }, async () => undefined).close();
    const second = new Copy(world, 'b', defineMigrations({ entries: [one, two] }));
    await second.schema.ready();
    expect(second.count('drift')).toBe(0);
    await expect(database.execute('create table c (x)')).rejects.toMatchObject({
      code: 'DDL_REFUSED',
    });
  }));

test('closing the database aborts the holder, and the lock is free at once', () =>
  story(66, async (world) => {
    const [closed, other] = [program(world, 'a').database, program(world, 'b').database];
    const working = closed.lock('l', {}, async ({ signal }) => {
      while (!signal.aborted) await world.sleep(10);
      return 'ended in order';
    });
    await world.sleep(100);
    await closed.close();
    expect(await working).toBe('ended in order');
    expect(await other.lock('l', { timeoutMs: 1_000 }, async () => 'free')).toBe('free');
  }));

test('closing the database of a waiting instance gives up its place in the queue at once', () =>
  story(80, async (world) => {
    const [holder, closed] = ['a', 'b'].map((host) => program(world, host).database);
    await holder.lock('l', {}, async () => {
      const waiting = closed.lock('l', {}, async () => 'never').catch(({ code }) => code);
      await world.sleep(500);
      await closed.close();
      expect(await waiting).toBe('CLOSED');
    });
    expect(await holder.lock('l', { timeoutMs: 1_000 }, async () => 'free')).toBe('free');
  }));

test('a lock that is granted while the database is being closed is released at once, and its function does not run', () =>
  story(70, async (world) => {
    const other = program(world, 'other').database;
    await withTable(other);
    for (let delayMs = 0; delayMs < 40; delayMs += 2) {
      const { database } = program(world, `closed after ${delayMs} ms`);
      let isClosing = false;
      const held = database.lock('l', {}, async ({ signal }) => {
        expect(isClosing).toBe(false);
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
      });
      const ended = held.catch((error: unknown) => error);
      await world.sleep(delayMs);
      isClosing = true;
      await database.close();
      expect([undefined, 'CLOSED']).toContain(Object(await ended).code);
      await other.lock('l', { timeoutMs: 2_000 }, async () => undefined);
    }
  }));

test('instances that start after a holder has died know how long it has sent no heartbeat', () =>
  story(69, async (world) => {
    const dead = program(world, 'a');
    const never = dead.database.lock('l', {}, () => new Promise<void>(() => undefined));
    never.catch(() => undefined);
    await world.sleep(100);
    dead.clock.kill();
    await world.sleep(20_000);
    const answers: string[] = [];
    for (const host of ['b', 'c']) {
      const attempt = program(world, host).database.lock(
        'l',
        { timeoutMs: 10_000 },
        async () => 'free',
      );
      answers.push(await attempt.catch(({ code }) => code));
    }
    expect(answers).toEqual(['TIMEOUT', 'free']);
  }));

test('waiting instances are served in order, even if one instance takes the lock again at once', () =>
  story(70, async (world) => {
    const busy = program(world, 'a').database;
    const order: string[] = [];
    const others = ['b', 'c', 'd'].map((who) => ({ who, database: program(world, who).database }));
    // Finds the leader first, so that this does not delay the lock.
    for (const { database } of others) await database.query('select 1');
    let isOver = false;
    const working = async (): Promise<void> => {
      while (!isOver) {
        await busy.lock('l', {}, async () => {
          order.push('a');
          await world.sleep(4_000);
        });
      }
    };
    const worker = working();
    await until(world, 'the first holder', () => order.length > 0);
    const waiting: Promise<unknown>[] = [];
    for (const { who, database } of others) {
      waiting.push(database.lock('l', {}, async () => order.push(who)));
      await world.sleep(1_000);
    }
    await Promise.all(waiting);
    isOver = true;
    await worker;
    expect(order.slice(0, 4)).toEqual(['a', 'b', 'c', 'd']);
  }));

/** Returns instances that have found the leader, with the tables of locks. */
async function warmPrograms(world: World, count: number): Promise<ReturnType<typeof program>[]> {
  const programs = Array.from({ length: count }, (_, i) => program(world, `instance ${i}`));
  for (const { database } of programs) await database.lock('l', {}, async () => undefined);
  return programs;
}

test.each([1, 3])(
  'a queue of 100 callers of %d instances moves about as fast as one caller takes the lock in turn',
  (count) =>
    story(81, async (world) => {
      const programs = await warmPrograms(world, count);
      const take = (i: number): Promise<number> =>
        programs[i % count].database.lock('l', {}, async () => i);
      const began = world.scheduler.now();
      for (let i = 0; i < 100; i++) await take(i);
      const inTurn = world.scheduler.now() - began;
      const waiting: Promise<number>[] = [];
      await programs[0].database.lock('l', {}, async () => {
        for (let i = 0; i < 100; i++) {
          waiting.push(take(i));
          await world.sleep(30);
        }
        await world.sleep(500);
        expect(await heldLocks(programs[0].database)).toMatchObject([{ waiting: 100 }]);
      });
      const released = world.scheduler.now();
      await Promise.all(waiting);
      // The time is simulated, so it counts round trips and pauses, whatever the load of the machine.
      expect(world.scheduler.now() - released).toBeLessThan(1.5 * inTurn + 100);
    }),
);

test.each(seedsOr(4))(
  'callers are served in the order of their arrival, while others give up or die: seed %d',
  (seed) =>
    story(seed, async (world) => {
      const random = world.stream('callers');
      const [dying, ...living] = await warmPrograms(world, 4);
      const served: { caller: number; token: number }[] = [];
      const patient: number[] = [];
      const calls: Promise<unknown>[] = [];
      let inside = 0;
      const work = async (caller: number, { token }: Lock): Promise<void> => {
        expect(++inside).toBe(1);
        served.push({ caller, token });
        await world.sleep([0, 0, 5, 400][randomBelow(random, 4)]);
        inside--;
      };
      await living[0].database.lock('l', {}, async () => {
        for (let caller = 0; caller < 40; caller++) {
          const { database } = living[randomBelow(random, living.length)];
          const run = (lock: Lock): Promise<void> => work(caller, lock);
          const limitMs = 1 + randomBelow(random, 12_000);
          const kind = randomBelow(random, 8);
          if (kind === 0) dying.database.lock('l', {}, run).catch(() => undefined);
          else if (kind === 1) {
            const call = database.lock('l', { timeoutMs: limitMs }, run);
            calls.push(call.catch(({ code }) => expect(code).toBe('TIMEOUT')));
          } else if (kind === 2) {
            const controller = new AbortController();
            void world.sleep(limitMs).then(() => controller.abort());
            const call = database.lock('l', { signal: controller.signal }, run);
            calls.push(call.catch(({ code }) => expect(code).toBe('ABORTED')));
          } else {
            patient.push(caller);
            calls.push(database.lock('l', {}, run));
          }
          await world.sleep(150);
        }
        dying.clock.kill();
      });
      await Promise.all(calls);
      const callers = served.map(({ caller }) => caller);
      const tokens = served.map(({ token }) => token);
      expect(callers).toEqual(callers.toSorted((a, b) => a - b));
      expect(callers).toEqual(expect.arrayContaining(patient));
      expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    }),
);

test('a caller that gives up wakes the next one of its instance, which does not wait for its renewal', () =>
  story(82, async (world) => {
    const [holder, other] = (await warmPrograms(world, 2)).map(({ database }) => database);
    const events: string[] = [];
    await holder.lock('l', {}, async () => {
      other
        .lock('l', { timeoutMs: 300 }, async () => undefined)
        .catch(() => events.push('gave up'));
      await world.sleep(100);
      void other.lock('l', {}, async () => events.push('served'));
      await world.sleep(400);
    });
    await world.sleep(500);
    expect(events).toEqual(['gave up', 'served']);
  }));

test('a long transaction of another instance does not lose the lock, and does not alarm its holder', () =>
  story(75, async (world) => {
    const [holder, other, third] = ['a', 'b', 'c'].map((host) => program(world, host).database);
    await withTable(holder);
    let next: Promise<number> = Promise.resolve(0);
    const token = await holder.lock('l', {}, async (lock) => {
      next = third.lock('l', { timeoutMs: 200_000 }, async (taken) => taken.token);
      for (let round = 0; round < 2; round++) {
        await other.transaction(async (tx) => {
          for (let i = 0; i < 20; i++) {
            await tx.execute("insert into done values ('long', 0)");
            await world.sleep(1_000);
          }
        });
      }
      expect(lock.signal.aborted).toBe(false);
      await lock.execute("insert into done values ('holder', 0)");
      return lock.token;
    });
    expect(await next).toBeGreaterThan(token);
  }));

test.each([
  ['delete from sqlite_sequence'],
  ['update sqlite_sequence set seq = 0'],
  ['drop table __quorate_lock', 'drop view __quorate_fence'],
  ['delete from __quorate_lock', 'delete from sqlite_sequence'],
  [
    'drop table __quorate_lock_waiter',
    'drop table __quorate_lock_silence',
    'drop table __quorate_lock',
  ],
])('tokens grow, and no earlier holder can write, whatever the application does: %s', (...sql) =>
  story(76, async (world) => {
    const [one, two] = ['a', 'b'].map((host) => program(world, host).database);
    await withTable(one);
    const tokens: number[] = [];
    let late: Lock | undefined;
    for (let i = 0; i < 4; i++) {
      await one.lock('l', {}, async (lock) => {
        tokens.push(lock.token);
        late = lock;
      });
    }
    await two.batch(sql);
    await two.lock('l', {}, async ({ token }) => {
      tokens.push(token);
      const write = one.batch([late?.fence ?? '', "insert into done values ('late', 0)"]);
      await expect(write).rejects.toThrow('LOCK_LOST');
    });
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
  }),
);

/** Statements of instances with older builds of version 0.1.0. */
const EARLIER = {
  take: `insert into __quorate_lock (name, holder, beat)
    select ?1, ?2, 0 where not exists (select 1 from __quorate_lock where name = ?1)`,
  look: 'select token, holder, beat from __quorate_lock where name = ?',
  beat: 'update __quorate_lock set beat = beat + 1 where token = ?',
  release: 'delete from __quorate_lock where token = ?',
};

test('instances of an earlier release take, keep and release the same locks', () =>
  story(77, async (world) => {
    const [now, earlier] = ['a', 'b'].map((host) => program(world, host).database);
    const look = async (): Promise<{ token: number; holder: string; beat: number }> => {
      const statements = [
        [EARLIER.take, ['l', 'earlier']],
        [EARLIER.look, ['l']],
      ] as const;
      const [, { rows }] = await earlier.batch(statements, 'write');
      const [{ token, holder, beat }] = rows;
      return { token: Number(token), holder: String(holder), beat: Number(beat) };
    };
    const first = await now.lock('l', {}, async ({ token }) => {
      const seen = await look();
      expect(seen.token).toBe(token);
      await world.sleep(10_000);
      expect((await look()).beat).toBeGreaterThan(seen.beat);
      return token;
    });
    const mine = await look();
    expect(mine.holder).toBe('earlier');
    expect(mine.token).toBeGreaterThan(first);
    const waiting = now.lock('l', { timeoutMs: 90_000 }, async ({ token }) => token);
    for (let i = 0; i < 10; i++) {
      await world.sleep(3_000);
      expect((await earlier.execute(EARLIER.beat, [mine.token])).rowsAffected).toBe(1);
    }
    expect((await earlier.execute(EARLIER.release, [mine.token])).rowsAffected).toBe(1);
    expect(await waiting).toBeGreaterThan(mine.token);
  }));
