import { afterEach, expect, test, vi } from 'vitest';
import { RestoreProgress } from './restore-progress.ts';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test('without a terminal, a long restore logs its progress now and then, and a short one does not', () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
  const logged = vi.spyOn(console, 'error').mockImplementation(() => undefined);
  const progress = new RestoreProgress();
  progress.phase = 'reading backups';
  vi.advanceTimersByTime(14_000);
  expect(logged).not.toHaveBeenCalled();
  vi.advanceTimersByTime(2_000);
  progress.pagesOf('app')(10, 10);
  vi.advanceTimersByTime(15_000);
  progress.close();
  vi.advanceTimersByTime(60_000);
  expect(logged.mock.calls.flat()).toEqual([
    'quorate: reading backups (15 s)',
    'quorate: app: committing (30 s)',
  ]);
});
