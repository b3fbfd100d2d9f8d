import type { MigrationLockOptions } from 'kysely';
import { type Lock, mayPass, type Transactional, wholeDatabase } from '../../client/index.ts';
import { onAbort, QuorateError, withResolvers } from '../../common/base/index.ts';
import { quoteIdentifier } from '../../common/sql/index.ts';

/** An instance that holds only Kysely's lock row counts as dead if the row's counter is unchanged for this long. */
const DEAD_MS = 15_000;
/** Interval at which the holder changes its counter in the lock row, to show that it is alive. */
const RENEW_MS = 3_000;

type WholeDatabase = ReturnType<typeof wholeDatabase>;

/** The lock of Kysely's Migrator. It is built on `Database.lock`, and is held until `release`. */
export interface MigrationLock {
  /** Called before each statement outside a transaction. Throws if another instance may have the lock by now. */
  check(): Promise<void>;
  release(): Promise<void>;
}

/** Waits until no other instance of the program has the migration lock, and takes it. */
export async function takeMigrationLock(
  place: Transactional,
  options: MigrationLockOptions,
): Promise<MigrationLock> {
  const database = wholeDatabase(place);
  const taken = withResolvers<Lock | undefined>();
  const released = withResolvers<void>();
  const hold = async (lock?: Lock): Promise<void> => {
    const releaseRow = await takeRow(database, options, lock);
    onAbort(lock?.signal, released.resolve);
    taken.resolve(lock);
    await released.promise;
    await releaseRow();
  };
  const ended = database
    .lock(`migrations of ${options.lockTable}`, { timeoutMs: Number.POSITIVE_INFINITY }, hold)
    .catch((error: unknown) => {
      // The leader's version of Quorate lacks `Database.lock`. Fall back to the row in Kysely's lock table alone.
      if (error instanceof QuorateError && error.code === 'NOT_SUPPORTED') return hold();
      throw error;
    })
    // Only a failure to take the lock is reported. A later failure is ignored, since the migrations are done by then.
    .catch(taken.reject);
  const lock = await taken.promise;
  return {
    async check() {
      if (lock !== undefined) await database.execute(lock.fence).catch(explainLoss);
    },
    release() {
      released.resolve();
      return ended;
    },
  };
}

function explainLoss(cause: unknown): never {
  if (!(cause instanceof QuorateError) || !cause.message.includes('LOCK_LOST')) throw cause;
  const text =
    'this process gave no sign of life for so long that another copy has begun to migrate';
  throw new QuorateError('MIGRATION_LOCK_LOST', text, { cause });
}

/**
 * Takes the row in Kysely's lock table, and returns a function that releases it. Earlier Quorate releases lock only
 * this row, so it excludes them during a rolling upgrade. The owner changes the row's counter every few seconds.
 * Counters are negative if the owner also holds `lock`, and positive otherwise. The holder of `lock` takes over a
 * negative row at once, since the row's previous owner must have lost `lock`.
 */
async function takeRow(
  database: WholeDatabase,
  { lockTable, lockRowId }: MigrationLockOptions,
  lock: Lock | undefined,
): Promise<() => Promise<unknown>> {
  const table = quoteIdentifier(lockTable);
  const sign = lock === undefined ? 1 : -1;
  const isFree = sign === 1 ? 'is_locked = 0' : 'is_locked <= 0';
  const look = `select is_locked as n from ${table} where id = ? and not ${isFree}`;
  const take = `update ${table} set is_locked = ${sign} where id = ? and (is_locked = ? or ${isFree})`;
  const set = (value: string): string =>
    `update ${table} set is_locked = ${value} where id = ? and is_locked * ${sign} > 0`;
  for (let isTaken = false; !isTaken; ) {
    const row = await database.first(look, [lockRowId]);
    if (row !== undefined) await sleep(database, DEAD_MS, lock?.signal);
    try {
      isTaken = (await database.execute(take, [lockRowId, Number(row?.n ?? 0)])).rowsAffected === 1;
    } catch (error) {
      // Retry: the write may have timed out behind a long transaction of the row's owner.
      if (!mayPass(error)) throw error;
    }
  }
  const { clock } = database.context;
  const renew = (): void => {
    timer = clock.after(RENEW_MS, renew);
    database.execute(set(`is_locked + ${sign}`), [lockRowId]).catch(() => undefined);
  };
  let timer = clock.after(RENEW_MS, renew);
  return () => {
    timer.cancel();
    // This write fails if the lock was lost, because the row then belongs to the next holder.
    return (lock ?? database).execute(set('0'), [lockRowId]);
  };
}

async function sleep(database: WholeDatabase, ms: number, signal?: AbortSignal): Promise<void> {
  try {
    await database.within({ signal, timeoutMs: Number.POSITIVE_INFINITY }, (call) =>
      call.sleep(ms),
    );
  } catch (cause) {
    throw new QuorateError('ABORTED', 'the lock is not waited for any more', { cause });
  }
}
