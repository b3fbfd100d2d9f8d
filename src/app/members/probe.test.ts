import { describe, expect, test } from 'vitest';
import type { NodeStatusReport } from '../../client/index.ts';
import { type Member, type NodeId, QuorateError } from '../../common/base/index.ts';
import { probeMembers } from './probe.ts';

const MEMBERS: readonly Member[] = [1n, 2n, 3n].map((id) => ({
  id,
  address: `n${id}:1`,
  role: 'voter',
}));

/** A cluster with these nodes by address; 'c' = a C node. The weight of a node is its id. */
function cluster(found: Readonly<Record<string, NodeId | 'c'>>) {
  const at = (address: string): NodeId | 'c' => {
    const id = found[address];
    if (id === undefined) throw new QuorateError('CONNECTION_LOST', `nobody is at ${address}`);
    return id;
  };
  return {
    status: async (address: string) => {
      const id = at(address);
      if (id === 'c')
        throw new QuorateError('NOT_SUPPORTED', `${address} runs C dqlite rather than Quorate`);
      return { id, address } as NodeStatusReport;
    },
    describe: async (id: NodeId) => {
      const answering = at(MEMBERS.find((member) => member.id === id)?.address ?? '');
      return { failureDomain: 0, weight: answering === 'c' ? 100 : Number(answering) };
    },
  };
}

/** Returns what node 1 learns about node 2. */
async function second(asked: ReturnType<typeof cluster>): Promise<unknown> {
  const states = await probeMembers(asked, MEMBERS, { id: 1n, failureDomain: 0n, weight: 0n });
  return states[1];
}

describe('a member is', () => {
  test('online if it is found at its address', async () => {
    const state = await second(cluster({ 'n2:1': 2n }));
    expect(state).toMatchObject({ online: true, weight: 2n });
  });

  test('unhealthy if it answers, but its disk has stalled (M31)', async () => {
    const health = { caughtUpAgeMs: 0, roundTripAgeMs: 0, diskWaitMs: 6_000, limitMs: 5_000 };
    const asked = cluster({ 'n2:1': 2n });
    const status = async (address: string) => ({ ...(await asked.status(address)), health });
    expect(await second(asked)).toMatchObject({ isUnhealthy: false });
    expect(await second({ ...asked, status })).toMatchObject({ online: true, isUnhealthy: true });
  });

  test('offline if nobody answers, or if another node has its address: its role can be given away (M20)', async () => {
    for (const found of [{}, { 'n2:1': 9n }, { 'n1:1': 1n, 'n2:1': 9n, 'n3:1': 'c' as const }]) {
      const state = await second(cluster(found));
      expect(state).toMatchObject({ id: 2n, online: false });
    }
  });

  test('asked at the address of another member if the two were exchanged', async () => {
    const state = await second(cluster({ 'n2:1': 3n, 'n3:1': 2n }));
    expect(state).toMatchObject({ id: 2n, online: true, weight: 2n });
  });

  test('taken for itself if a C dqlite node answers, since that does not report its id', async () => {
    const state = await second(cluster({ 'n2:1': 'c' }));
    expect(state).toMatchObject({ online: true, weight: 100n });
  });
});
