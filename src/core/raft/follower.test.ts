import { expect, test } from 'vitest';
import { parseConfiguration } from '../../../test/support/raft/virtual-cluster.ts';
import type { Entry, LogIndex, Term } from '../../common/base/index.ts';
import { encodeConfiguration } from '../../common/cluster/index.ts';
import { Raft } from './raft.ts';

/*
 * The messages of a leader end below the follower's leftovers from another leader. Ours would need more than one
 * message for that, a C leader only a heartbeat.
 */

test('a follower acknowledges only entries that were compared with the log of the leader', () => {
  const at = (of: number): Entry => ({
    term: of as Term,
    type: 'command',
    data: new Uint8Array(8),
  });
  const data = encodeConfiguration(parseConfiguration('1,2,3'));
  const follower = new Raft({
    id: 2n,
    address: 'n2',
    term: 4 as Term,
    vote: 0n,
    snapshot: undefined,
    firstIndex: 1 as LogIndex,
    entries: [{ term: 1 as Term, type: 'configuration', data }, at(1), at(2), at(2)],
    quarantined: false,
    electionTimeoutMs: 1000,
    heartbeatMs: 100,
    leaseMs: 900,
    tailBytes: 1024 * 1024,
    random: { uint32: () => 0, float: () => 0 },
    now: 0,
  });
  const { send } = follower.step({
    kind: 'receive',
    now: 10,
    from: { id: 1n, address: 'n1' },
    message: {
      type: 'append-entries',
      term: 4 as Term,
      previousIndex: 2 as LogIndex,
      previousTerm: 1 as Term,
      commit: 0 as LogIndex,
      entries: [],
    },
  });
  expect(send.map(({ message }) => message)).toEqual([
    { type: 'append-entries-result', term: 4, rejected: 0, lastIndex: 2 },
  ]);
});

test('a long message in transit is a sign of life on both sides', () => {
  const data = encodeConfiguration(parseConfiguration('1,2,3'));
  const follower = new Raft({
    id: 2n,
    address: 'n2',
    term: 4 as Term,
    vote: 0n,
    snapshot: undefined,
    firstIndex: 1 as LogIndex,
    entries: [{ term: 1 as Term, type: 'configuration', data }],
    quarantined: false,
    electionTimeoutMs: 1000,
    heartbeatMs: 100,
    leaseMs: 900,
    tailBytes: 1024 * 1024,
    random: { uint32: () => 0, float: () => 0 },
    now: 0,
  });
  const message = {
    type: 'append-entries',
    term: 4 as Term,
    previousIndex: 1 as LogIndex,
    previousTerm: 1 as Term,
    commit: 1 as LogIndex,
    entries: [],
  } as const;
  const receive = { kind: 'receive', now: 10, from: { id: 1n, address: 'n1' } } as const;
  follower.step({ ...receive, message: { ...message, previousIndex: 9 as LogIndex } });
  const arrive = (now: number, from: bigint, of: number, previousIndex: number) =>
    follower.step({
      kind: 'arriving',
      now,
      from: { id: from, address: `n${from}` },
      term: of as Term,
      previousIndex: previousIndex as LogIndex,
    }).send;
  // Until the first entry is acknowledged, the answer would refuse a message that begins behind it.
  expect(arrive(10, 1n, 4, 1)).toEqual([]);
  follower.step({ ...receive, message });
  for (let now = 500; now <= 5_000; now += 500) {
    const answer = { type: 'append-entries-result', term: 4, rejected: 1, lastIndex: 1 };
    expect(arrive(now, 1n, 4, 1)).toEqual([{ to: 1n, address: 'n1', message: answer }]);
    expect(arrive(now, 1n, 4, 5)).toEqual([{ to: 1n, address: 'n1', message: answer }]);
    expect(follower.step({ kind: 'tick', now }).send).toEqual([]);
  }
  // A message from another node, or of another term, is no heartbeat.
  arrive(5_900, 3n, 4, 5);
  arrive(5_900, 1n, 3, 5);
  follower.step({ kind: 'tick', now: 6_000 });
  expect(follower.role).toBe('candidate');
});
