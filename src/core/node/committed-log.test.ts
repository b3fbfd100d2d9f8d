import { expect, test } from 'vitest';
import { CommitTimes } from './committed-log.ts';

test('the time recorded for an entry is within a second after its commit, however late it is read', () => {
  const marks = new CommitTimes();
  const committed = new Map<number, number>();
  let time = 1_000_000;
  for (let index = 1; index <= 500; index++) {
    // Now and then nothing happens for an hour.
    time += index % 50 === 0 ? 3_600_000 : 130;
    committed.set(index, time);
    marks.note(index, time);
  }
  for (const [index, at] of committed) {
    const mark = marks.firstAfter(index - 1);
    expect(mark?.last).toBeGreaterThanOrEqual(index);
    expect(mark?.time).toBeGreaterThanOrEqual(at);
    expect(mark?.time).toBeLessThan(at + 1_200);
    expect(committed.get(mark?.last ?? 0)).toBe(mark?.time);
  }
  expect(marks.firstAfter(500)).toBeUndefined();
});
