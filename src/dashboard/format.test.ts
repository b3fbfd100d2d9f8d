import { expect, test } from 'vitest';
import { durationText, numberText } from './format.ts';

test('a small measurement is not rounded to zero', () => {
  expect([0, 0.04, 2.54, 1234.5].map(numberText)).toEqual(['0', '0.04', '2.5', '1,235']);
  expect([0.04, 12.3].map(durationText)).toEqual(['0.04 ms', '12 ms']);
});
