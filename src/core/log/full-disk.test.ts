import { describe, expect, it } from 'vitest';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { LogDriver, SEGMENT_BYTES } from '../../../test/support/log/log-driver.ts';
import { SeededRandom } from '../../common/base/index.ts';

/** A disk with a snapshot, segments that it replaces, and an open segment behind it. */
async function superseded(seed: number): Promise<{ disk: SimulatedDisk; driver: LogDriver }> {
  const disk = new SimulatedDisk({ random: new SeededRandom(seed) });
  const driver = await LogDriver.open(disk);
  await driver.bootstrap();
  for (let count = 0; count < 4; count++) await driver.persist([3000]);
  await driver.snapshot(driver.lastIndex - 2, 100);
  await driver.snapshot(driver.lastIndex, 100);
  await driver.persist([8]);
  return { disk, driver };
}

/** Appends until the disk refuses; returns the number of entries stored. */
async function fill(driver: LogDriver): Promise<number> {
  for (let count = 0; ; count++) {
    try {
      await driver.persist([3000]);
    } catch (error) {
      expect(error).toMatchObject({ code: 'DISK_FULL' });
      driver.refused();
      return count;
    }
  }
}

function snapshots(disk: SimulatedDisk): string[] {
  return disk.names().filter((name) => /^snapshot.*\d$/.test(name));
}

describe('a disk that the log itself has filled', () => {
  it('takes a snapshot in place of the older one, and new entries afterwards', async () => {
    const { disk, driver } = await superseded(1);
    await driver.onFullDisk(3 * SEGMENT_BYTES, async () => {
      for (let round = 0; round < 5; round++) {
        expect(await fill(driver)).toBeGreaterThan(0);
        await driver.snapshot(driver.lastIndex, 100);
        await driver.log.freeSpace();
      }
      expect(await fill(driver)).toBeGreaterThan(0);
      expect(snapshots(disk).length).toBe(1);
    });
    await driver.close();
    const after = await LogDriver.open(disk, driver);
    await after.close();
  });

  it('truncates inside a segment, or later if there was no space at all (L8)', async () => {
    const { disk, driver } = await superseded(2);
    await driver.persist([800, 800], [800]);
    await driver.log.freeSpace();
    disk.setFault(({ kind, name }) =>
      kind === 'create' && /^tmp-\d/.test(name) ? { kind: 'error', code: 'ENOSPC' } : undefined,
    );
    await expect(driver.truncate(driver.lastIndex - 1)).rejects.toMatchObject({
      code: 'DISK_FULL',
    });
    disk.setFault(undefined);
    expect(driver.log.statistics().state).toBe('full');
    driver.refused();
    await driver.truncate(driver.lastIndex - 1);
    await driver.persist([16]);
    await driver.close();
    await (await LogDriver.open(disk, driver)).close();
  });

  it('removes nothing if the newest snapshot is damaged (S10, L10)', async () => {
    const { disk, driver } = await superseded(3);
    const [older, newest] = snapshots(disk);
    const { content } = disk.image(newest ?? '');
    const bytes = new Uint8Array(content);
    bytes[bytes.length - 1] = (bytes.at(-1) ?? 0) ^ 1;
    disk.put(newest ?? '', bytes);
    const before = disk.names();
    expect(await driver.log.freeSpace()).toBe(false);
    expect(disk.names()).toEqual(before);
    expect(snapshots(disk)).toEqual([older, newest]);
    await driver.log.close();
  });

  it('survives a power loss after all segments before the open one were removed (S10)', async () => {
    for (let seed = 1; seed <= 30; seed++) {
      const { disk, driver } = await superseded(seed);
      const last = disk.names().findLast((name) => /^\d/.test(name));
      disk.setFault(({ kind, name }) =>
        kind === 'remove' && name === last ? { kind: 'crash-after' } : undefined,
      );
      await expect(driver.log.freeSpace()).rejects.toThrow('dead');
      disk.setFault(undefined);
      await driver.log.close().catch(() => undefined);
      await (await LogDriver.open(disk, driver)).close();
    }
  });
});
