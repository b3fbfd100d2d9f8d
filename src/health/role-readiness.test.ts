import { expect, test } from 'vitest';
import { stateOf } from '../../test/support/health/answers.ts';
import type { StatusReport } from '../client/index.ts';
import type { Role } from '../common/base/index.ts';
import { roleReadiness } from './role-readiness.ts';

const ROLES: Record<string, Role> = { v: 'voter', b: 'stand-by', s: 'spare' };

/** Judges the last member. Each letter is the role of one, and a capital is a member that is down. */
function verdict(roles: string, wantedRoles: object | null = { voters: 3, standbys: 3 }): string {
  const members = [...roles].map((letter, i) => ({
    id: BigInt(i + 1),
    role: ROLES[letter.toLowerCase()],
    state: letter in ROLES ? 'pipeline' : 'silent',
  }));
  const leader = {
    members,
    followers: members.slice(1).filter(({ role }) => role !== 'spare'),
    profile: { startFlags: [], wantedRoles: wantedRoles ?? undefined },
  } as unknown as StatusReport;
  const own = members[members.length - 1];
  const { state, unhealthy } = roleReadiness(stateOf(own.id, { memberRole: own.role }), leader);
  return unhealthy === undefined ? state : 'unhealthy';
}

test.each([
  ['a wiped member of three', 'vvs', 'not-ready'],
  ['a wiped member of two', 'vs', 'not-ready'],
  ['the first start', 'vss', 'not-ready'],
  ['a stand-by that is about to vote', 'vvb', 'unhealthy'],
  ['two stand-bys that are about to vote', 'vbb', 'unhealthy'],
  ['a wiped member whose seat goes to a stand-by', 'vvbs', 'unhealthy'],
  ['a replacement at a new address', 'vvVs', 'unhealthy'],
  ['the second member', 'vb', 'serving'],
  ['a stand-by that cannot vote without a member that is down', 'vBb', 'serving'],
  ['a member that is added to three voters', 'vvvs', 'serving'],
  ['a spare beyond the stand-bys', 'vvvbbbs', 'serving'],
])('%s (%s) is %s', (_, roles, expected) => {
  expect(verdict(roles)).toBe(expected);
});

test('with manual roles no promotion is coming, so nobody waits for one', () => {
  expect(verdict('vvs', null)).toBe('serving');
});

test("the leader's number of voters counts", () => {
  expect(verdict('vvvvs', { voters: 5, standbys: 0 })).toBe('not-ready');
  expect(verdict('vvvvs', { voters: 3, standbys: 0 })).toBe('serving');
});
