import { expect, test } from 'vitest';
import { hangUp, type NodeId } from '../../../common/base/index.ts';
import type { RaftEvent } from '../../raft/index.ts';
import { Cluster } from '../testing/cluster.ts';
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

test('a process that has ended is gone, and that is told once', async () => {
  expect(await told((cluster) => cluster.network.kill(LEADER))).toEqual([1n]);
});

test('one whose port closes a little later than its connections, too', async () => {
  const late = (cluster: Cluster): void => {
    cluster.scheduler.after(20, () => cluster.network.kill(LEADER));
  };
  expect(await told(late)).toEqual([1n]);
});

test('one that listens, or cannot be reached, is not', async () => {
  expect(await told(() => undefined)).toEqual([]);
  expect(await told((cluster) => cluster.network.cut(SELF, LEADER))).toEqual([]);
});

test('nobody asks for a peer that does not lead', async () => {
  expect(await told((cluster) => cluster.network.kill(LEADER), 3n)).toEqual([]);
});
