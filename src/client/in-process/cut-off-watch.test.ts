import { expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import { CutOffWatch } from './cut-off-watch.ts';

function watching() {
  const clock = new TestClock();
  const watch = new CutOffWatch(clock, async () => true);
  const released: number[] = [];
  const begin = (number: number) => {
    const giveUp = () => {
      released.push(number);
      watch.remove(read);
    };
    const read = { position: 0, callEnded: giveUp, giveUp };
    watch.add(read);
    return read;
  };
  return { clock, watch, released, begin };
}

test('releases exactly the reads that still wait, in whatever order the others have ended', async () => {
  const { clock, watch, released, begin } = watching();
  const reads = [0, 1, 2, 3, 4, 5].map(begin);
  for (const ended of [5, 0, 2, 2, 5]) watch.remove(reads[ended]);
  await clock.advance(400);
  expect(released.toSorted()).toEqual([1, 3, 4]);
  await clock.advance(200);
  expect(clock.timers).toBe(0);
});

test('releases no reads that each end soon, although one is always waiting', async () => {
  const { clock, watch, released, begin } = watching();
  let last = begin(0);
  for (let number = 1; number < 20; number++) {
    await clock.advance(150);
    const next = begin(number);
    watch.remove(last);
    last = next;
  }
  expect(released).toEqual([]);
});
