import { expect, test } from 'vitest';
import { overriding } from '../../../../proof/sim/twins/overriding.ts';
import { Cluster } from '../../../../test/support/node/cluster.ts';
import type { Connection, ConnectionEvents } from '../../../common/base/index.ts';

/**
 * Returns a function after which the open connections of a member carry nothing more, not even their end. With an error
 * code, their accepting sides end with it, as when TCP's keep-alive gives up. It never does on a side with unsent data.
 */
function withChangingAddress(cluster: Cluster, id: bigint) {
  const { address } = cluster.process(id);
  const open = new Map<Connection, ConnectionEvents>();
  for (const each of [1n, 2n, 3n]) {
    cluster.process(each).accepted = (connection) => {
      if (each !== id && connection.remoteAddress !== address) return connection;
      const start = (events: ConnectionEvents) => {
        open.set(connection, events);
        connection.start({
          data: (bytes) => open.has(connection) && events.data(bytes),
          close: (reason) => open.delete(connection) && events.close(reason),
        });
      };
      return overriding(connection, { start });
    };
  }
  return (code: string | undefined) => {
    const dead = [...open.values()];
    open.clear();
    if (code === undefined) return;
    for (const events of dead) events.close(Object.assign(new Error(code), { code }));
  };
}

// Whoever replaces its connection first is heard again, which must not make the other keep a dead one.
test.each([
  ['the leader', undefined, [3n]],
  ['the member', undefined, [1n, 2n]],
  ['the leader', 'ETIMEDOUT', [3n]],
  ['the member', 'ETIMEDOUT', [1n, 2n]],
  ['the leader', 'EHOSTUNREACH', [3n]],
])(
  'a member whose IP address changes gets the log again if %s reconnects first (keep-alive: %s)',
  async (_, code, slower) => {
    const cluster = new Cluster();
    for (const id of slower) cluster.process(id).electionTimeoutMs = 400;
    const change = withChangingAddress(cluster, 3n);
    await cluster.three();
    await cluster.run(1_000);
    change(code);
    await cluster.run(6_000);
    await cluster.execute(1n, 'SET a 1');
    await cluster.run(100);
    const { lastIndex, followers } = cluster.node(1n).status();
    expect(followers.find(({ id }) => id === 3n)?.match).toBe(lastIndex);
  },
);
