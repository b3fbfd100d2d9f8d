import { expect, test } from 'vitest';
import { statusOf } from '../../../test/support/raft/status.ts';
import {
  addressOf,
  parseConfiguration,
  VirtualCluster,
} from '../../../test/support/raft/virtual-cluster.ts';
import {
  DecodeError,
  type Entry,
  LIMITS,
  type LogIndex,
  type Term,
} from '../../common/base/index.ts';
import { encodeConfiguration } from '../../common/cluster/index.ts';
import type { Envelope } from './contract.ts';
import { Raft } from './raft.ts';

const random = { uint32: () => 2 ** 31, float: () => 0.5 };

function newRaft(
  entries: readonly Entry[],
  term = 1,
  committed?: LogIndex,
  electionTimeoutMs = 1000,
): Raft {
  return new Raft({
    id: 1n,
    address: 'n1',
    term: term as Term,
    vote: 0n,
    snapshot: undefined,
    firstIndex: 1 as LogIndex,
    entries,
    committed,
    quarantined: false,
    electionTimeoutMs,
    heartbeatMs: 100,
    leaseMs: 900,
    tailBytes: 1 << 20,
    random,
    now: 0,
  });
}

const bootstrap: Entry = {
  term: 1 as Term,
  type: 'configuration',
  data: encodeConfiguration(parseConfiguration('1,2,3')),
};

function append(term: number, entries: readonly Entry[]) {
  return {
    kind: 'receive',
    now: 1,
    from: { id: 2n, address: 'n2' },
    message: {
      type: 'append-entries',
      term: term as Term,
      previousIndex: 1 as LogIndex,
      previousTerm: 1 as Term,
      commit: 1 as LogIndex,
      entries,
    },
  } as const;
}

test('a malformed message throws DecodeError and changes nothing', () => {
  const raft = newRaft([bootstrap]);
  raft.step({ kind: 'tick', now: 0 });
  const before = JSON.stringify(statusOf(raft), (_, v) => (typeof v === 'bigint' ? `${v}` : v));
  const entry = (term: number): Entry => ({
    term: term as Term,
    type: 'command',
    data: new Uint8Array(8),
  });
  const bad: Entry = { term: 2 as Term, type: 'configuration', data: new Uint8Array(8).fill(9) };
  for (const message of [
    append(5, [entry(4), entry(3)]),
    append(5, [entry(6)]),
    append(5, [entry(0)]),
    append(5, [bad]),
    append(Number.MAX_SAFE_INTEGER, []),
  ]) {
    expect(() => raft.step(message)).toThrow(DecodeError);
  }
  expect(JSON.stringify(statusOf(raft), (_, v) => (typeof v === 'bigint' ? `${v}` : v))).toBe(
    before,
  );
});

test("a message from a node with this node's id is ignored", () => {
  const raft = newRaft([bootstrap]);
  const output = raft.step({ ...append(5, []), from: { id: 1n, address: 'n1' } });
  expect(output.send).toEqual([]);
  expect(raft.term).toBe(1);
});

test('a node without a log gives no vote, because it has lost acknowledged entries', () => {
  for (const preVote of [true, false]) {
    const raft = newRaft([], 0);
    const message = {
      type: 'request-vote',
      term: 2 as Term,
      candidate: 2n,
      lastIndex: 1 as LogIndex,
      lastTerm: 1 as Term,
      disrupt: false,
      preVote,
    } as const;
    const output = raft.step({
      kind: 'receive',
      now: 5000,
      from: { id: 2n, address: 'n2' },
      message,
    });
    const [answer] = [...output.send, ...output.sendAfter];
    expect(answer.message).toMatchObject({ type: 'request-vote-result', granted: false });
  }
});

test('a new cluster gets its leader soon after a slow disk has stored the first entry', () => {
  const raft = newRaft([], 0, undefined, 20_000);
  const { ticket, nextTick } = raft.step({ kind: 'bootstrap', now: 0 });
  raft.step({ kind: 'tick', now: nextTick });
  expect(raft.role).toBe('follower');
  const stored = raft.step({ kind: 'persisted', ticket, now: nextTick });
  expect(stored.nextTick).toBeLessThanOrEqual(2 * nextTick);
  raft.step({ kind: 'tick', now: stored.nextTick });
  expect(raft.role).toBe('candidate');
});

test('a log with a term above the stored term is refused at the start', () => {
  expect(() => newRaft([bootstrap, { ...bootstrap, term: 2 as Term }])).toThrow('term above');
});

