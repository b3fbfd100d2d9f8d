import { expect, test } from 'vitest';
import { comparable } from './northwind.ts';

const LINES = [{ name: 'a' }, { name: 'b' }];
const ORDER = { total: 0.3, details: LINES };

test('answers may differ in rounding, and in an order that the query leaves open', () => {
  expect(comparable({ total: 0.1 + 0.2, details: LINES.toReversed() })).toBe(comparable(ORDER));
});

test.each([
  ['a cent', { total: 0.31 }],
  ['a type', { total: '0.30' }],
  ['a missing row', { details: LINES.slice(1) }],
  ['a nested value', { details: [{ name: 'a' }, { name: null }] }],
])('answers that differ in %s are told apart', (_, change) => {
  expect(comparable({ ...ORDER, ...change })).not.toBe(comparable(ORDER));
});

test("the order of a page's rows counts", () => {
  expect(comparable(LINES.toReversed(), true)).not.toBe(comparable(LINES, true));
});
