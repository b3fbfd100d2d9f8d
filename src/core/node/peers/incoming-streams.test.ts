import { expect, test } from 'vitest';
import {
  type Connection,
  type ConnectionEvents,
  logIndex,
  silent,
  type Term,
  term,
} from '../../../common/base/index.ts';
import { encodeRaftMessage } from '../../../common/wire/index.ts';
import type { RaftEvent } from '../../raft/index.ts';
import { IncomingStreams } from './incoming-streams.ts';

function connection(told: Partial<Pick<Connection, 'start' | 'destroy'>>): Connection {
  return {
    remoteAddress: 'peer:1',
    bufferedBytes: 0,
    start: () => undefined,
    write: () => undefined,
    writeAll: () => undefined,
    pause: () => undefined,
    resume: () => undefined,
    end: () => undefined,
    destroy: () => undefined,
    ...told,
  };
}

interface OpenedStream {
  isOpen: boolean;
  /** The peer ends the connection. */
  close(): void;
}

/** The streams of a node with the members 1 to 3, which hears every sender. `step` is its core. */
function streamsOf(
  step: (event: RaftEvent) => void = () => undefined,
  parts = {},
): IncomingStreams {
  let now = 0;
  const node = {
    // Each reading of the clock takes an election timeout.
    options: { logger: silent, clock: { now: () => (now += 100) } },
    timers: { electionTimeoutMs: 100 },
    cluster: { isForeign: () => false },
    raft: { knows: () => true },
    otherMembers: { spoke: () => undefined, unsupported: new Set() },
    transport: { heard: () => undefined, isExpected: (id: bigint) => id <= 3n },
    consensus: { step },
    onLeaderContact: () => undefined,
    ...parts,
  };
  return new IncomingStreams(node as unknown as ConstructorParameters<typeof IncomingStreams>[0]);
}

/** Opens streams of members, and of strangers. */
function openStreams(): (id: bigint) => OpenedStream {
  const streams = streamsOf();
  return (id) => {
    const stream: OpenedStream = { isOpen: true, close: () => undefined };
    const start = (events: ConnectionEvents): void => {
      stream.close = () => events.close();
    };
    const destroy = (): void => {
      stream.isOpen = false;
    };
    streams.accept(connection({ start, destroy }), id, `peer:${id}`, new Uint8Array(0));
    return stream;
  };
}

test('a peer that opens one stream after another keeps the newest four', () => {
  const open = openStreams();
  const streams = Array.from({ length: 10 }, () => open(2n));
  expect(streams.map(({ isOpen }) => isOpen)).toEqual([
    ...Array(6).fill(false),
    ...Array(4).fill(true),
  ]);
});

test('however many ids are claimed, non-members have a bounded number of streams and members keep theirs', () => {
  const open = openStreams();
  const ofMember = open(2n);
  const others = Array.from({ length: 5_000 }, (_, i) => open(BigInt(10 + i)));
  expect(others.filter(({ isOpen }) => isOpen)).toHaveLength(32);
  expect([ofMember.isOpen, open(3n).isOpen]).toEqual([true, true]);
});

test('a stream that has ended no longer counts against the limit', () => {
  const open = openStreams();
  for (let i = 0; i < 100; i++) {
    const stream = open(2n);
    stream.close();
    expect(stream.isOpen).toBe(true);
  }
});

test('a long message is reported to Raft while it arrives, but not after it is complete', () => {
  const [head, ...payload] = encodeRaftMessage({
    type: 'append-entries',
    term: term(7),
    previousIndex: logIndex(1),
    previousTerm: term(1),
    commit: logIndex(1),
    entries: [{ term: term(7), type: 'command', data: new Uint8Array(3_000_000) }],
  });
  const bytes = new Uint8Array(Buffer.concat([head, ...payload]));
  const told: (Term | string)[] = [];
  let events: ConnectionEvents | undefined;
  const start = (given: ConnectionEvents): void => {
    events = given;
  };
  const streams = streamsOf((event) => {
    if (event.kind === 'arriving') told.push(event.term);
    if (event.kind === 'receive') told.push(event.message.type);
  });
  streams.accept(connection({ start }), 2n, 'peer:1', new Uint8Array(0));
  for (let at = 0; at < bytes.length; at += 1_000_000) {
    events?.data(bytes.subarray(at, at + 1_000_000));
  }
  expect(told).toEqual([7, 7, 7, 'append-entries']);
  events?.data(bytes.subarray(0, 10));
  expect(told).toHaveLength(4);
});

test('a snapshot is reported to Raft while it arrives', () => {
  const [head] = encodeRaftMessage({
    type: 'install-snapshot',
    term: term(7),
    lastIndex: logIndex(90),
    lastTerm: term(7),
    configurationIndex: logIndex(1),
    configuration: { members: [{ id: 2n, address: 'peer:1', role: 'voter' }] },
    dataLength: 1_000_000,
  });
  const told: unknown[] = [];
  const takeReceiver = () => ({ content: new WritableStream().getWriter() });
  const streams = streamsOf((event) => told.push(event), { snapshots: { takeReceiver } });
  streams.accept(connection({}), 2n, 'peer:1', Buffer.concat([head, new Uint8Array(1_000)]));
  expect(told).toMatchObject([
    { kind: 'install-offered' },
    { kind: 'arriving', term: 7, previousIndex: 90 },
  ]);
});

test('the commit index of a new leader counts as current only once it covers an entry of its term (AGE)', () => {
  /** Terms of the entries 1 to 3. The leader of term 7 has appended the last one. */
  const terms = [5, 5, 7];
  const log = { lastIndex: terms.length, termOf: (index: number) => terms[index - 1] };
  const heard: [commit: number, isCurrent: boolean][] = [];
  const streams = streamsOf(undefined, {
    raft: { knows: () => true, leader: 2n, term: 7, log },
    localData: { heard: (commit: number, isCurrent: boolean) => heard.push([commit, isCurrent]) },
    otherMembers: { isC: () => false, spoke: () => undefined, unsupported: new Set() },
  });
  const heartbeats = [1, 2, 3].flatMap((commit) =>
    encodeRaftMessage({
      type: 'append-entries',
      term: term(7),
      previousIndex: logIndex(3),
      previousTerm: term(7),
      commit: logIndex(commit),
      entries: [],
    }),
  );
  streams.accept(connection({}), 2n, 'peer:1', new Uint8Array(Buffer.concat(heartbeats)));
  expect(heard).toEqual([
    [1, false],
    [2, false],
    [3, true],
  ]);
});
