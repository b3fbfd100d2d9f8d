import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { PAGE_SIZE_BYTES, QuorateError } from '../../base/index.ts';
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
