import { expect, test } from 'vitest';
import { TextCache } from './text-cache.ts';

const textOf = (n: number, length: number): string => String(n).padEnd(length);

test('it keeps a thousand texts of an ORM, until it is cleared', () => {
  const cache = new TextCache<number>();
  const numbers = Array.from({ length: 1_000 }, (_, n) => n);
  for (const n of numbers) cache.set(textOf(n, 700), n);
  expect(numbers.map((n) => cache.get(textOf(n, 700)))).toEqual(numbers);
  cache.clear();
  expect(cache.get(textOf(0, 700))).toBeUndefined();
});

test.for([10, 5_000])('a repeated text outlasts others of %i characters', (length) => {
  const cache = new TextCache<number>();
  cache.set('repeated', -1);
  for (let n = 0; n < 10_000; n++) {
    cache.set(textOf(n, length), n);
    if (n % 100 === 0) expect(cache.get('repeated')).toBe(-1);
  }
  expect(cache.get(textOf(0, length))).toBeUndefined();
});

test('a huge text is not kept', () => {
  const cache = new TextCache<number>();
  cache.set(textOf(1, 2_000_000), 1);
  expect(cache.get(textOf(1, 2_000_000))).toBeUndefined();
});
