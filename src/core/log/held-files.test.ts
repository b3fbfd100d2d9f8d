import { describe, expect, it } from 'vitest';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { LogDriver } from '../../../test/support/log/log-driver.ts';
import { EVERYTHING } from '../../../test/support/log/scenarios.ts';
import { longTest } from '../../../test/support/long-test.ts';
import { type Clock, logIndex, randomBelow, SeededRandom } from '../../common/base/index.ts';

/** A clock on which every pause ends at once, after `onPause` has seen the time that has passed in all. */
function hastyClock(onPause: (nowMs: number) => void): Clock {
  let nowMs = 0;
  return {
    now: () => nowMs,
    wallMs: () => nowMs,
    after: (delayMs, run) => {
      nowMs += delayMs;
      onPause(nowMs);
      queueMicrotask(run);
      return { cancel: () => undefined };
    },
  };
}

const segments = (disk: SimulatedDisk): string[] => disk.names().filter((name) => /^\d/.test(name));
const snapshots = (disk: SimulatedDisk): string[] =>
  disk.names().filter((name) => name.startsWith('snapshot-'));

async function grow(driver: LogDriver): Promise<void> {
  for (let count = 0; count < 3; count++) await driver.persist([3000]);
  await driver.snapshot(driver.lastIndex, 0);
}

/** Opens a log with two snapshots, and segments after them. */
async function withHistory(disk: SimulatedDisk): Promise<LogDriver> {
  const driver = await LogDriver.open(disk);
  await driver.bootstrap();
  await grow(driver);
  await grow(driver);
  await driver.metadata(2);
  for (let count = 0; count < 4; count++) await driver.persist([3000]);
  // Segments are closed in the background.
  await expect.poll(() => segments(disk), { interval: 1 }).toHaveLength(3);
  return driver;
}

describe('files that another program holds', () => {
  longTest('only delay the log, at whichever call they are taken', async () => {
    for (let call = 1, isOver = false; !isOver; call++) {
      let release = (): void => undefined;
      const clock = hastyClock((nowMs) => nowMs > 2000 && release());
      const disk = new SimulatedDisk({ random: new SeededRandom(call), clock });
      disk.setFault(({ number }) => {
        if (number === call) release = disk.hold(disk.names(), 'unshared');
        return undefined;
      });
      const driver = await LogDriver.open(disk);
      await EVERYTHING.run(driver);
      isOver = disk.calls < call;
      await (await LogDriver.open(disk, driver)).close();
    }
  });

  it('stop the log after 30 s if it needs them, and the error names the remedy', async () => {
    const clock = hastyClock(() => undefined);
    const disk = new SimulatedDisk({ random: new SeededRandom(1), clock });
    const driver = await withHistory(disk);
    disk.hold(['metadata1', 'metadata2'], 'unshared');
    await expect(driver.metadata(5)).rejects.toMatchObject({
      code: 'DISK_FAILED',
      message: expect.stringContaining('virus scanners'),
    });
    expect(Math.round(clock.now() / 1000)).toBe(30);
  });

  it('are not waited for if they are old, and are removed with a later snapshot (L14)', async () => {
    const clock = hastyClock(() => undefined);
    const disk = new SimulatedDisk({ random: new SeededRandom(1), clock });
    const driver = await withHistory(disk);
    const held = [...snapshots(disk), segments(disk)[1]];
    const release = disk.hold(held, 'unshared');
    for (let round = 0; round < 3; round++) await grow(driver);
    expect(disk.names()).toEqual(expect.arrayContaining(held));
    expect(clock.now()).toBe(0);
    release();
    await grow(driver);
    expect(segments(disk)).toEqual([]);
    expect(snapshots(disk)).toHaveLength(4);
  });

  it('are gone before the log continues after an installed snapshot (L3)', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    const driver = await withHistory(disk);
    const release = disk.hold([segments(disk)[0]], 'unshared');
    await grow(driver);
    release();
    await driver.install({
      ...driver.info(driver.lastIndex),
      index: logIndex(driver.lastIndex + 5),
    });
    expect(segments(disk)).toEqual([]);
    await driver.persist([8]);
    disk.crash();
    await (await LogDriver.open(disk, driver)).close();
  });

  it('do not keep a node from starting if they are temporary (L14)', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    disk.put('tmp-sqlite-1', new Uint8Array(8));
    disk.hold(['tmp-sqlite-1'], 'unshared');
    await (await withHistory(disk)).close();
    expect(disk.names()).toContain('tmp-sqlite-1');
  });
});

longTest(
  'loses nothing in a power loss, whichever old files could not be removed (L3, L14)',
  async () => {
    for (let seed = 1; seed <= 60; seed++) {
      const random = new SeededRandom(seed);
      const disk = new SimulatedDisk({ random });
      const driver = await withHistory(disk);
      const crashAt = disk.calls + 1 + randomBelow(random, 300);
      disk.setFault(({ kind, name, number }) => {
        if (number === crashAt) return { kind: 'crash-after' };
        const isOld = kind === 'remove' && /^(\d|snapshot-)/.test(name);
        return isOld && random.float() < 0.3 ? { kind: 'error', code: 'EIO' } : undefined;
      });
      const work = async (): Promise<never> => {
        for (;;) await grow(driver);
      };
      await expect(work()).rejects.toThrow('the simulated process is dead');
      disk.setFault(undefined);
      await (await LogDriver.open(disk, driver)).close();
    }
  },
);
