import { type Database, databaseHandleOf } from '../../client/index.ts';
import { type Clock, QuorateError } from '../../common/base/index.ts';
import { sleep } from '../../common/platform/index.ts';
import { Activity, STARTED, WITH_LOCK, WITHOUT_LOCK } from '../activity.ts';
import type { Instance } from '../protocol.ts';
import { type Databases, type InstanceLock, takeInstanceLock } from './instance-lock.ts';

/** The longest wait for the lock, and the longest start, in ms. */
const START_MS_MAX = 300_000;
/** Interval at which signs of a migration are looked for. */
const SAMPLE_MS = 1_000;
/** A worker may never listen. It has started after this many samples in a row without such a sign. */
const QUIET_SAMPLES = 15;
const CHECK_MS = 50;
/** Leaves room within the limit for a lock's name. */
const NAME_CHARACTERS = 200;

export const STARTUP_LOCK_LOST =
  "this instance's turn to start has run out or cannot be confirmed, and another instance may have started beside it. That matters only if the application applies migrations when it starts: then use QUORATE_STANDBY=1, so that they cannot run twice";

/** Lets the instances of an application start one after another, so that only one of them runs its migrations. */
export class StartupLock {
  readonly #clock: Clock;
  readonly #warn: (message: string) => void;
  #taken: Promise<void> | undefined;
  #supervised: Promise<void> | undefined;
  readonly #exiting = new AbortController();

  constructor(clock: Clock, warn: (message: string) => void) {
    this.#warn = warn;
    this.#clock = clock;
  }

  /** Waits for the lock of the instances whose first database is `name`, except with a standby. `timeoutMs` limits the wait for a leader. */
  async take(
    cluster: Databases,
    name: string,
    instance: Instance,
    timeoutMs: number,
  ): Promise<void> {
    const { database } = await cluster.database(name);
    this.#taken ??= this.#take(cluster, database, instance, timeoutMs);
    await this.#taken;
  }

  async #take(
    cluster: Databases,
    first: Database,
    instance: Instance,
    timeoutMs: number,
  ): Promise<void> {
    const activity = new Activity(instance.activity);
    const lock =
      instance.standbyToken === undefined
        ? await this.#lock(cluster, first, instance, timeoutMs)
        : undefined;
    activity.enter(lock === undefined ? WITHOUT_LOCK : WITH_LOCK);
    void limitStart(this.#clock, activity, first);
    if (lock !== undefined) this.#supervised = this.#supervise(lock, activity);
  }

  async #lock(
    cluster: Databases,
    first: Database,
    instance: Instance,
    timeoutMs: number,
  ): Promise<InstanceLock | undefined> {
    const { database, watch } = await cluster.database(cluster.locksDatabase);
    const request = {
      name: `start of ${first.name.slice(-NAME_CHARACTERS)}`,
      lineage: instance.lineage,
      timeoutMs: START_MS_MAX,
      waitsFor: (holder: string) =>
        `this instance waits until ${holder} has started, because those that use "${first.name}" start in turn`,
    };
    try {
      const { locks } = databaseHandleOf(database);
      return await watch.run(database, timeoutMs, () => takeInstanceLock(locks, request));
    } catch (error) {
      // A program must be able to start during an outage, or to free space when the disks are full.
      if (!(error instanceof QuorateError)) throw error;
      // An instance with a read-only token cannot migrate, so it needs no lock.
      if (error.code === 'SQLITE_READONLY') return undefined;
      this.#warn(`starting out of turn, perhaps while another instance migrates: ${error.message}`);
      return undefined;
    }
  }

  /** Releases the lock because the process exits. */
  async end(): Promise<void> {
    this.#exiting.abort();
    await this.#supervised;
  }

  /** Releases the lock when other instances may start. Warns if a migration of the program may have overlapped the next start. */
  async #supervise(lock: InstanceLock, activity: Activity): Promise<void> {
    const { signal } = this.#exiting;
    const reach = async (phase: number): Promise<void> => {
      while (activity.phase < phase && !signal.aborted)
        await sleep(this.#clock, CHECK_MS, signal).catch(() => undefined);
    };
    await reach(WITHOUT_LOCK);
    const wasLost = await lock.mayHaveSuccessor();
    await lock.release();
    if (!wasLost) await reach(STARTED);
    if (wasLost || (activity.hasWrittenLate && (await lock.mayHaveSuccessor())))
      this.#warn(STARTUP_LOCK_LOST);
  }
}

/**
 * Ends the start of a program that shows no sign of a migration: a change of the schema, or a statement or transaction that
 * lasts through a sample. Samples are counted instead of time, because a process that is frozen or cut off shows nothing.
 */
async function limitStart(clock: Clock, activity: Activity, database: Database): Promise<void> {
  let lastVersion: unknown;
  let quiet = 0;
  for (let left = START_MS_MAX / SAMPLE_MS; left > 0 && quiet < QUIET_SAMPLES; left--) {
    const { completed } = activity;
    await sleep(clock, SAMPLE_MS);
    if (activity.phase === STARTED) return;
    const row = await database
      .first('PRAGMA schema_version', [], { timeoutMs: SAMPLE_MS })
      .catch(() => undefined);
    if (row === undefined) continue;
    const isLong = activity.isBusy && activity.completed === completed;
    quiet = isLong || row.schema_version !== lastVersion ? 0 : quiet + 1;
    lastVersion = row.schema_version;
  }
  activity.enter(STARTED);
}
