import { describe, expect, test } from 'vitest';
import { answering, MEMBERS, stateOf } from '../../test/support/health/answers.ts';
import type { StatusReport } from '../client/index.ts';
import { assessCluster, type ClusterHealth } from './health.ts';
import { diagnoseLeaderless } from './leaderless.ts';
import type { StatusReply } from './status-reply.ts';

type Answer = readonly [string, StatusReply];

const GATEWAY = 'gw:7001';
const HARMFUL = /quorate recover|rename|empty data directory|NO MAJORITY|not a member/;
const NO_CONTACT = { roundTripAgeMs: 60_000, diskWaitMs: 0, limitMs: 5_000 };
const SILENT: StatusReply = { kind: 'none', reason: 'ETIMEDOUT' };
const ALL = [answering(1n), answering(2n), answering(3n)];

const at = (address: string, [, reply]: Answer): Answer => [address, reply];

/** Members without an answer in the list are silent. */
function judge(...answers: readonly Answer[]): ClusterHealth {
  const silent = MEMBERS.map(({ address }): Answer => [address, SILENT]);
  return assessCluster({ members: MEMBERS, answers: new Map([...silent, ...answers]) });
}

function textOf({ summary, members, warnings }: ClusterHealth): string {
  return [summary, ...members.map(({ problem }) => problem), ...warnings].join('\n');
}

describe('a member is known by its id and its own address', () => {
  test('if it answers only through a forwarded port', () => {
    const health = judge(at(GATEWAY, answering(1n)), answering(2n), answering(3n));
    expect(health.ok).toBe(true);
    expect(health.members.map(({ reachedThrough }) => reachedThrough)).toEqual([
      GATEWAY,
      undefined,
      undefined,
    ]);
  });

  test('and is listed once if it answers both ways', () => {
    const health = judge(at(GATEWAY, answering(1n)), ...ALL);
    expect(health).toMatchObject({ ok: true, members: [{ reachedThrough: undefined }, {}, {}] });
  });

  test('if a tunnel to it has the address of another member', () => {
    const { members } = judge(at(MEMBERS[0].address, answering(2n)));
    expect(members[1]).toMatchObject({ answers: true, reachedThrough: MEMBERS[0].address });
    expect(members[0].problem).toMatch(/^does not answer \(its address leads to 127.0.0.1:9002\)/);
  });

  test('so a node that runs elsewhere with its id does not stand in for it', () => {
    const moved = at('n9:9001', answering(3n, { address: 'n9:9001' }));
    const health = judge(answering(1n), answering(2n), moved);
    expect(health.summary).toContain('2 of 3');
    expect(health.members[3].problem).toContain('has the id of the member at 127.0.0.1:9003');
    expect(textOf(health)).not.toMatch(HARMFUL);
  });
});

describe('a minority that answers', () => {
  test.each<[string, bigint, Partial<StatusReport>]>([
    ['the leader', 1n, {}],
    ['a voter', 2n, {}],
    ['a stand-by', 2n, { memberRole: 'stand-by' }],
    ['a spare', 2n, { memberRole: 'spare', leader: undefined }],
  ])('is no lost majority while %s reports a working leader', (_, id, state) => {
    const health = judge(at(GATEWAY, answering(id, state)));
    expect(health).toMatchObject({ ok: false, isUnknown: true });
    expect(health.summary).toMatch(/^STATE UNKNOWN: 1 of 3 voters are reachable from this host/);
    expect(health.members[2].problem).toContain('restart the node if it is down');
    expect(textOf(health)).not.toMatch(HARMFUL);
  });

  test.each<[string, Partial<StatusReport>]>([
    ['a voter has no leader', { leader: undefined }],
    ['a stand-by names a leader that is long gone', { memberRole: 'stand-by', health: NO_CONTACT }],
    ['a spare has not reached one for long', { memberRole: 'spare', health: NO_CONTACT }],
  ])('is a lost majority if %s', (_, state) => {
    expect(judge(answering(2n, state)).summary).toMatch(/^NO MAJORITY.*network.*quorate recover/);
  });
});

describe('the advice to give up a data directory', () => {
  const former = [...MEMBERS, { id: 4n, address: '127.0.0.1:9004', role: 'voter' } as const];
  const removed = answering(4n, { members: former, leader: undefined });

  test('is given to a node that the leader does not list', () => {
    expect(judge(...ALL, removed).members[3].problem).toContain('a new, empty data directory');
  });

  test('is not given on the word of followers', () => {
    expect(textOf(judge(answering(2n), answering(3n), removed))).not.toMatch(HARMFUL);
  });

  test.each<[string, StatusReply]>([
    ['is silent', SILENT],
    ['runs C dqlite', { kind: 'c' }],
    ['belongs to another cluster', answering(5n, { members: former.slice(3) })[1]],
  ])('is not given for an address that %s', (_, reply) => {
    const health = judge(...ALL, [GATEWAY, reply]);
    expect(health.ok).toBe(false);
    expect(textOf(health)).not.toMatch(HARMFUL);
  });

  test('is given to a quarantined member only if the leader itself answers', () => {
    const quarantined = answering(3n, { quarantined: true, leader: undefined });
    expect(textOf(judge(...ALL, quarantined))).toContain('a new, empty data directory');
    expect(textOf(judge(answering(2n), quarantined))).not.toMatch(HARMFUL);
  });
});

describe('the log of a node without a leader', () => {
  const own = stateOf(3n, { leader: undefined });

  test('does not call it removed because a follower has an old list', () => {
    const members = MEMBERS.slice(0, 2);
    const answers = new Map([[MEMBERS[0].address, SILENT], answering(2n, { members })]);
    expect(diagnoseLeaderless(own, { members, answers }).why).toBe(
      'this node cannot serve clients: the cluster has a leader, but this node cannot reach it',
    );
  });

  test('does not advise to recover while a stand-by is in contact with the leader', () => {
    const answers = new Map([answering(2n, { memberRole: 'stand-by' })]);
    expect(diagnoseLeaderless(own, { members: MEMBERS, answers }).why).toMatch(
      /: it cannot reach the leader, but 127.0.0.1:9002 reports that it is in contact with the leader \S+$/,
    );
  });
});
