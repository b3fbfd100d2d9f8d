import { once } from 'node:events';
import { createServer, Server } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import { noteOpened } from '../bridge/index.ts';
import { watchServers } from './watch-servers.ts';

const { listen } = Server.prototype;

afterEach(() => {
  Server.prototype.listen = listen;
});

/** Returns the warnings after two servers have listened for a minute, unless `meanwhile` closes them. */
async function warningsAfter(meanwhile: (server: Server) => void): Promise<string[]> {
  const clock = new TestClock();
  const warnings: string[] = [];
  watchServers(clock, (message) => warnings.push(message));
  const servers = [createServer(), createServer()];
  for (const server of servers) await once(server.listen(0, '127.0.0.1'), 'listening');
  servers.forEach(meanwhile);
  await clock.advance(60_000);
  for (const server of servers) server.close();
  Server.prototype.listen = listen;
  return warnings;
}

test('a process is warned once if it keeps serving, unless it has opened a database', async () => {
  expect(await warningsAfter(() => undefined)).toEqual([expect.stringContaining('no database')]);
  expect(await warningsAfter((server) => server.close())).toEqual([]);
  expect(await warningsAfter(noteOpened)).toEqual([]);
});
