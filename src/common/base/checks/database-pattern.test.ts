import { expect, test } from 'vitest';
import { matchesDatabase } from '../index.ts';

test.each([
  ['app', 'app', true],
  ['app', 'app2', false],
  ['*', 'app', true],
  ['customer-*', 'customer-17', true],
  ['customer-*', 'customer-', true],
  ['customer-*', 'my-customer-17', false],
  ['*-eu', 'customer-eu', true],
  ['a*b*c', 'a1b2c', true],
  ['a*b*c', 'abc', true],
  ['a*b*c', 'ac', false],
  ['ab*ba', 'aba', false],
  ['a*bc*c', 'abc', false],
  ['customer.*', 'customer-17', false],
  ['*', '_quorate-tokens', false],
  ['_quorate*', '_quorate-tokens', false],
  ['_quorate-tokens', '_quorate-tokens', true],
])('the pattern %s and the database %s: %s', (pattern, name, isMatch) => {
  expect(matchesDatabase(pattern, name)).toBe(isMatch);
});
