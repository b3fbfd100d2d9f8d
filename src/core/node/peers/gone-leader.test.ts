import { expect, test } from 'vitest';
import { Cluster } from '../../../../test/support/node/cluster.ts';
import { hangUp, type NodeId } from '../../../common/base/index.ts';
import type { RaftEvent } from '../../raft/index.ts';
import { type SendingNode, Transport } from './transport.ts';

const LEADER = '10.0.0.1:9000';
const SELF = '10.0.0.2:9000';

/** The leaders that a follower reports as gone within a second after a connection to `peer` has broken. */
async function told(happens: (cluster: Cluster) => void, peer: NodeId = 1n): Promise<NodeId[]> {
  const cluster = new Cluster();
  const gone: NodeId[] = [];
  await cluster.until(cluster.network.at(LEADER).listen(LEADER, hangUp));
  const transport = new Transport({
    options: { network: cluster.network.at(SELF), clock: cluster.scheduler },
    timers: { electionTimeoutMs: 100 },
    leader: { id: 1n, address: LEADER },
    consensus: { step: (event: RaftEvent) => event.kind === 'gone' && gone.push(event.peer) },
  } as unknown as SendingNode);
  happens(cluster);
  transport.unreachable(peer);
  transport.unreachable(peer);
  await cluster.run(1_000);
  return gone;
}

test('a leader whose process has ended is reported as gone, once', async () => {
  expect(await told((cluster) => cluster.network.kill(LEADER))).toEqual([1n]);
});

test('a leader whose port closes a little later than its connections is reported as gone too', async () => {
  const late = (cluster: Cluster): void => {
    cluster.scheduler.after(20, () => cluster.network.kill(LEADER));
  };
  expect(await told(late)).toEqual([1n]);
});

test('a leader that listens, or cannot be reached, is not reported as gone', async () => {
  expect(await told(() => undefined)).toEqual([]);
  expect(await told((cluster) => cluster.network.cut(SELF, LEADER))).toEqual([]);
});

test('a peer that does not lead is not probed', async () => {
  expect(await told((cluster) => cluster.network.kill(LEADER), 3n)).toEqual([]);
});
