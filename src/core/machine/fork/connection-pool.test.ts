import { expect, test } from 'vitest';
import { loadSqlite } from '../../../../proof/sim/platform.ts';
import { ManualClock } from '../../../../test/support/machine/world.ts';
import { SeededRandom } from '../../../common/base/index.ts';
import { PageStore, SlotArena } from '../../pages/index.ts';
import { type ForkConnection, ForkConnectionPool } from './connection-pool.ts';
import { DirectRun } from './direct-run.ts';

const connectionBytes = 18 * 1024 * 1024;

function newPool() {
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
  return { pool, arena, use };
}

test('keeps as many connections as fit its memory, and closes the least recently used', () => {
  const { pool, use } = newPool();
  const [hot, cold] = [use(), use()];
  while (!cold.connection.closed) {
    use();
    expect(use(hot.source)).toBe(hot);
    expect(hot.engine.usedBytes).toBeLessThanOrEqual(connectionBytes);
  }
  expect(hot.engine.connections).toBeGreaterThan(400);
  pool.close();
});

test('connections to deleted databases do not pile up', () => {
  const { pool, arena, use } = newPool();
  const kept = use();
  for (let i = 0; i < 50; i++) {
    const store = new PageStore(arena);
    use(store);
    store.close();
  }
  expect(kept.engine.connections).toBeLessThanOrEqual(4);
  expect(use(kept.source)).toBe(kept);
  pool.close();
});
