import process from 'node:process';
import { afterEach, expect, test, vi } from 'vitest';
import { withWaitingNotice } from './waiting-notice.ts';

afterEach(() => vi.useRealTimers());

test('after a long wait the user learns which servers do not answer, unless one has answered', async () => {
  vi.useFakeTimers();
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const ask = (run: (answered: () => void) => Promise<string>): Promise<string> =>
    withWaitingNotice(['127.0.0.1:1', '127.0.0.1:2'], run);
  const late = (): Promise<string> =>
    new Promise((resolve) => {
      setTimeout(() => resolve('late'), 5_000);
    });
  const answeredAtOnce = (answered: () => void): Promise<string> => {
    answered();
    return late();
  };
  const calls = [ask(() => Promise.resolve('soon')), ask(answeredAtOnce)];
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await Promise.all(calls)).toEqual(['soon', 'late']);
  expect(write).not.toHaveBeenCalled();
  const silent = ask(late);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(await silent).toBe('late');
  const text = 'quorate: waiting for an answer from 127.0.0.1:1, 127.0.0.1:2\n';
  expect(write.mock.calls).toEqual([[text]]);
  write.mockRestore();
});