test('messages and the window stay within their limits', () => {
  const sent: Envelope[] = [];
  const cluster = new VirtualCluster({
    random,
    tailBytes: 1 << 28,
    onSend: (_, e) => sent.push(e),
  });
  const configuration = parseConfiguration('1,2');
  for (const id of [1n, 2n]) cluster.start(cluster.add(id, configuration));
  const leader = cluster.node(1n);
  cluster.now = 2000;
  cluster.step(leader, { kind: 'tick' });
  const settle = (): void => {
    for (let i = 0; i < 50; i++) {
      for (const packet of cluster.packets.splice(0)) cluster.deliver(packet);
      for (const node of cluster.nodes.values()) while (cluster.persist(node));
      cluster.moment(leader);
    }
  };
  settle();
  expect(leader.raft?.role).toBe('leader');
  sent.length = 0;
  const data = new Uint8Array(256 * 1024);
  for (let tag = 0; tag < 100; tag++) {
    const term = leader.raft?.term ?? (0 as Term);
    cluster.step(leader, { kind: 'propose', term, type: 'command', data, tag });
  }
  const sizes = sent.map(({ message }) =>
    message.type === 'append-entries'
      ? message.entries.reduce((bytes, entry) => bytes + entry.data.length, 0)
      : 0,
  );
  const inFlight = sizes.reduce((bytes, size) => bytes + size, 0);
  expect(inFlight).toBeGreaterThanOrEqual(LIMITS.replicationWindowBytes);
  expect(inFlight).toBeLessThan(LIMITS.replicationWindowBytes + LIMITS.appendEntriesBytes);
  settle();
  expect(cluster.node(2n).raft?.commit).toBe(leader.raft?.log.lastIndex);
  for (const { message } of sent) {
    if (message.type !== 'append-entries') continue;
    const bytes = message.entries.reduce((sum, entry) => sum + entry.data.length, 0);
    expect(bytes).toBeLessThanOrEqual(LIMITS.appendEntriesBytes);
  }
});

test('the tail drops what the snapshot covers, and keeps the data of few entries only (M13)', () => {
  const cluster = new VirtualCluster({ random, tailBytes: 256 * 160 });
  const node = cluster.add(1n, parseConfiguration('1'));
  cluster.start(node);
  while (cluster.persist(node));
  const propose = (): void => {
    const term = node.raft?.term ?? (0 as Term);
    const data = new Uint8Array(8);
    cluster.step(node, { kind: 'propose', term, type: 'command', data, tag: 0 });
    while (cluster.persist(node));
  };
  for (let i = 0; i < 98; i++) propose();
  expect([node.raft?.log.firstIndex, node.raft?.commit]).toEqual([1, 100]);
  // No follower lags, so one part in 256 stays: 160 bytes, or 20 entries.
  expect(node.raft?.log.firstCachedIndex).toBe(81);
  cluster.takeSnapshot(node, 30);
  expect(node.raft?.log.firstIndex).toBe(71);
  for (let i = 0; i < 50; i++) propose();
  expect([node.raft?.log.firstIndex, node.raft?.log.firstCachedIndex]).toEqual([71, 131]);
  expect(addressOf(1n)).toBe('n1');
});

test('the next tick is exactly the next deadline', () => {
  const raft = newRaft([bootstrap]);
  expect(raft.step({ kind: 'tick', now: 0 }).nextTick).toBe(1500);
  expect(raft.step({ kind: 'tick', now: 1499 }).effects).toEqual([]);
  const campaign = raft.step({ kind: 'tick', now: 1500 });
  expect(campaign.effects).toContainEqual({ kind: 'role', role: 'candidate', term: 1 });
  expect(campaign.nextTick).toBe(3000);
});

test('answers that wait for a slow metadata write cause no further writes', () => {
  const raft = newRaft([bootstrap]);
  raft.step({ kind: 'tick', now: 0 });
  const first = raft.step(append(5, []));
  expect(first.persist).toEqual([{ kind: 'metadata', term: 5, vote: 0n }]);
  expect(first.sendAfter).toHaveLength(1);
  for (let i = 0; i < 3; i++) {
    const next = raft.step(append(5, []));
    expect(next).toMatchObject({ persist: [], ticket: 0, send: [] });
    expect(next.sendAfter).toHaveLength(1);
  }
  raft.step({ kind: 'persisted', now: 2, ticket: first.ticket });
  expect(raft.step(append(5, []))).toMatchObject({ sendAfter: [] });
});

test('a node that knows its last commit index reports it at its start, before it hears any other node', () => {
  const command: Entry = { term: 1 as Term, type: 'command', data: new Uint8Array(8) };
  const log = [bootstrap, command, command, command];
  const committed = (raft: Raft) =>
    raft
      .step({ kind: 'tick', now: 0 })
      .effects.flatMap((each) => (each.kind === 'commit' ? each.entries : []));
  expect(committed(newRaft(log, 1, 3 as LogIndex))).toEqual(log.slice(0, 3));
  expect(committed(newRaft(log))).toEqual([bootstrap]);
});
