import { expect, test } from 'vitest';
import { type CopyPosition, type Setbacks, setbacksAfter } from './setbacks.ts';

const LEADERS = 100;

/** Lets a new leader begin each minute, and get as far as `endOf` says. Returns the number of the one that gives up. */
function givenUpBy(endOf: (leader: number) => CopyPosition): number | undefined {
  let recorded: { reached?: number; setbacks?: Setbacks | undefined } = {};
  for (let leader = 0; leader < LEADERS; leader++) {
    for (const batch of [{ reached: 1, isReady: false, isFirstBatch: true }, endOf(leader)]) {
      try {
        const setbacks = setbacksAfter('2', recorded, batch, leader * 60_000);
        recorded = { reached: batch.reached, setbacks };
      } catch (error) {
        expect(error).toMatchObject({ code: 'MIGRATION_STUCK' });
        return leader;
      }
    }
  }
  return undefined;
}

test('a migration is given up by the twentieth leader after the one that got furthest (ML5)', () => {
  expect(givenUpBy(() => ({ reached: 50, isReady: false }))).toBe(20);
  expect(givenUpBy((leader) => ({ reached: leader === 7 ? 90 : 50, isReady: false }))).toBe(27);
});

test('it goes on while some leaders get further than all before them', () => {
  const endOf = (leader: number) => ({ reached: 50 + Math.floor(leader / 15), isReady: false });
  expect(givenUpBy(endOf)).toBeUndefined();
});

test('a complete copy may wait for older instances under any number of leaders', () => {
  expect(givenUpBy(() => ({ reached: 50, isReady: true }))).toBeUndefined();
});
