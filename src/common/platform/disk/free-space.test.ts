import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import process from 'node:process';
import { expect, test } from 'vitest';
import { diskSpace, spaceOf } from './free-space.ts';

test('blocks are counted in their own unit, not in the best size for a write', () => {
  const virtiofs = { bsize: 2 ** 20, frsize: 4096, blocks: 1_000, bavail: 10 };
  expect(spaceOf(virtiofs)).toEqual({ freeBytes: 40_960, diskBytes: 4_096_000 });
});

test.runIf(process.platform === 'linux')('a disk has the size that df reports', async () => {
  const [, line] = execFileSync('df', ['-Pk', tmpdir()], { encoding: 'utf8' }).split('\n');
  const { diskBytes } = await diskSpace(tmpdir());
  expect(Math.ceil(diskBytes / 1024)).toBe(Number(line.split(/ +/)[1]));
});
