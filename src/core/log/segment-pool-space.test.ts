import { expect, test } from 'vitest';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { SeededRandom } from '../../common/base/index.ts';
import { SegmentPool } from './segment-pool.ts';

test('a pool that a returned segment has filled does not report a full disk for ever (S10)', async () => {
  const disk = new SimulatedDisk({ random: new SeededRandom(1) });
  const pool = new SegmentPool(disk.mount(), 4096, () => Promise.reject(new Error('not needed')));
  pool.refill();
  await expect.poll(() => pool.readyCount).toBe(2);
  disk.setCapacity(0);
  const segment = await pool.take(false);
  expect(await pool.hasFreeSpace()).toBe(false);
  pool.giveBack(segment);
  disk.setCapacity(1_000_000);
  expect(await pool.hasFreeSpace()).toBe(true);
});
