import { expect, test } from 'vitest';
import { encodeFrames, type LentVersion } from '../../../common/wire/index.ts';
import { freshCounters } from '../../engine/index.ts';
import { STAGED_BYTES_MAX, StagedChanges } from './staged-changes.ts';

const NONE = {
  loanNumber: 3,
  epoch: 1,
  sequence: 2,
  counters: freshCounters(),
  command: undefined,
};
const LIMITS = { databasePages: 99, entryPages: 2, takesDelta: false, idleMs: 0 };
const LENT: LentVersion = { ...NONE, ...LIMITS, root: 1, pages: 9, change: 1, schema: 1, index: 1 };
const part = (...pages: number[]) => ({ ...NONE, command: encodeFrames('a', pages, () => {}) });

test.each([
  ['ascend', 4, true],
  ['repeat', 3, false],
  ['lie beyond the end', 10, false],
])('parts whose pages %s are judged together (M17)', (_, page, isValid) => {
  const [moving, saved] = [new StagedChanges('a', LENT), new StagedChanges('a', LENT)];
  for (const staged of [moving, saved]) expect(staged.add(part(2, 3))).toBe(true);
  expect(moving.complete(part(page)) !== undefined).toBe(isValid);
  expect(saved.add({ ...part(page), savepoint: 's' })).toBe(isValid);
});

test('refuses the parts of another loan, and those beyond its limit', () => {
  const staged = new StagedChanges('a', LENT);
  expect(staged.add({ ...part(2), loanNumber: 4 })).toBe(false);
  const half = { ...NONE, command: new Uint8Array(STAGED_BYTES_MAX / 2) };
  expect([staged.add(half), staged.add(half)]).toEqual([true, false]);
});
