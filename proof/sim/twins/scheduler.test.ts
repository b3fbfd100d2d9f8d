import { expect, test } from 'vitest';
import { ProcessClock, Scheduler } from './scheduler.ts';

test('a timer that a pause has delayed can still be cancelled', () => {
  const scheduler = new Scheduler();
  const clock = new ProcessClock(scheduler);
  const fired: number[] = [];
  clock.pause(100);
  const [first] = [10, 20].map((ms) => clock.after(ms, () => fired.push(ms)));
  clock.after(5, () => first.cancel());
  while (scheduler.step(200));
  expect(fired).toEqual([20]);
});
