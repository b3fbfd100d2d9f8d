import { expect, test } from 'vitest';
import { SlowStatements } from './slow-statements.ts';

/** Lets an attempt fail, and returns the number of executions before the next attempt. */
function skipsAfterFailure(texts: SlowStatements): number {
  texts.add('long');
  expect(texts.skip('short')).toBe(false);
  let skips = 0;
  while (texts.skip('long')) skips++;
  return skips;
}

test('the skipped executions double with each failure, and halve with each success', () => {
  const texts = new SlowStatements();
  expect(Array.from({ length: 8 }, () => skipsAfterFailure(texts))).toEqual([
    1, 2, 4, 8, 16, 32, 64, 64,
  ]);
  for (let i = 0; i < 4; i++) expect(texts.skip('long')).toBe(false);
  expect(skipsAfterFailure(texts)).toBe(8);
});

test('when there are too many statements, the oldest is forgotten', () => {
  const texts = new SlowStatements();
  for (let i = 0; i <= 256; i++) texts.add(`text ${i}`);
  expect([texts.skip('text 0'), texts.skip('text 255'), texts.skip('text 256')]).toEqual([
    false,
    true,
    true,
  ]);
});
