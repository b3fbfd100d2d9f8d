import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';
import { onAbort } from './abort.ts';

test('any number of calls share one listener, and finished calls are not notified', () => {
  const controller = new AbortController();
  const { signal } = controller;
  const heard: number[] = [];
  const leave = Array.from({ length: 30 }, (_, i) => onAbort(signal, () => heard.push(i)));
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  for (const each of leave.slice(0, 28)) each();
  leave[0]();
  controller.abort();
  expect(heard).toEqual([28, 29]);
  for (const each of leave) each();
  expect(getEventListeners(signal, 'abort')).toHaveLength(0);
});

test('the listener is removed with the last call, and added again for the next one', () => {
  const controller = new AbortController();
  const { signal } = controller;
  let heard = 0;
  onAbort(signal, () => heard++)();
  expect(getEventListeners(signal, 'abort')).toHaveLength(0);
  onAbort(signal, () => heard++);
  controller.abort();
  expect(heard).toBe(1);
  onAbort(undefined, () => heard++)();
});
