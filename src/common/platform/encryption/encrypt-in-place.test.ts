import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { type DiskFault, SimulatedDisk } from '../../../../proof/sim/twins/disk.ts';
import { type Disk, SeededRandom } from '../../base/index.ts';
import { encryptInPlace } from './encrypt-in-place.ts';
import { EncryptedDisk, withKeys } from './encrypted-disk.ts';

const KEY = 'ab'.repeat(32);
const FILES = new Map<string, Uint8Array>([
  ['info.yaml', randomBytes(37)],
  ['quorate-fresh', new Uint8Array(0)],
  ['open-1', Buffer.concat([randomBytes(4_099), new Uint8Array(9_000)])],
  ['snapshot-1-2-3.meta', randomBytes(64)],
]);
const NOTES = randomBytes(20);
const quiet = () => undefined;

async function expectFiles(disk: Disk, files = FILES): Promise<void> {
  for (const [name, bytes] of files) {
    const file = await disk.open(name, 'read');
    const found = new Uint8Array(bytes.length + 32);
    const length = await file.read(0, found).finally(() => file.close());
    expect(Buffer.compare(found.subarray(0, length), bytes), name).toBe(0);
  }
}

test('a file of several chunks is encrypted whole, and progress reaches the total', async () => {
  const disk = new SimulatedDisk({ random: new SeededRandom(1) });
  const files = new Map([['quorate-pages', randomBytes(2 ** 21 + 5)]]);
  for (const [name, bytes] of files) disk.put(name, bytes);
  let last: number[] = [];
  await encryptInPlace(disk.mount(), KEY, (...progress) => {
    last = progress;
  });
  expect(last).toEqual([2 ** 21 + 5, 2 ** 21 + 5]);
  await expectFiles(await withKeys(disk.mount(), KEY), files);
});

test.each<DiskFault>([
  { kind: 'crash-before' },
  { kind: 'crash-after' },
  { kind: 'kill-after' },
  { kind: 'error', code: 'ENOSPC' },
])(
  'after $kind at any call, the directory is whole or refused, and the next start finishes',
  async (fault) => {
    const seen = new Set<string>();
    for (let at = 0, isHit = true; isHit; at++) {
      let calls = 0;
      isHit = false;
      const disk = new SimulatedDisk({
        random: new SeededRandom(at),
        fault: () => {
          if (calls++ !== at) return undefined;
          isHit = true;
          return fault;
        },
      });
      for (const [name, bytes] of FILES) disk.put(name, bytes);
      disk.put('notes.txt', NOTES);
      void encryptInPlace(disk.mount(), KEY, quiet).catch(quiet);
      await new Promise(setImmediate);
      calls = Number.POSITIVE_INFINITY;
      if (fault.kind.startsWith('crash')) disk.crash();
      else disk.kill();
      const opened = await withKeys(disk.mount(), undefined)
        .catch(() => withKeys(disk.mount(), KEY, true))
        .catch((error: Error) => error);
      if (opened instanceof Error) expect(opened.message).toContain('was interrupted');
      else await expectFiles(opened);
      seen.add(opened.constructor.name);
      if (opened instanceof Error || opened instanceof EncryptedDisk) {
        await (await (await withKeys(disk.mount(), KEY)).lock()).release();
      } else await encryptInPlace(disk.mount(), KEY, quiet);
      disk.crash();
      await expectFiles(await withKeys(disk.mount(), KEY));
      await expect(withKeys(disk.mount(), undefined)).rejects.toThrow('no key was given');
      expect(
        disk
          .names()
          .filter((name) => !name.includes('lock'))
          .sort(),
      ).toEqual([...FILES.keys(), 'notes.txt', 'quorate-encryption'].sort());
      expect(Buffer.compare(disk.image('notes.txt').content, NOTES)).toBe(0);
    }
    expect(seen.size).toBe(3);
  },
);
