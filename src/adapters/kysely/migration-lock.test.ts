import { expect, test } from 'vitest';
import type { World } from '../../../proof/sim/world/world.ts';
import { longTest } from '../../../test/support/long-test.ts';
import { story } from '../../../test/support/migrations/copies.ts';
import type { Database } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { takeMigrationLock } from './migration-lock.ts';

const OPTIONS = { lockTable: 'kysely_migration_lock', lockRowId: 'migration_lock' };
const LOCKED = 'select is_locked as n from kysely_migration_lock';

async function copies(world: World): Promise<readonly Database[]> {
  const databases = ['a', 'b'].map((host) => world.client(host).database('app'));
  await databases[0].batch([
    'create table kysely_migration_lock (id text primary key, is_locked integer not null default 0)',
    "insert into kysely_migration_lock (id) values ('migration_lock')",
  ]);
  return databases;
}

/** Whether a promise is fulfilled within simulated milliseconds. */
async function within(world: World, ms: number, promise: Promise<unknown>): Promise<boolean> {
  let isDone = false;
  promise.then(
    () => {
      isDone = true;
    },
    () => undefined,
  );
  await world.sleep(ms);
  return isDone;
}

test('instances get the lock one at a time, also if Kysely was given a session or a connection', () =>
  story(101, async (world) => {
    const [one, two] = await copies(world);
    const connection = await two.connection();
    const first = await takeMigrationLock(one.session(), OPTIONS);
    const acquired = takeMigrationLock(connection, OPTIONS);
    expect(await within(world, 40_000, acquired)).toBe(false);
    await first.check();
    await first.release();
    expect(await within(world, 1_000, acquired)).toBe(true);
    await expect(first.check()).rejects.toMatchObject({ code: 'MIGRATION_LOCK_LOST' });
    await (await acquired).release();
    expect(await one.first(LOCKED)).toEqual({ n: 0 });
  }));

longTest(
  'instances of an earlier release and of this one exclude each other, until the holder stops renewing',
  () =>
    story(102, async (world) => {
      const [database, earlier] = await copies(world);
      /** Statements of older releases: they take a free lock, or one whose number has not changed for 15 s. */
      const take = async (seen: unknown): Promise<boolean> => {
        const sql = 'update kysely_migration_lock set is_locked = 7340032 where is_locked = ?';
        return (await earlier.execute(sql, [Number(seen)])).rowsAffected === 1;
      };
      const lock = await takeMigrationLock(database, OPTIONS);
      for (let i = 0; i < 2; i++) {
        const seen = (await earlier.first(LOCKED))?.n;
        await world.sleep(15_000);
        expect(await take(seen)).toBe(false);
      }
      await lock.release();
      expect(await take(0)).toBe(true);
      const acquired = takeMigrationLock(database, OPTIONS);
      for (let i = 0; i < 6; i++) {
        expect(await within(world, 3_000, acquired)).toBe(false);
        await earlier.execute('update kysely_migration_lock set is_locked = is_locked + 1');
      }
      expect(await within(world, 40_000, acquired)).toBe(true);
      await (await acquired).release();
    }),
);

test('an instance that has lost the lock does not release the lock row of the next holder', () =>
  story(103, async (world) => {
    const [one, two] = await copies(world);
    const first = await takeMigrationLock(one, OPTIONS);
    // The other copies do this while this one is frozen.
    await two.execute('delete from __quorate_lock');
    const second = await takeMigrationLock(two, OPTIONS);
    await first.release();
    expect(Number((await one.first(LOCKED))?.n)).toBeLessThan(0);
    await second.release();
    expect(await one.first(LOCKED)).toEqual({ n: 0 });
  }));

test('instances get the lock one at a time under a leader whose release lacks Database.lock', () =>
  story(104, async (world) => {
    const databases = await copies(world);
    const refuse = async (): Promise<never> => {
      throw new QuorateError('NOT_SUPPORTED', 'the leader runs a release without locks');
    };
    const [one, two] = databases.map((database) => Object.assign(database, { lock: refuse }));
    const first = await takeMigrationLock(one, OPTIONS);
    const acquired = takeMigrationLock(two, OPTIONS);
    expect(await within(world, 40_000, acquired)).toBe(false);
    await first.release();
    expect(await within(world, 20_000, acquired)).toBe(true);
    await (await acquired).release();
    expect(await databases[0].first(LOCKED)).toEqual({ n: 0 });
  }));
