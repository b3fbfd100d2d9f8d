import { randomBytes } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { SimulatedDisk } from '../../../../proof/sim/twins/disk.ts';
import { type Disk, SeededRandom } from '../../base/index.ts';
import { MemoryDisk } from '../disk/memory-disk.ts';
import { EncryptedDisk, withKeys } from './encrypted-disk.ts';
import { parseFileKeys } from './file-keys.ts';

const OLD = 'ab'.repeat(32);
const NEW = 'cd'.repeat(32);
const BOTH = `${NEW}\n${OLD}`;
const SECRET = Buffer.from('a text that nobody else may read');

function simulated(seed = 1): SimulatedDisk {
  return new SimulatedDisk({ random: new SeededRandom(seed) });
}

function encrypted(disk: SimulatedDisk, key = OLD): Disk {
  return new EncryptedDisk(disk.mount(), parseFileKeys(key));
}

async function write(disk: Disk, name: string, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(name, 'create');
  await file.write(0, [bytes]);
  await file.sync();
  await file.close();
  await disk.syncDirectory();
}

async function read(disk: Disk, name: string): Promise<Uint8Array> {
  const size = (await disk.list()).find((file) => file.name === name)?.sizeBytes ?? 0;
  const file = await disk.open(name, 'read');
  const bytes = new Uint8Array(size + 100);
  const count = await file.read(0, bytes);
  await file.close();
  expect(count).toBe(size);
  return bytes.slice(0, count);
}

describe('an encrypted file', () => {
  const offset = fc.nat({ max: 40_000 });
  const step = fc.oneof(
    fc.record({ do: fc.constant('write' as const), at: offset, length: fc.nat({ max: 20_000 }) }),
    fc.record({ do: fc.constant('append' as const), length: fc.nat({ max: 100 }) }),
    fc.record({ do: fc.constant('truncate' as const), to: offset }),
    fc.record({ do: fc.constant('allocate' as const), to: offset }),
    fc.record({ do: fc.constant('reopen' as const) }),
  );

  it('has the same content as a plain file after any sequence of operations', async () => {
    await fc.assert(
      fc.asyncProperty(fc.array(step, { maxLength: 12 }), async (steps) => {
        const disks = [encrypted(simulated()), new MemoryDisk()];
        const files = await Promise.all(disks.map((disk) => disk.open('f', 'create')));
        let fill = 0;
        for (const each of steps) {
          // A truncated file is not allocated again.
          if (each.do === 'allocate' && steps[0] !== each) continue;
          const size = (await disks[1].list())[0].sizeBytes;
          for (const [i, file] of files.entries()) {
            if (each.do === 'reopen') files[i] = await disks[i].open('f', 'write');
            else if (each.do === 'truncate') await file.truncate(Math.min(each.to, size));
            else if (each.do === 'allocate') await file.allocate(Math.max(each.to, size));
            else {
              const bytes = new Uint8Array(each.length).fill(fill + 1);
              const at = each.do === 'append' ? size : Math.min(each.at, size);
              await file.write(at, [bytes.subarray(0, 7), bytes.subarray(7)]);
            }
          }
          fill = (fill + 1) % 255;
          const [got, expected] = await Promise.all(disks.map((disk) => read(disk, 'f')));
          expect(Buffer.compare(got, expected)).toBe(0);
        }
      }),
      { numRuns: 300 },
    );
  });

  it('is read in pieces from any offset, up to its end', async () => {
    const disk = new EncryptedDisk(new MemoryDisk(), parseFileKeys(OLD));
    const content = randomBytes(3 * 2 ** 20 + 5);
    await write(disk, 'f', content);
    const file = await disk.open('f', 'read');
    for (const offset of [0, 5, 15, 2 ** 20 + 1]) {
      for (const length of [2 ** 20, 2 ** 20 + 1, 4 * 2 ** 20]) {
        const target = new Uint8Array(length);
        const got = target.subarray(0, await file.read(offset, target));
        expect(Buffer.compare(got, content.subarray(offset, offset + length))).toBe(0);
      }
    }
  });
});

