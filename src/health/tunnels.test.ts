import { expect, test } from 'vitest';
import { MEMBERS, stateOf } from '../../test/support/health/answers.ts';
import type { StatusReport } from '../client/index.ts';
import { QuorateError } from '../common/base/index.ts';
import { askMembers } from './ask.ts';
import { assessCluster } from './health.ts';

/** A single node of another cluster, at the address of the first member. */
const STRANGER = {
  ...stateOf(1n),
  id: 9n,
  leader: { id: 9n, address: MEMBERS[0].address },
  members: [{ ...MEMBERS[0], id: 9n }],
  followers: [],
};

async function statusThrough(entry: string, nodes: Record<string, StatusReport>) {
  const status = async (address: string) => {
    if (address in nodes) return nodes[address];
    throw new QuorateError('TIMEOUT', 'no answer');
  };
  const cluster = { status, members: async () => [] };
  return assessCluster(await askMembers(cluster, [entry], async () => undefined));
}

test('a development node beside a tunnel is no split brain', async () => {
  const nodes = { 'localhost:7001': stateOf(2n), [MEMBERS[0].address]: STRANGER };
  const { summary, members } = await statusThrough('localhost:7001', nodes);
  expect(summary).toMatch(/^STATE UNKNOWN/);
  expect(JSON.stringify(members.map(({ problem }) => problem))).not.toMatch(/rename|empty data/);
});

test("without a tunnel, another cluster at a member's address is one", async () => {
  const nodes = { 'localhost:9002': stateOf(2n), [MEMBERS[0].address]: STRANGER };
  expect((await statusThrough('localhost:9002', nodes)).summary).toMatch(/^SPLIT BRAIN/);
});

test('a spare leads to the members that the leader has told it', async () => {
  const spare = { id: 4n, address: 'spare:9001', role: 'spare' } as const;
  const members = [...MEMBERS, spare];
  const voters = MEMBERS.map(({ id, address }) => [address, { ...stateOf(id), members }]);
  const own = { ...stateOf(2n), ...spare, role: 'follower', memberRole: 'spare' } as const;
  const { summary } = await statusThrough('gw:7001', {
    ...Object.fromEntries(voters),
    'gw:7001': { ...own, leader: undefined, members: [], membersAtLeader: members },
  });
  expect(summary).toContain('3 of 3 voters are healthy');
});
