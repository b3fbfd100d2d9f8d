import { expect, test } from 'vitest';
import { loadSqlite } from '../../../../proof/sim/platform.ts';
import { ManualClock } from '../../../../test/support/machine/world.ts';
import { SeededRandom } from '../../../common/base/index.ts';
import { PageStore, SlotArena } from '../../pages/index.ts';
import { type ForkConnection, ForkConnectionPool } from './connection-pool.ts';
import { DirectRun } from './direct-run.ts';

test('keeps as many connections as fit its memory, and closes the least recently used', () => {
  const connectionBytes = 18 * 1024 * 1024;
  const pool = new ForkConnectionPool({
    module: loadSqlite,
    directory: () => ({ find: () => undefined }),
    engineBytes: 2 ** 30,
    connectionBytes,
    clock: new ManualClock(),
    random: new SeededRandom(3),
    run: new DirectRun({ statementMs: 0, nowMs: () => 0 }),
    mustNotWaitForDisk: false,
  });
  const arena = new SlotArena();
  const use = (store: ForkConnection['source'] = new PageStore(arena)): ForkConnection => {
    const pooled = pool.take('tenant', store, 0);
    pool.release(pooled);
    return pooled;
  };
  const [hot, cold] = [use(), use()];
  while (!cold.connection.closed) {
    use();
    expect(use(hot.source)).toBe(hot);
    expect(hot.engine.usedBytes).toBeLessThanOrEqual(connectionBytes);
  }
  expect(hot.engine.connections).toBeGreaterThan(400);
  pool.close();
});