describe('an encrypted directory', () => {
  const files = { metadata1: SECRET, 'open-1': new Uint8Array(8192).fill(7), 'info.yaml': SECRET };

  it('rotates its key when it is locked, even if that is interrupted at any call', async () => {
    for (let call = 1; call < 60; call++) {
      const disk = simulated();
      const { release } = await encrypted(disk).lock();
      for (const [name, bytes] of Object.entries(files)) await write(encrypted(disk), name, bytes);
      await release();
      const begun = disk.calls;
      disk.setFault(({ number }) =>
        number === begun + call ? { kind: 'crash-after' } : undefined,
      );
      await encrypted(disk, BOTH)
        .lock()
        .catch(() => undefined);
      disk.setFault(undefined);
      disk.crash();
      // One key alone opens all files, or is refused.
      for (const key of [NEW, OLD]) {
        const early = await start(disk, key).catch(({ code }) => code);
        if (early !== 'ENOKEY') await expectFiles(early);
      }
      await encrypted(disk, BOTH).lock();
      await expectFiles(await withKeys(disk.mount(), NEW));
      await expect(withKeys(disk.mount(), OLD)).rejects.toMatchObject({ code: 'ENOKEY' });
      await expect(withKeys(disk.mount(), undefined)).rejects.toMatchObject({ code: 'ENOKEY' });
      const images = disk.names().map((name) => Buffer.from(disk.image(name).content));
      expect(images.some((image) => image.includes(SECRET))).toBe(false);
    }
  });

  it('needs no old key after a start, even if the disk had failed in the start before', async () => {
    for (let seed = 1; seed < 9; seed++) {
      const disk = simulated(seed);
      await start(disk, OLD);
      for (const [name, bytes] of Object.entries(files)) await write(encrypted(disk), name, bytes);
      disk.setFault(({ kind }) =>
        kind === 'write-durable' ? { kind: 'lost', code: 'EIO' } : undefined,
      );
      await expect(start(disk, BOTH)).rejects.toMatchObject({ code: 'EIO' });
      disk.setFault(undefined);
      await start(disk, BOTH);
      disk.crash();
      await expectFiles(await start(disk, NEW));
    }
  });

  it('whose marker is damaged still refuses a wrong key, and takes the right one', async () => {
    const disk = simulated();
    await start(disk, OLD);
    for (const [name, bytes] of Object.entries(files)) await write(encrypted(disk), name, bytes);
    const marker = await disk.mount().open('quorate-encryption', 'write');
    await marker.write(0, [new Uint8Array(512)]);
    await expect(start(disk, NEW)).rejects.toMatchObject({ code: 'ENOKEY' });
    await expect(start(disk, undefined)).rejects.toThrow('is encrypted, but no key was given');
    await expectFiles(await start(disk, OLD));
  });

  /** Opens a directory as a node does. */
  async function start(disk: SimulatedDisk, key: string | undefined): Promise<Disk> {
    const opened = await withKeys(disk.mount(), key);
    await (await opened.lock()).release();
    return opened;
  }

  async function expectFiles(disk: Disk): Promise<void> {
    for (const [name, bytes] of Object.entries(files)) {
      expect(Buffer.compare(await read(disk, name), bytes)).toBe(0);
    }
  }

  it('opens with its key, or names it, when it was copied without the marker', async () => {
    const disk = simulated();
    await start(disk, OLD);
    for (const [name, bytes] of Object.entries(files)) await write(encrypted(disk), name, bytes);
    await disk.mount().remove('quorate-encryption');
    await expect(start(disk, undefined)).rejects.toThrow(
      /is encrypted with key \w+, but no key was given/,
    );
    await expect(start(disk, NEW)).rejects.toThrow(/is encrypted with key/);
    await expectFiles(await start(disk, OLD));
  });

  it('keeps its key when a tool that knows more keys works in it', async () => {
    const disk = simulated();
    await start(disk, OLD);
    await (await (await withKeys(disk.mount(), BOTH, true)).lock()).release();
    await start(disk, OLD);
  });

  it('refuses a key if it already has unencrypted data', async () => {
    const disk = simulated();
    await write(disk.mount(), 'metadata1', SECRET);
    await expect(withKeys(disk.mount(), OLD)).rejects.toThrow('is not encrypted');
    const plain = await read(await withKeys(disk.mount(), undefined), 'metadata1');
    expect(Buffer.compare(plain, SECRET)).toBe(0);
  });
});
