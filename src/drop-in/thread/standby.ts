import process from 'node:process';
import { claimWrites } from '../../adapters/index.ts';
import {
  type Database,
  databaseHandleOf,
  isTransient,
  Locks,
  type LockTiming,
} from '../../client/index.ts';
import { type Clock, QuorateError } from '../../common/base/index.ts';
import { sleep } from '../../common/platform/index.ts';
import { report } from '../standard-error.ts';
import { type Databases, type InstanceLock, takeInstanceLock } from './instance-lock.ts';

const LOCK = 'active instance';
/** Short enough for a takeover within 5 s, even if the dead instance's node was the leader. */
const TIMING: LockTiming = { heartbeatMs: 400, expiryMs: 2_000, gapMs: 500, waiterRenewalMs: 400 };
/** How often the processes of the active instance check that it still has the lock, in ms. */
const CHECK_MS = 500;
/** How long these checks may fail. It must outlast an election, or every failover would restart the application. */
const UNCONFIRMED_MS = 15_000;
/** How long a replaced instance has to exit by itself. Its event loop may be blocked. */
const EXIT_MS = 3_000;
const REPLACED = 'this is no longer the active instance (QUORATE_STANDBY)';

/** The thread's part of QUORATE_STANDBY, by which the application runs on one instance at a time. */
export class Standby {
  readonly #claimed = new WeakSet<Database>();
  readonly #clock: Clock;
  #lock: InstanceLock | undefined;
  #isEnding = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Throws if an embedded node cannot start. Missing peers are no error, since the instance can wait for them. */
  async join(cluster: Databases): Promise<void> {
    await cluster.database(cluster.locksDatabase).catch((error: unknown) => {
      if (!isTransient(error)) throw error;
    });
  }

  /** Waits for the lock, and returns its fencing token. */
  async becomeActive(cluster: Databases, lineage: readonly string[]): Promise<number> {
    report('info', 'QUORATE_STANDBY is set: asking the cluster whether another instance is active');
    this.#lock = await takeInstanceLock(await locksOf(cluster), {
      name: LOCK,
      lineage,
      timeoutMs: Number.POSITIVE_INFINITY,
      waitsFor: (holder) => `standing by while ${holder} runs the application`,
    });
    report('info', 'this is now the active instance');
    return this.#lock.token;
  }

  /** Shuts all earlier instances out of a database. `timeoutMs` limits the wait for a leader. */
  async claim(cluster: Databases, name: string, token: number, timeoutMs: number): Promise<void> {
    const { database, watch } = await cluster.database(name);
    if (this.#claimed.has(database)) return;
    const confirm = async (): Promise<void> => {
      if (!(await isActive(cluster, token))) throw new QuorateError('LOCK_LOST', REPLACED);
    };
    await watch.run(database, timeoutMs, () => claimWrites(database, token, confirm));
    this.#claimed.add(database);
  }

  /** Returns when the process must exit, and kills it if it does not. */
  async untilReplaced(cluster: Databases, token: number): Promise<void> {
    const reason = await reasonToExit(this.#clock, () => isActive(cluster, token));
    if (this.#isEnding) return;
    report('error', `exiting, because ${reason}`);
    this.#clock.after(EXIT_MS, () => {
      if (!this.#isEnding) process.kill(process.pid, 'SIGKILL');
    });
  }

  /** Called when the process exits. */
  async end(): Promise<void> {
    this.#isEnding = true;
    await this.#lock?.release();
  }
}

/** Resolves once `confirm` says that the instance is not active, or has failed for too long. */
export async function reasonToExit(clock: Clock, confirm: () => Promise<boolean>): Promise<string> {
  for (let failingSince: number | undefined; ;) {
    await sleep(clock, CHECK_MS);
    try {
      if (!(await confirm())) return REPLACED;
      failingSince = undefined;
    } catch (error) {
      failingSince ??= clock.now();
      if (clock.now() - failingSince >= UNCONFIRMED_MS)
        return `the cluster has not confirmed for ${UNCONFIRMED_MS / 1000} s that this is the active instance (QUORATE_STANDBY): ${error}`;
    }
  }
}

async function isActive(cluster: Databases, token: number): Promise<boolean> {
  return (await (await locksOf(cluster)).holderOf(LOCK))?.token === token;
}

async function locksOf(cluster: Databases): Promise<Locks> {
  const { database } = await cluster.database(cluster.locksDatabase);
  return new Locks(databaseHandleOf(database), TIMING);
}
