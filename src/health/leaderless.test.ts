import { expect, test } from 'vitest';
import { answering, MEMBERS, stateOf } from '../../test/support/health/answers.ts';
import type { NodeStatusReport } from '../client/index.ts';
import type { Member, Role } from '../common/base/index.ts';
import { diagnoseLeaderless, type LeaderlessDiagnosis } from './leaderless.ts';
import type { StatusReply } from './status-reply.ts';

/** The conclusion of node 3, which hears no leader; `listed`: members according to the others' leader. */
function standing(
  listed: readonly Member[] | undefined,
  own: Partial<NodeStatusReport> = {},
  others: readonly (readonly [string, StatusReply])[] = [],
): LeaderlessDiagnosis {
  const led =
    listed === undefined ? ({ role: 'follower', leader: undefined } as const) : { members: listed };
  const answers = new Map([answering(1n, led), ...others]);
  const state = stateOf(3n, { leader: undefined, ...own });
  return diagnoseLeaderless(state, { members: listed ?? MEMBERS, answers });
}

const withRole = (role: Role): readonly Member[] =>
  MEMBERS.map((member) => (member.id === 3n ? { ...member, role } : member));
const silent = (id: bigint): readonly [string, StatusReply] => [
  `127.0.0.1:900${id}`,
  { kind: 'none', reason: 'ECONNREFUSED' },
];

test('without a majority it gives the same advice as `quorate status`, and names the missing members', () => {
  const { why, isCertain } = standing(undefined, {}, [silent(1n), silent(2n)]);
  expect(why).toMatch(
    /^there is no leader, so queries have to wait: NO MAJORITY: 1 of 3 voters are reachable, but a majority is 2.*quorate recover/,
  );
  expect(why).toContain('127.0.0.1:9001 does not answer (ECONNREFUSED): restart the node');
  expect(isCertain).toBe(false);
});

test('a wrong certificate is reported as the definite cause, and no recovery is advised', () => {
  const refused = ['127.0.0.1:9001', { kind: 'refused', reason: 'self-signed' }] as const;
  const { why, isCertain } = standing(undefined, {}, [refused, silent(2n)]);
  expect(isCertain).toBe(true);
  expect(why).toMatch(
    /a different TLS certificate from the other nodes \(self-signed\).*--cert and --key/,
  );
  expect(why).not.toContain('recover');
});

test('a removed member is told how to return', () => {
  const { why } = standing(MEMBERS.slice(0, 2));
  expect(why).toMatch(
    /^this node cannot serve clients: it was removed from its cluster.*a new, empty data directory.*--join 127/,
  );
});

test('if another cluster has the old addresses, nobody is told to empty a directory', () => {
  const others = MEMBERS.slice(0, 2).map((member) => ({ ...member, id: member.id + 6n }));
  const { why } = standing(others);
  expect(why).toContain('a different cluster answers at 127.0.0.1:9001, 127.0.0.1:9002');
});

test('a member learns that it is a spare, even if it missed its demotion or never had a log', () => {
  const told = { isSpare: true, why: undefined };
  expect(standing(withRole('spare'))).toMatchObject(told);
  expect(standing(withRole('spare'), { memberRole: undefined, members: [] })).toMatchObject(told);
});

test('a node that has not joined yet gets no diagnosis', () => {
  const waiting = { memberRole: undefined, members: [] };
  expect(standing(MEMBERS.slice(0, 2), waiting).why).toBeUndefined();
  expect(standing(undefined, waiting)).toMatchObject({ isSpare: undefined, why: undefined });
});

test('a member that is listed but not reached by the leader says so', () => {
  expect(standing(MEMBERS).why).toBe(
    'this node cannot serve clients: the cluster has a leader, but the leader cannot reach this node',
  );
});

test('a member with a changed address is told its listed one, and a clone is not told to remove the original', () => {
  const moved = { address: '127.0.0.1:9009' };
  const text = /expects the node at 127.0.0.1:9003, not at 127.0.0.1:9009.*cluster remove 3/;
  expect(standing(MEMBERS, moved).why).toMatch(text);
  const { why } = standing(MEMBERS, moved, [answering(3n)]);
  expect(why).toContain('a copy of the data directory of the member at 127.0.0.1:9003');
  expect(why).not.toContain('cluster remove');
});

test('a wiped voter that waits to join counts as missing', () => {
  const members = [MEMBERS[0], { ...MEMBERS[2], role: 'stand-by' }] as readonly Member[];
  const wiped = { id: 77n, members: [], memberRole: undefined, role: 'follower' } as const;
  const answers = new Map([answering(1n, { ...wiped, leader: undefined })]);
  const own = stateOf(3n, { members, memberRole: 'stand-by' });
  expect(diagnoseLeaderless(own, { members: [], answers }).why).toMatch(
    /NO MAJORITY.*127.0.0.1:9001 is missing: node 77/,
  );
});
