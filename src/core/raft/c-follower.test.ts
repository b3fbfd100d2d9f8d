import { expect, test } from 'vitest';
import { statusOf } from '../../../test/support/raft/status.ts';
import { parseConfiguration } from '../../../test/support/raft/virtual-cluster.ts';
import type { Entry, LogIndex, Term } from '../../common/base/index.ts';
import { encodeConfiguration } from '../../common/cluster/index.ts';
import type { Envelope, RaftInput, RaftOutput } from './contract.ts';
import { NONCE_BASE } from './nonce.ts';
import { Raft } from './raft.ts';

/*
 * A C follower reports its whole log as matching, even leftovers of older terms that were never compared, and commits
 * them when told to. As the end of its log it names the last entry on disk, not in writing (raft-rpc.md §8).
 */

const MIB = 1024 * 1024;

/** Node 1 of three, with entries from 2 on, each too long to share a message with another. */
class Leader {
  readonly raft: Raft;
  #now = 0;

  /** The node starts in `term` and is elected in the next one. */
  constructor(term = 2, count = 2) {
    const big = (): Entry => ({ term: 1 as Term, type: 'command', data: new Uint8Array(MIB) });
    const data = encodeConfiguration(parseConfiguration('1,2,3'));
    this.raft = new Raft({
      id: 1n,
      address: 'n1',
      term: term as Term,
      vote: 0n,
      snapshot: undefined,
      firstIndex: 1 as LogIndex,
      entries: [
        { term: 1 as Term, type: 'configuration', data },
        ...Array.from({ length: count }, big),
      ],
      quarantined: false,
      electionTimeoutMs: 1000,
      heartbeatMs: 100,
      leaseMs: 900,
      tailBytes: 1024 * MIB,
      random: { uint32: () => 0, float: () => 0 },
      now: 0,
    });
    this.step({ kind: 'tick', now: 0 });
    this.step({ kind: 'tick', now: 5_000 });
    const vote = { type: 'request-vote-result', term: (term + 1) as Term, granted: true } as const;
    this.#hear(2n, { ...vote, preVote: true });
    this.step({ kind: 'persisted', now: this.#now, ticket: 1 });
    this.#hear(2n, { ...vote, preVote: false });
    this.step({ kind: 'persisted', now: this.#now, ticket: 2 });
    expect(this.raft.role).toBe('leader');
  }

  step(input: RaftInput): RaftOutput {
    this.#now = Math.max(this.#now, input.now);
    return this.raft.step(input);
  }

  #hear(from: bigint, message: Envelope['message']): RaftOutput {
    const peer = { id: from, address: `n${from}` };
    return this.step({ kind: 'receive', now: this.#now, from: peer, message });
  }

  /** Node 3 shows that it is alive, but answers slowly: after an election timeout the probe is repeated. */
  probeAgain(lastIndex = 0) {
    this.#now += 1_000;
    return this.answer(NONCE_BASE + 2 ** 47, lastIndex);
  }

  read(): RaftOutput {
    return this.step({ kind: 'read', now: this.#now, tag: 1 });
  }

  /** Answers as node 3; returns the messages that it is sent then. */
  answer(rejected: number, lastIndex: number) {
    const { send } = this.#hear(3n, {
      type: 'append-entries-result',
      term: this.raft.term,
      rejected: rejected as LogIndex,
      lastIndex: lastIndex as LogIndex,
    });
    return send.flatMap(({ to, message }) =>
      to === 3n && message.type === 'append-entries' ? [message] : [],
    );
  }

  get follower() {
    return statusOf(this.raft).followers.find(({ id }) => id === 3n);
  }
}

test('the report of a C follower counts, and is announced as committed, only as far as it was compared (R3)', () => {
  const leader = new Leader();
  const { raft } = leader;
  // Node 3 is writing entries 2 to 9; only 2 comes from this leader.
  expect(leader.answer(3, 1)).toMatchObject([{ previousIndex: 1, commit: 1, entries: [{}] }]);
  // Node 3 has entry 2 already, so it answers at once; by now everything is on its disk.
  expect(leader.answer(0, 9)).toMatchObject([{ previousIndex: 2, commit: 1, entries: [{}] }]);
  expect(leader.follower).toMatchObject({ match: 2, state: 'probe' });
  expect(raft.commit).toBe(1);
  // Entry 3 made node 3 truncate its leftovers.
  expect(leader.answer(0, 3)).toMatchObject([{ previousIndex: 3, commit: 1, entries: [{}] }]);
  expect(leader.follower).toMatchObject({ match: 3, state: 'probe' });
  expect(raft.commit).toBe(1);
  leader.answer(0, 4);
  expect(leader.follower).toMatchObject({ match: 4, state: 'pipeline' });
  expect(raft.commit).toBe(4);
});

test('an answer with unused bytes confirms no read (R8)', () => {
  const leader = new Leader();
  leader.answer(3, 1);
  leader.read();
  const { term } = leader.raft;
  const propose = { kind: 'propose', now: 5_000, term, type: 'command', tag: 1 } as const;
  leader.step({ ...propose, data: new Uint8Array(8) });
  leader.answer(0, 9);
  expect(leader.follower).toMatchObject({ match: 2 });
  expect(statusOf(leader.raft).readable).toBe(false);
});

test('the second answer to a message that was sent twice says nothing about the next message (R3)', () => {
  const leader = new Leader();
  expect(leader.answer(3, 1)).toMatchObject([{ previousIndex: 1, entries: [{}] }]);
  expect(leader.probeAgain()).toMatchObject([{ previousIndex: 1, entries: [{}] }]);
  // Node 3 has entry 2 and leftovers behind it, and gets both messages before entry 3.
  expect(leader.answer(0, 9)).toMatchObject([{ previousIndex: 2, entries: [{}] }]);
  expect(leader.answer(0, 9)).toMatchObject([{ previousIndex: 3, commit: 1, entries: [{}] }]);
  expect(leader.follower).toMatchObject({ match: 2, state: 'probe' });
  // Entry 3 made node 3 truncate the leftovers, and it took entry 4. Otherwise it would refuse 4, and get 3 again.
  expect(leader.answer(3, 2)).toMatchObject([{ previousIndex: 2, entries: [{}] }]);
  expect(leader.raft.commit).toBe(1);
});

test('no late answer says anything about the next message, however many messages were repeated (R3)', () => {
  const leader = new Leader();
  leader.answer(3, 1);
  // The disk of node 3 stands still for minutes. It has leftovers behind entry 2.
  for (let repeated = 0; repeated < 99; repeated++) leader.probeAgain();
  for (let answers = 0; answers < 100; answers++) leader.answer(0, 9);
  expect(leader.follower).toMatchObject({ match: 2, state: 'probe' });
  expect(leader.raft.commit).toBe(1);
});

test('each lost answer costs one round trip, and not another one for each message', () => {
  const leader = new Leader(2, 30);
  let [sent] = leader.answer(31, 1);
  for (let lost = 0; lost < 10; lost++) [sent] = leader.probeAgain();
  let answers = 0;
  for (; answers < 1000 && leader.follower?.state === 'probe'; answers++) {
    [sent] = leader.answer(0, sent.previousIndex + sent.entries.length);
  }
  expect(leader.follower).toMatchObject({ match: 32, state: 'pipeline' });
  expect(answers).toBe(30 + 1 + 10);
});

test('a follower whose probes were lost catches up without further delay', () => {
  const leader = new Leader();
  let [sent] = leader.answer(3, 1);
  leader.probeAgain();
  [sent] = leader.probeAgain();
  for (let answers = 0; answers < 12 && leader.follower?.state === 'probe'; answers++) {
    [sent] = leader.answer(0, sent.previousIndex + sent.entries.length);
  }
  expect(leader.follower).toMatchObject({ match: 4, state: 'pipeline' });
  expect(leader.raft.commit).toBe(4);
});

test('a follower that is still writing answers one message more than once', () => {
  const leader = new Leader();
  leader.answer(3, 1);
  expect(leader.answer(0, 1)).toEqual([]);
  expect(leader.answer(0, 2)).toMatchObject([{ previousIndex: 2, entries: [{}] }]);
  expect(leader.answer(0, 2)).toEqual([]);
  expect(leader.answer(0, 3)).toMatchObject([{ previousIndex: 3, entries: [{}] }]);
  leader.answer(0, 4);
  expect(leader.follower).toMatchObject({ match: 4, state: 'pipeline' });
});

test('a restarted leader never reuses a round number, since C nodes answer delayed messages in their current term', () => {
  const numbers = [2, 3].map((term) => {
    const leader = new Leader(term);
    for (const [rejected, lastIndex] of [
      [3, 1],
      [0, 2],
      [0, 3],
      [0, 4],
    ])
      leader.answer(rejected, lastIndex);
    const [question] = leader.read().send;
    return question.message.type === 'append-entries' ? question.message.previousIndex : undefined;
  });
  expect(numbers[0]).toBeGreaterThan(NONCE_BASE);
  expect(numbers[1]).toBeGreaterThan(NONCE_BASE);
  expect(numbers[0]).not.toBe(numbers[1]);
});

test('a follower that meanwhile installed the snapshot of another leader does not get the first entry, with which C would abort', () => {
  const leader = new Leader();
  // While node 3 installs a snapshot, its log is empty, and it ignores entries.
  expect(leader.answer(3, 0)).toMatchObject([{ previousIndex: 0, entries: [{}] }]);
  expect(leader.probeAgain(0)).toMatchObject([{ previousIndex: 0, entries: [{}] }]);
  expect(leader.probeAgain(3)).toMatchObject([{ previousIndex: 3, entries: [{}] }]);
  for (let answers = 0; answers < 3; answers++) leader.answer(0, 4);
  expect(leader.follower).toMatchObject({ match: 4, state: 'pipeline' });
});
