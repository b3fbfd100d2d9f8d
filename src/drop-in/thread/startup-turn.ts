import { type Database, databaseHandleOf } from '../../client/index.ts';
import { CLAIMS_DATABASE, type Clock, QuorateError } from '../../common/base/index.ts';
import { sleep } from '../../common/platform/index.ts';
import { Activity, IN_TURN, STARTED } from '../activity.ts';
import type { Instance } from '../protocol.ts';
import { type Databases, type InstanceLock, takeInstanceLock } from './instance-lock.ts';

/** The longest wait for a turn, and the longest turn, in ms. */
const TURN_MS_MAX = 300_000;
/** A worker may never listen or rest. Its turn ends after this long without a sign that it migrates. */
const WORKING_MS = 15_000;
/** Interval at which such signs are looked for. */
const SAMPLE_MS = 1_000;
const CHECK_MS = 50;
/** Leaves room within the limit for a lock's name. */
const NAME_CHARACTERS = 200;

export const TURN_LOST =
  "this instance's turn to start has run out or cannot be confirmed, and another instance may have started since. That is normal for a worker. But if this one was still migrating, the other may have repeated the migration: check the data, and use QUORATE_STANDBY=1";

/** Lets the instances of an application start one after another, so that only one of them runs its migrations. */
export class StartupTurn {
  readonly #clock: Clock;
  readonly #warn: (message: string) => void;
  #taken: Promise<void> | undefined;
  #supervised: Promise<void> | undefined;
  readonly #exiting = new AbortController();

  constructor(clock: Clock, warn: (message: string) => void) {
    this.#warn = warn;
    this.#clock = clock;
  }

  /** Waits for the turn among the instances whose first database is `name`. `timeoutMs` limits the wait for a leader. */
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
    const { database, watch } = await cluster.database(CLAIMS_DATABASE);
    const request = {
      name: `start of ${first.name.slice(-NAME_CHARACTERS)}`,
      lineage: instance.lineage,
      timeoutMs: TURN_MS_MAX,
      waitsFor: (holder: string) =>
        `this instance waits until ${holder} has started, because those that use "${first.name}" start in turn`,
    };
    let lock: InstanceLock;
    try {
      const { locks } = databaseHandleOf(database);
      lock = await watch.run(database, timeoutMs, () => takeInstanceLock(locks, request));
    } catch (error) {
      // A program must be able to start during an outage, or to free space when the disks are full.
      if (!(error instanceof QuorateError)) throw error;
      this.#warn(`starting out of turn, perhaps while another instance migrates: ${error.message}`);
      activity.phase = STARTED;
      return;
    }
    activity.phase = IN_TURN;
    void limitTurn(this.#clock, activity, first);
    this.#supervised = this.#supervise(lock, activity);
  }

  /** Ends the turn because the process exits. */
  async end(): Promise<void> {
    this.#exiting.abort();
    await this.#supervised;
  }

  /** Releases the lock once the program has started. Warns if a migration of the program may have overlapped the next turn. */
  async #supervise(lock: InstanceLock, activity: Activity): Promise<void> {
    const { signal } = this.#exiting;
    const pause = (ms: number): Promise<void> =>
      sleep(this.#clock, ms, signal).catch(() => undefined);
    while (activity.phase === IN_TURN && !signal.aborted) await pause(CHECK_MS);
    let overlaps = await lock.mayHaveSuccessor();
    await lock.release();
    const until = this.#clock.now() + TURN_MS_MAX;
    for (let isLast = false; !overlaps && !isLast; ) {
      await pause(SAMPLE_MS);
      isLast = signal.aborted || this.#clock.now() >= until;
      overlaps = activity.hasWrittenLate && (await lock.mayHaveSuccessor());
    }
    if (overlaps) this.#warn(TURN_LOST);
  }
}

/** The signs of a migration are a change of the schema, and a statement or transaction that lasts through a sample. */
async function limitTurn(clock: Clock, activity: Activity, database: Database): Promise<void> {
  const beganAt = clock.now();
  let migratedAt = beganAt;
  let lastVersion: unknown;
  for (;;) {
    const { completed } = activity;
    await sleep(clock, SAMPLE_MS);
    if (activity.phase !== IN_TURN) return;
    const version = await database
      .first('PRAGMA schema_version', [], { timeoutMs: SAMPLE_MS })
      .then(
        (row) => row?.schema_version,
        () => lastVersion,
      );
    const now = clock.now();
    if (version !== lastVersion || (activity.isBusy && activity.completed === completed))
      migratedAt = now;
    lastVersion = version;
    if (now - migratedAt >= WORKING_MS || now - beganAt >= TURN_MS_MAX) activity.timeOut();
  }
}
