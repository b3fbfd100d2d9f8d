import type { Call, DatabaseHandle } from '../client/index.ts';
import { LEASE_PREFIX, recoverStatements } from './claims.ts';
import { AT_LEADER, jobsIn } from './tables.ts';

/** All leases that have a lock or jobs. `beat` counts the lock's heartbeats, and is NULL without a lock. */
const LEASES = `
  select lease, (select beat from __quorate_lock where name = lease) as beat from (
    select lease from ${jobsIn('running')} union select name from __quorate_lock where name glob '${LEASE_PREFIX}*'
  )`;

/** The last heartbeat of a lease, and when it was first seen, by this process's clock. */
interface Heartbeat {
  readonly beat: number;
  readonly at: number;
}

/**
 * Frees the jobs of workers that have died or frozen, in all queues of a database (ENDS). It treats a lease's lock as a waiter
 * would, but only once a heartbeat is overdue, so that it writes nothing while all workers are healthy.
 */
export class Recovery {
  readonly #database: DatabaseHandle;
  #heartbeats: ReadonlyMap<string, Heartbeat> = new Map();

  constructor(database: DatabaseHandle) {
    this.#database = database;
  }

  /** Runs until `call` ends, and then throws. */
  async watch(call: Call): Promise<never> {
    const { context, locks, name } = this.#database;
    for (let seen = 0; ;) {
      // The workers report what keeps them from using the database.
      const index = await this.check().catch(() => undefined);
      await call.sleep(locks.timing.waiterRenewalMs);
      if (index !== undefined && this.#heartbeats.size === 0)
        seen = await context.logWatcher.after(index || seen, name, call);
    }
  }

  /** Looks at each lease once. Returns the log index of what it has seen. */
  async check(): Promise<number> {
    const database = this.#database;
    const { rows, index } = await database.execute(LEASES, [], AT_LEADER);
    const now = database.context.clock.now();
    const heartbeats = new Map<string, Heartbeat>();
    const writes: Promise<unknown>[] = [];
    for (const row of rows) {
      const [lease, beat] = [String(row.lease), Number(row.beat)];
      const known = this.#heartbeats.get(lease);
      const heartbeat = known?.beat === beat ? known : { beat, at: now };
      heartbeats.set(lease, heartbeat);
      if (row.beat === null) writes.push(database.batch(recoverStatements(lease)));
      else if (now - heartbeat.at > database.locks.timing.heartbeatMs)
        writes.push(database.locks.expireIfSilent(lease));
    }
    this.#heartbeats = heartbeats;
    await Promise.all(writes);
    return index;
  }
}
