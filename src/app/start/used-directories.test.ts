import { expect, test } from 'vitest';
import { useDirectory } from './used-directories.ts';

test('a directory used by a node of this process is refused, even to code that was loaded again', async () => {
  const leave = useDirectory('/data/1');
  const again = new URL('used-directories.ts?again', import.meta.url).href;
  const reloaded: typeof import('./used-directories.ts') = await import(again);
  expect(reloaded.useDirectory).not.toBe(useDirectory);
  expect(() => reloaded.useDirectory('/data/1')).toThrow(
    expect.objectContaining({
      code: 'DIRECTORY_LOCKED',
      message: expect.stringMatching(
        /this process is already running a node on \/data\/1.*hot-reload/,
      ),
    }),
  );
  reloaded.useDirectory('/data/2')();
  leave();
  const leaveAgain = reloaded.useDirectory('/data/1');
  leave();
  expect(() => useDirectory('/data/1')).toThrow(/already/);
  leaveAgain();
});
