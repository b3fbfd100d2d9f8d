import { expect, test } from 'vitest';
import { answering, MEMBERS, stateOf } from '../../test/support/health/answers.ts';
import type { NodeStatusReport } from '../client/index.ts';
import { logIndex, type Member } from '../common/base/index.ts';
import { askMembers } from './ask.ts';
import { assessCluster } from './health.ts';
import { foreignAddresses, splitBrainWarning } from './split-brain.ts';
import { newestMembers, type StatusReply } from './status-reply.ts';

/** Returns the message of node 1 if node 2 reports these members. */
function said(
  members: readonly Member[],
  others: readonly (readonly [string, StatusReply])[] = [],
) {
  const answers = new Map([answering(2n, { members }), ...others]);
  const foreign = foreignAddresses(1n, answers);
  return foreign.length === 0 ? undefined : splitBrainWarning(1, foreign);
}

test('a server that this node should have joined has another cluster', () => {
  const text = said(MEMBERS.slice(1));
  expect(text).toMatch(
    /^there are two clusters: .*of size 1, but a different cluster answers at 127.0.0.1:9002/,
  );
});

test('servers that are silent, wait to join, or know this node, have no other cluster', () => {
  const silent = { kind: 'none', reason: 'ECONNREFUSED' } as const;
  expect(said([], [['127.0.0.1:9003', silent]])).toBeUndefined();
  expect(said(MEMBERS)).toBeUndefined();
});

/** The state of a node that leads a cluster of its own. */
function alone(id: bigint): Partial<NodeStatusReport> {
  const members = MEMBERS.filter((member) => member.id === id);
  return { members, role: 'leader', leader: members[0], followers: [] };
}

function assess(...replies: readonly (readonly [string, StatusReply])[]) {
  const answers = new Map(replies);
  return assessCluster({ members: newestMembers(answers.values()), answers });
}

test('the status of a split begins with it, and gives no node the advice to rejoin', () => {
  const silent = ['127.0.0.1:9003', { kind: 'none', reason: 'ECONNREFUSED' }] as const;
  const health = assess(answering(1n, alone(1n)), answering(2n, alone(2n)), silent);
  expect(health).toMatchObject({ ok: false, reads: false, writes: true });
  expect(health.summary).toMatch(
    /^SPLIT BRAIN: 2 separate clusters answer \(127.0.0.1:9001 \| 127.0.0.1:9002\)\. Delete no data directory.*back up each cluster/,
  );
  expect(health.members.map(({ problem }) => problem)).toEqual([
    'belongs to the cluster of 127.0.0.1:9001, which accepts writes',
    'belongs to the cluster of 127.0.0.1:9002, which accepts writes',
    'does not answer (ECONNREFUSED)',
  ]);
});

test('the old cluster beside a recovered member is a split, but a removed member is none', () => {
  const split = assess(answering(3n), answering(2n, alone(2n)), answering(1n));
  expect(split.summary).toContain('(127.0.0.1:9002 | 127.0.0.1:9001, 127.0.0.1:9003)');
  const members = MEMBERS.slice(0, 2);
  const shrunk = assess(answering(1n, { members }), answering(2n, { members }), answering(3n));
  expect(shrunk.summary).toMatch(/^reads and writes work/);
  expect(shrunk.warnings).toEqual([
    expect.stringContaining('do not delete the data directory of 127.0.0.1:9003'),
  ]);
});

test('restored nodes that wait are reported as such', () => {
  const bootstrap = { peers: [], held: 'no answer from 127.0.0.1:9003' };
  const held = (id: bigint) =>
    answering(id, { ...alone(id), role: 'follower', leader: undefined, bootstrap });
  expect(assess(held(1n), held(2n)).summary).toMatch(/^SPLIT BRAIN PREVENTED: .*none accepts/);
  expect(assess(held(1n)).members[0].problem).toBe(`is waiting for its peers: ${bootstrap.held}`);
});

test('a cluster that a member has found is asked too', async () => {
  const [first, second] = MEMBERS.map(({ address }) => address);
  const status = async (address: string) =>
    address === first
      ? stateOf(1n, { ...alone(1n), otherClusters: [second] })
      : stateOf(2n, alone(2n));
  const asked = await askMembers(
    { status, members: async () => [] },
    [first],
    async () => undefined,
  );
  expect(assessCluster(asked).summary).toMatch(/^SPLIT BRAIN/);
});

test('a removed node that is asked alone does not hide the current members', async () => {
  const members = MEMBERS.slice(0, 2);
  const states = [
    stateOf(1n, { members }),
    stateOf(2n, { members }),
    stateOf(3n, { commit: logIndex(10), leader: undefined }),
  ];
  const status = async (address: string) =>
    states[MEMBERS.findIndex((each) => each.address === address)];
  const asked = await askMembers(
    { status, members: async () => [] },
    [MEMBERS[2].address],
    async () => undefined,
  );
  expect(asked.members).toEqual(members);
});
