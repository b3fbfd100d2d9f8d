import { expect, it } from 'vitest';
import { requireStack } from './stack.ts';

/** Takes at least 8 bytes for each argument of each call. */
function fill(calls: number, ...values: number[]): number {
  return calls === 0 ? values.length : fill(calls - 1, ...values);
}

it('32 KB fit on the stack if the check does not throw', () => {
  const values = new Array<number>(100).fill(0);
  const found = { room: 0, none: 0, wrong: 0 };
  const descend = (): void => {
    try {
      descend();
    } catch {
      // The end of the stack: on the way up there is a little more room at each level.
    }
    if (found.room >= 100) return;
    try {
      requireStack();
    } catch {
      found.none++;
      return;
    }
    found.room++;
    try {
      fill(40, ...values);
    } catch {
      found.wrong++;
    }
  };
  descend();
  expect(found).toMatchObject({ room: 100, wrong: 0 });
  expect(found.none).toBeGreaterThan(0);
});
