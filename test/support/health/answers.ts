import type { NodeStatusReport } from '../../../src/client/index.ts';
import { logIndex, type Member, term } from '../../../src/common/base/index.ts';
import type { StatusReply } from '../../../src/health/status-reply.ts';

/** A cluster of three, led by node 1. */
export const MEMBERS: readonly Member[] = [1n, 2n, 3n].map((id) => ({
  id,
  address: `127.0.0.1:900${id}`,
  role: 'voter',
}));

/** The state that one of its nodes returns. */
export function stateOf(id: bigint, state: Partial<NodeStatusReport> = {}): NodeStatusReport {
  return {
    id,
    address: `127.0.0.1:900${id}`,
    role: id === 1n ? 'leader' : 'follower',
    memberRole: 'voter',
    term: term(3),
    leader: { id: 1n, address: '127.0.0.1:9001' },
    members: MEMBERS,
    lastIndex: logIndex(20),
    stored: logIndex(20),
    commit: logIndex(20),
    applied: logIndex(20),
    snapshotIndex: logIndex(0),
    databases: ['app'],
    quarantined: false,
    diskFull: false,
    health: { caughtUpAgeMs: 0, roundTripAgeMs: 0, diskWaitMs: 0, limitMs: 5_000 },
    counters: {},
    logBytes: 4096,
    work: [],
    followers:
      id === 1n
        ? [2n, 3n].map((each) => ({ id: each, match: logIndex(20), state: 'pipeline', lag: 0 }))
        : [],
    ...state,
  };
}

/** The answers by address. */
export function answering(
  id: bigint,
  state?: Partial<NodeStatusReport>,
): readonly [string, StatusReply] {
  return [`127.0.0.1:900${id}`, { kind: 'state', state: stateOf(id, state) }];
}
