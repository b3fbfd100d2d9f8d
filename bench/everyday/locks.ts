import { setImmediate as nextTurn } from 'node:timers/promises';
import { PATIENCE_MS } from '../overhead/apis.ts';
import type { Side } from './drivers.ts';
import { times } from './inputs.ts';
import type { Kind } from './kind.ts';
import type { Rig } from './rig.ts';

const CLIENTS = 3;

/** Runs `work` under the lock, for the waiter with that number. */
type Locker = (waiter: number, work: () => Promise<void>) => Promise<void>;

async function lockerOf(rig: Rig, side: Side): Promise<Locker> {
  if (side === 'PostgreSQL') {
    const pool = await rig.pool();
    return async (_waiter, work) => {
      const client = await pool.connect();
      await client.query('SELECT pg_advisory_lock(7)');
      await work();
      await client.query('SELECT pg_advisory_unlock(7)');
      client.release();
    };
  }
  const name = rig.newName();
  const handles = await Promise.all(
    side === 'embedded' ? [rig.embedded()] : times(CLIENTS, () => rig.connect(name)),
  );
  return (waiter, work) =>
    handles[waiter % handles.length].lock('counter', { timeoutMs: PATIENCE_MS }, work);
}

export const LOCK_WAITERS: Kind = {
  title: 'N callers wait for one lock; through `connect()`, on three clients',
  sizes: [12, 100],
  peers: { embedded: 'PostgreSQL', 'connect()': 'PostgreSQL' },
  async prepare(rig, side, size) {
    const locked = await lockerOf(rig, side);
    return {
      async call() {
        let counter = 0;
        // Two holders at once would lose an increment.
        const increment = async (): Promise<void> => {
          counter = await nextTurn(counter + 1);
        };
        await Promise.all(times(size, (waiter) => locked(waiter, increment)));
        return counter;
      },
    };
  },
};
