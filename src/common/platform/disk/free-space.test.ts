import { execFileSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import process from 'node:process';
import { expect, test } from 'vitest';
import { diskSpace, spaceOf } from './free-space.ts';

const MB = 2 ** 20;
const VIRTIOFS = { type: 0x65735546, bsize: MB, blocks: 1_000, bavail: 10 };
const NFS = { ...VIRTIOFS, type: 0x6969 };
const unasked = (): number => expect.unreachable();

test('blocks are counted in their own unit, not in the best size for a write', () => {
  const space = { freeBytes: 40_960, diskBytes: 4_096_000 };
  expect(spaceOf({ ...VIRTIOFS, frsize: 4096 }, unasked)).toEqual(space);
  expect(spaceOf(VIRTIOFS, () => 4096)).toEqual(space);
  expect(spaceOf(NFS, unasked)).toEqual({ freeBytes: 10 * MB, diskBytes: 1_000 * MB });
});

test.runIf(process.platform === 'linux')('a disk has the size that df reports', async () => {
  const [, line] = execFileSync('df', ['-Pk', tmpdir()], { encoding: 'utf8' }).split('\n');
  const { diskBytes } = await diskSpace(tmpdir());
  expect(Math.ceil(diskBytes / 1024)).toBe(Number(line.split(/ +/)[1]));
});
