import { expect, it } from 'vitest';
import { SimulatedDisk } from '../../../../proof/sim/twins/disk.ts';
import { SeededRandom, silent } from '../../../common/base/index.ts';
import { oldFileRemover } from '../files/old-files.ts';
import { SegmentPool } from './segment-pool.ts';

it('while the prepared segments are given up for a snapshot, the disk counts as full, even if one was being prepared', async () => {
  const disk = new SimulatedDisk({ random: new SeededRandom(1) });
  const mounted = disk.mount();
  const pool = new SegmentPool(mounted, 4096, oldFileRemover(mounted, silent));
  pool.refill();
  await pool.hold();
  expect(disk.names()).toEqual([]);
  await expect(pool.take(false)).rejects.toMatchObject({ code: 'DISK_FULL' });
  await expect(pool.take(true)).rejects.toMatchObject({ code: 'DISK_FULL' });
  pool.resume();
  const segment = await pool.take(false);
  expect(segment.sizeBytes).toBe(4096);
  await segment.file.close();
  await pool.close();
});

it('a pool that a returned segment has filled does not report a full disk for ever (S10)', async () => {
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
