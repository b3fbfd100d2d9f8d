import { expect, test } from 'vitest';
import { SlowStatements } from './slow-statements.ts';

test('a slow statement skips the fast path 64 times, and other statements do not', () => {
  const texts = new SlowStatements();
  texts.add('long');
  for (let i = 0; i < 64; i++)
    expect([texts.skip('long'), texts.skip('short')]).toEqual([true, false]);
  expect(texts.skip('long')).toBe(false);
});

test('when there are too many statements, the latest is remembered', () => {
  const texts = new SlowStatements();
  for (let i = 0; i <= 256; i++) texts.add(`text ${i}`);
  expect([texts.skip('text 0'), texts.skip('text 255'), texts.skip('text 256')]).toEqual([
    false,
    false,
    true,
  ]);
});
