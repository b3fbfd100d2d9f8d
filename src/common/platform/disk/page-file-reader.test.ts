import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { DamagedPage, PAGE_SIZE_BYTES, QuorateError, type SharedFile } from '../../base/index.ts';
import { crc32 } from '../../wire/index.ts';
import { PageFileReader } from './page-file-reader.ts';

const PAGE = new Uint8Array(PAGE_SIZE_BYTES).fill(7);

let root: string;
beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'quorate-places-'));
  fs.writeFileSync(join(root, 'quorate-pages'), Buffer.concat([new Uint8Array(4096), PAGE]));
  fs.writeFileSync(join(root, 'quorate-checkpoint'), 'x');
});
afterEach(() => fs.rmSync(root, { recursive: true, force: true }));

it('the file is opened once, before connections use up all descriptors', () => {
  const read = new PageFileReader({ dir: root }).read;
  // From now on the file could not be opened.
  fs.rmSync(join(root, 'quorate-pages'));
  const target = new Uint8Array(2 * PAGE_SIZE_BYTES);
  read(1, crc32(PAGE), target, PAGE_SIZE_BYTES);
  expect(target.subarray(PAGE_SIZE_BYTES)).toEqual(PAGE);
});

it('a damaged page makes the whole checkpoint unusable', () => {
  const read = new PageFileReader({ dir: root }).read;
  const target = new Uint8Array(PAGE_SIZE_BYTES);
  read(1, crc32(PAGE), target, 0);
  expect(fs.existsSync(join(root, 'quorate-checkpoint'))).toBe(true);
  expect(() => read(1, crc32(PAGE) + 1, target, 0)).toThrow('wrong checksum');
  expect(fs.existsSync(join(root, 'quorate-checkpoint'))).toBe(false);
});

it('running out of file descriptors fails the read, but is not reported as a damaged page', () => {
  const spy = vi.spyOn(fs, 'openSync').mockImplementation(() => {
    throw Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' });
  });
  syncBuiltinESMExports();
  try {
    // Creating the reader must not fail, since it may never have to read a page.
    const file = new PageFileReader({ dir: root });
    const target = new Uint8Array(PAGE_SIZE_BYTES);
    expect(() => file.read(1, crc32(PAGE), target, 0)).toThrow(QuorateError);
  } finally {
    spy.mockRestore();
    syncBuiltinESMExports();
  }
  expect(fs.existsSync(join(root, 'quorate-checkpoint'))).toBe(true);
});

/** Returns what a read throws if `fs.readSync` fails with `error`. */
function errorOfRead(error: Error, file?: SharedFile): unknown {
  const reader = new PageFileReader({ dir: root });
  const spy = vi.spyOn(fs, 'readSync').mockImplementation(() => {
    throw error;
  });
  syncBuiltinESMExports();
  try {
    return reader.read(1, crc32(PAGE), new Uint8Array(PAGE_SIZE_BYTES), 0, file);
  } catch (thrown) {
    return thrown;
  } finally {
    spy.mockRestore();
    syncBuiltinESMExports();
  }
}

it('an error of the system counts as damage, also in a temporary file', () => {
  const error = Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO' });
  expect(errorOfRead(error, { descriptor: 1 })).toBeInstanceOf(DamagedPage);
  expect(fs.existsSync(join(root, 'quorate-checkpoint'))).toBe(true);
  expect(errorOfRead(error)).toBeInstanceOf(DamagedPage);
  expect(fs.existsSync(join(root, 'quorate-checkpoint'))).toBe(false);
});

it.each([
  new RangeError('start offset of Uint32Array should be a multiple of 4'),
  Object.assign(new RangeError('"length" is out of range'), { code: 'ERR_OUT_OF_RANGE' }),
])('a defect is not reported as damage, and the checkpoint stays: %s', (defect) => {
  expect(errorOfRead(defect)).toBe(defect);
  expect(errorOfRead(defect, { descriptor: 1 })).toBe(defect);
  expect(fs.existsSync(join(root, 'quorate-checkpoint'))).toBe(true);
});
