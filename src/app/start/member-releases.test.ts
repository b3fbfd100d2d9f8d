import { expect, test } from 'vitest';
import { MemoryDisk } from '../../common/platform/index.ts';
import { RELEASE } from '../../common/wire/index.ts';
import { replaceText } from '../../host/index.ts';
import { isFirstStartOfRelease, recordRelease } from './member-releases.ts';

test('a start is the first of its release until that is recorded, and again after another release', async () => {
  const disk = new MemoryDisk();
  expect(await isFirstStartOfRelease(disk)).toBe(true);
  await recordRelease(disk);
  expect(await isFirstStartOfRelease(disk)).toBe(false);
  await replaceText(disk, 'quorate-release', `${RELEASE + 1}\n`);
  expect(await isFirstStartOfRelease(disk)).toBe(true);
});

test('a record that cannot be read or written does not fail the start', async () => {
  const disk = new MemoryDisk();
  await recordRelease(disk);
  disk.open = () => Promise.reject(new Error('no space left on device'));
  expect(await isFirstStartOfRelease(disk)).toBe(true);
  await expect(recordRelease(disk)).resolves.toBeUndefined();
});
