import { expect, test } from 'vitest';
import { overriding } from '../../../../proof/sim/twins/overriding.ts';
import { Cluster } from '../../../../test/support/node/cluster.ts';
import type { ConnectionEvents } from '../../../common/base/index.ts';

/** Returns a function after which the open connections of a member carry nothing more, not even their end. */
function withChangingAddress(cluster: Cluster, id: bigint) {
  const { address } = cluster.process(id);
  let changes = 0;
  for (const each of [1n, 2n, 3n]) {
    cluster.process(each).accepted = (connection) => {
      if (each !== id && connection.remoteAddress !== address) return connection;
      const since = changes;
      const start = (events: ConnectionEvents) =>
        connection.start({
          data: (bytes) => since === changes && events.data(bytes),
          close: (reason) => since === changes && events.close(reason),
        });
      return overriding(connection, { start });
    };
  }
  return () => changes++;
}

// Whoever replaces its connection first is heard again, which must not make the other keep a dead one.
test.each([
  ['the leader', [3n]],
  ['the member', [1n, 2n]],
])(
  'a member whose IP address changes gets the log again if %s reconnects first',
  async (_, slower) => {
    const cluster = new Cluster();
    for (const id of slower) cluster.process(id).electionTimeoutMs = 400;
    const change = withChangingAddress(cluster, 3n);
    await cluster.three();
    await cluster.run(1_000);
    change();
    await cluster.run(6_000);
    await cluster.execute(1n, 'SET a 1');
    await cluster.run(100);
    const { lastIndex, followers } = cluster.node(1n).status();
    expect(followers.find(({ id }) => id === 3n)?.match).toBe(lastIndex);
  },
);
