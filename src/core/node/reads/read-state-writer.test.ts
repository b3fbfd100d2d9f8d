import { expect, test } from 'vitest';
import { type Entry, term } from '../../../common/base/index.ts';
import { encodeFrames, type FramesPart } from '../../../common/wire/index.ts';
import { SharedReadState } from '../shared-reads/shared-read-state.ts';
import { type ReadStateNode, ReadStateWriter } from './read-state-writer.ts';

const clock = { now: () => 0, wallMs: () => 0, after: () => undefined };

function command(pages: readonly number[], part?: FramesPart): Entry {
  return {
    term: term(1),
    type: 'command',
    data: encodeFrames('shop', pages, () => undefined, part),
  };
}

function followerWithLease(entries: readonly Entry[], leaderTerm: number) {
  const raft = {
    id: 1n,
    role: 'follower',
    term: leaderTerm,
    partners: [{ id: 2n, address: '10.0.0.2:9000' }],
    configurations: {},
    leasedUntil: 100,
    leasedIndex: 0,
    log: { firstCachedIndex: 1, termOf: (index: number) => entries[index - 1]?.term },
    entries: (first: number, last: number) => entries.slice(first - 1, last),
  };
  const node = {
    raft,
    options: { clock },
    cluster: { name: '' },
    otherMembers: { can: () => true },
  };
  const shared = new SharedReadState(clock);
  const writer = new ReadStateWriter(node as unknown as ReadStateNode, shared);
  writer.update(true);
  return { raft, shared, writer };
}

/** Lets a follower with a lease acknowledge entries 1 to n. Returns whether a query that read a page must wait. */
function acknowledge(entries: readonly Entry[], leaderTerm = 1) {
  const { raft, shared, writer } = followerWithLease(entries, leaderTerm);
  raft.leasedIndex = entries.length;
  writer.update(true);
  return (applied: number, page: number) =>
    shared.isChanged(shared.read(), applied, 'shop', [page]);
}

test('other threads see a new term before the node acts in it (M25)', () => {
  const { raft, shared, writer } = followerWithLease([], 1);
  raft.term = 2;
  writer.update(true);
  expect(shared.read().quorum?.term).toBe(2);
});

test('a query waits only for unapplied entries that have one of its pages (M26)', () => {
  const mustWait = acknowledge([command([2]), command([3])]);
  expect([mustWait(0, 2), mustWait(1, 2), mustWait(1, 3), mustWait(0, 4)]).toEqual([
    true,
    false,
    true,
    false,
  ]);
});

test('a query waits for the last entry of a large transaction, which shows the pages of applied ones (M18, M26)', () => {
  const mustWait = acknowledge([
    command([2], { before: 0, isLast: false }),
    command([3], { before: 1, isLast: true }),
  ]);
  expect(mustWait(1, 2)).toBe(true);
});

test('a query waits for a command that cannot be read', () => {
  const mustWait = acknowledge([{ term: term(1), type: 'command', data: new Uint8Array(8) }]);
  expect(mustWait(0, 2)).toBe(true);
});

test('a query waits for entries of an earlier term, since the leader may have committed others in their place (M26)', () => {
  const mustWait = acknowledge([command([2])], 2);
  expect(mustWait(0, 3)).toBe(true);
});
