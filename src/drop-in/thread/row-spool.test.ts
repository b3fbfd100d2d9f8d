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
])('the rows beyond the limit come back from %s', ([, directory]) => {
  const spool = new RowSpool(1, directory);
  const offer = spool.begin();
  const sizes = [1, 7, 5_000, 33];
  expect(sizes.map((n) => offer(batch(n)))).toEqual([false, true, true, true]);
  expect(readdirSync(root)).toEqual([]);
  expect(sizes.map(() => spool.shift())).toEqual([...sizes.slice(1).map(batch), undefined]);
  spool.close();
});

test('a new attempt replaces the rows of an earlier one, also those that arrive late', () => {
  const spool = new RowSpool(1, root);
  const lost = spool.begin();
  for (const n of [1, 2]) lost(batch(n));
  const offer = spool.begin();
  expect(spool.hasRows).toBe(false);
  for (const n of [3, 4]) offer(batch(n));
  lost(batch(5));
  spool.complete();
  spool.begin()(batch(6));
  expect([spool.shift(), spool.shift()]).toEqual([batch(4), undefined]);
  spool.close();
});
