import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import type { Value } from '../../common/base/index.ts';
import { RowSpool } from './row-spool.ts';

const root = directoryForFile('spool');
const batch = (n: number): Value[][] => [
  [n, -0, 2n ** 63n - 1n, null, 'é😀\0'.repeat(n), new Uint8Array(n).fill(n)],
];

test.for([
  ['a file', root],
  ['memory, if there can be no file', join(root, 'missing')],
])('batches come back from %s', ([, directory]) => {
  const spool = new RowSpool(directory);
  const batches = [1, 7, 5_000, 33].map(batch);
  for (const rows of batches) spool.push(rows);
  expect(readdirSync(root)).toEqual([]);
  expect(batches.map(() => spool.shift())).toEqual(batches);
  expect(spool.shift()).toBeUndefined();
  spool.clear();
});
