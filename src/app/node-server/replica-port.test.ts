import { expect, test, vi } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import { listenAsReplica } from './replica-port.ts';

/** Opens the port on a network whose first attempts to listen fail with these codes. */
async function open(...codes: string[]) {
  const clock = new TestClock();
  const close = vi.fn(async () => undefined);
  const listen = vi.fn(async (address: string) => {
    const code = codes.shift();
    if (code !== undefined) throw Object.assign(new Error(code), { code });
    return { address, close };
  });
  const log = vi.fn();
  const port = await listenAsReplica({ network: { listen }, clock }, 'pod:1', vi.fn(), log);
  return { port, clock, listen, close, log };
}

test('a replica starts without its port, and opens it once it can', async () => {
  const { port, clock, close, log } = await open('ENOTFOUND', 'EADDRNOTAVAIL');
  expect(log).toHaveBeenLastCalledWith('warn', expect.stringContaining('without a port'));
  await expect
    .poll(async () => {
      await clock.advance(1_000);
      return log.mock.lastCall?.[1];
    })
    .toContain('now listens on pod:1');
  await port.close();
  expect(close).toHaveBeenCalledOnce();
});

test('a closed replica no longer tries', async () => {
  const { port, clock, listen } = await open('EACCES');
  await port.close();
  await clock.advance(5_000);
  expect(listen).toHaveBeenCalledOnce();
});

test('a port that another process has is an error', async () => {
  await expect(open('EADDRINUSE')).rejects.toMatchObject({ code: 'ADDRESS_IN_USE' });
});
