import { expect, test } from 'vitest';
import type { Disk } from '../../../common/base/index.ts';
import { WatchedDisk } from './watched-disk.ts';

/** A file whose operations end when the test says so. */
async function watchedFile() {
  const clock = { ms: 0, now: () => clock.ms };
  const ends: (() => void)[] = [];
  const operation = () => new Promise<void>((resolve) => ends.push(resolve));
  const open = async () => ({ write: operation, sync: operation });
  const disk = new WatchedDisk({ open } as unknown as Disk, clock);
  const finish = async () => ends.shift()?.();
  return { clock, disk, finish, file: await disk.open('a', 'write') };
}

test('the time that an operation spends behind others of its file does not count', async () => {
  const { clock, disk, finish, file } = await watchedFile();
  for (let i = 0; i < 10; i++) void file.sync();
  for (let i = 0; i < 10; i++) {
    clock.ms += 1_000;
    expect(disk.waitMs()).toBe(1_000);
    await finish();
  }
  clock.ms += 1_000;
  expect(disk.waitMs()).toBe(0);
});

test('a sync is given time for the bytes that were written before it', async () => {
  const { clock, disk, finish, file } = await watchedFile();
  void file.write(0, [new Uint8Array(40_000_000)]);
  await finish();
  void file.sync();
  clock.ms += 10_000;
  expect(disk.waitMs()).toBe(0);
  clock.ms += 5_000;
  expect(disk.waitMs()).toBe(5_000);
});
