import { expect, test } from 'vitest';
import { whyChangeWaits } from './column-change.ts';
import { type KnownMember, presenceOf } from './waits.ts';

function waitsBeside(member: Omit<KnownMember, 'id' | 'address'>): boolean {
  const presence = presenceOf([{ id: '2', address: 'b:1', ...member }], 0, () => 0);
  return whyChangeWaits('0002', presence) !== undefined;
}

test('a column change waits for a member that may run an earlier version, but not for C dqlite (MI13)', () => {
  expect(waitsBeside({ make: 'quorate', oldNames: true })).toBe(false);
  expect(waitsBeside({ make: 'c' })).toBe(false);
  expect(waitsBeside({ make: 'silent' })).toBe(false);
  expect(waitsBeside({ make: 'quorate' })).toBe(true);
  expect(waitsBeside({ make: 'unknown' })).toBe(true);
  expect(waitsBeside({ make: 'silent', wasQuorate: true })).toBe(true);
});
