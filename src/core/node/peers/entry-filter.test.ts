import { describe, expect, test } from 'vitest';
import { type Entry, logIndex, type NodeId, term } from '../../../common/base/index.ts';
import { encodeFrames, type FramesPart } from '../../../common/wire/index.ts';
import type { Envelope, RaftEvent } from '../../raft/index.ts';
import { isReadable, type SendingNode } from './transport.ts';

const NEW = 2n;
const OLD = 3n;
const UNKNOWN = 4n;

function entry(part?: FramesPart): Entry {
  return { term: term(1), type: 'command', data: encodeFrames('a', [1], () => undefined, part) };
}

function append(to: NodeId, entries: readonly Entry[]): Envelope {
  const message = {
    type: 'append-entries',
    term: term(1),
    previousIndex: logIndex(10),
    previousTerm: term(1),
    commit: logIndex(5),
    entries,
  } as const;
  return { to, address: `${to}`, message };
}

describe('entries of large transactions', () => {
  const events: string[] = [];
  const node = {
    otherMembers: { can: (id: NodeId) => id === NEW, isKnown: (id: NodeId) => id !== UNKNOWN },
    snapshots: { replaceEntries: (index: number) => events.push(`snapshot to ${index}`) },
    consensus: {
      step: (event: RaftEvent) =>
        events.push(event.kind === 'unreachable' ? `withheld from ${event.peer}` : ''),
    },
  } as unknown as SendingNode;
  const parts = [
    entry(),
    entry({ before: 0, isLast: false }),
    entry({ before: 1, isLast: true }),
    entry(),
  ];

  test('go to members that can read them', () => {
    expect(isReadable(node, append(NEW, parts))).toBe(true);
    expect(events).toEqual([]);
  });

  test('are replaced by a snapshot for others, which get all other entries (M18)', () => {
    expect(isReadable(node, append(OLD, [entry(), entry()]))).toBe(true);
    expect(isReadable(node, append(OLD, []))).toBe(true);
    expect(isReadable(node, append(OLD, parts))).toBe(false);
    expect(isReadable(node, append(OLD, [entry({ before: 7, isLast: true })]))).toBe(false);
    expect(events.splice(0)).toEqual([
      'snapshot to 13',
      'withheld from 3',
      'snapshot to 11',
      'withheld from 3',
    ]);
  });

  test('are held back until the member has reported its abilities', () => {
    expect(isReadable(node, append(UNKNOWN, parts))).toBe(false);
    expect(events.splice(0)).toEqual(['withheld from 4']);
  });
});
