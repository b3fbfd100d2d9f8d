import { beforeEach, describe, expect, test } from 'vitest';
import { TestClock } from '../../../../test/fakes/test-clock.ts';
import { TestNetwork } from '../../../../test/fakes/test-network.ts';
import { helloAnswer } from '../../../../test/support/hello-answer.ts';
import { longTest } from '../../../../test/support/long-test.ts';
import {
  type Logger,
  logIndex,
  type Member,
  type NodeId,
  Notice,
  term,
  utf8,
} from '../../../common/base/index.ts';
import {
  encodeClientResponse,
  encodeExtensionResponse,
  encodeRaftMessage,
  MessageReader,
  REQUEST,
} from '../../../common/wire/index.ts';
import type { RaftEvent } from '../../raft/index.ts';
import type { IdentityAnswer } from './probe.ts';
import { Transport } from './transport.ts';

const DIAL_MS = 100;
const GREETING_MS = 10;
const answer = {
  type: 'request-vote-result',
  term: term(1),
  granted: false,
  preVote: true,
} as const;
const BYTES = encodeRaftMessage(answer)[0].length;
const member = (id: NodeId): Member => ({ id, address: `n${id}:1`, role: 'voter' });
const UNKNOWN_REQUEST = encodeClientResponse({
  type: 'failure',
  code: 1005,
  message: 'unrecognized request type',
});

/** Counts of what arrived at an address. */
interface Heard {
  /** Nodes that introduced themselves. */
  connects: number;
  /** Bytes of raft messages. */
  bytes: number;
}

let clock = new TestClock();
let network = new TestNetwork(clock);
let transport: Transport;
let unreachable: NodeId[] = [];
/** Whether the node stops when it learns that a member accepts nothing. */
let stops = false;
let stopping = false;
let warnings: string[] = [];
/** Whether the next node had more abilities when it was asked last. */
let abler = false;
let members: readonly Member[] = [];
let leader: { readonly id: NodeId; readonly address: string } | undefined;

/** The answer to Who of a node in a named cluster. */
function whoAnswer(id: NodeId, address: string, cluster: string): Uint8Array {
  return encodeExtensionResponse({
    type: 'who',
    request: 1,
    id,
    address,
    start: undefined,
    cluster,
    abilities: 0n,
    term: term(1),
    lastIndex: logIndex(1),
    lastTerm: term(1),
    configuration: { members: [{ id, address, role: 'voter' }] },
    configurationIndex: logIndex(1),
    remembered: undefined,
  });
}

/** Answers Hello as the node `id`, as C does, or never. `cluster` is the name in the answer to Who. */
function serve(address: string, who: NodeId | 'c' | 'silent', cluster = ''): Heard {
  const heard: Heard = { connects: 0, bytes: 0 };
  network.serve(address, (connection) => {
    const reader = new MessageReader();
    let greeted = false;
    let isRaft = false;
    let begun = false;
    const answers = (): Uint8Array[] => {
      if (who === 'silent') return [];
      if (who === 'c') return [UNKNOWN_REQUEST];
      return [encodeExtensionResponse(helloAnswer(who, address)), whoAnswer(who, address, cluster)];
    };
    connection.start({
      data: (bytes) => {
        reader.push(bytes);
        if (!begun) begun = reader.word() !== undefined;
        while (!isRaft) {
          const message = reader.next();
          if (message === undefined) return;
          isRaft = message.type === REQUEST.connect;
          if (isRaft) heard.connects++;
          else if (!greeted) connection.writeAll(answers());
          greeted = true;
        }
        heard.bytes += reader.rest().length;
      },
      close: () => undefined,
    });
  });
  return heard;
}

beforeEach(() => {
  clock = new TestClock();
  network = new TestNetwork(clock);
  unreachable = [];
  stops = false;
  stopping = false;
  warnings = [];
  leader = undefined;
  const logger: Logger = (_level, message) => warnings.push(message);
  members = [1n, 2n, 3n].map(member);
  const node = {
    options: {
      id: 1n,
      address: 'n1:1',
      clock,
      network: {
        dial: (address: string, timeoutMs: number) => network.dial(address, timeoutMs),
      },
    },
    timers: { electionTimeoutMs: DIAL_MS, heartbeatMs: GREETING_MS },
    notice: new Notice(clock, logger),
    oldCopyCheck: { question: { id: 1n, address: 'n1:1', start: undefined } },
    cluster: { differs: (name: string) => name !== '' },
    otherMembers: {
      can: () => true,
      met: (_address: string, { kind }: IdentityAnswer) => {
        const wasAbler = abler;
        abler = false;
        return wasAbler && kind === 'c';
      },
    },
    get members() {
      return members;
    },
    raft: { subscriber: () => undefined },
    subscribers: { offersOf: () => undefined },
    isMember: (id: NodeId) => members.some((each) => each.id === id),
    get stopping() {
      return stopping;
    },
    get transport() {
      return transport;
    },
    get leader() {
      return leader;
    },
    consensus: {
      step: (event: RaftEvent) => {
        if (event.kind !== 'unreachable') return;
        unreachable.push(event.peer);
        if (stops) stop();
      },
    },
  } as unknown;
  transport = new Transport(node as ConstructorParameters<typeof Transport>[0]);
});

function stop(): void {
  stopping = true;
  transport.drop();
}

const send = (id: NodeId): void =>
  transport.send([{ to: id, address: member(id).address, message: answer }]);

longTest(
  'connections are kept for only a few of thousands of claimed ids, and for all members',
  async () => {
    serve('n2:1', 2n);
    send(2n);
    for (let i = 0; i < 5_000; i++) {
      transport.send([{ to: BigInt(10 + i), address: `nowhere:${i}`, message: answer }]);
    }
    expect(transport.peers.size).toBe(17);
    await clock.advance(10);
    send(2n);
    expect(network.dialled.filter((address) => address === 'n2:1')).toHaveLength(1);
    stop();
  },
);

test('the leader is answered, though the snapshot that it has sent is from before it was a member', async () => {
  const [second, third] = [serve('n2:1', 2n), serve('n3:1', 3n)];
  leader = member(2n);
  send(2n);
  send(3n);
  members = [member(1n)];
  transport.configured();
  await clock.advance(10);
  expect([second.bytes, third.bytes]).toEqual([BYTES, 0]);
  stop();
});

describe('a connection carries messages', () => {
  test('once the peer has sent its id', async () => {
    const peer = serve('n2:1', 2n);
    send(2n);
    await clock.advance(2);
    expect(peer).toEqual({ connects: 0, bytes: 0 });
    await clock.advance(10);
    expect(peer).toEqual({ connects: 1, bytes: BYTES });
    expect(unreachable).toEqual([]);
  });

  test.each([undefined, 'ab'.repeat(16)])(
    'never when another node has its address by now; both are warned, once a minute (cluster %s) (M20)',
    async (cluster) => {
      const other = serve('n2:1', 9n, cluster);
      serve('n3:1', 3n);
      for (let i = 0; i < 100; i++) {
        send(2n);
        await clock.advance(500);
      }
      expect(other).toEqual({ connects: 1, bytes: 0 });
      expect(unreachable.length).toBeGreaterThan(10);
      expect(new Set(unreachable)).toEqual(new Set([2n]));
      expect(warnings).toEqual([
        expect.stringContaining('node 9 answers at n2:1, the address of member 2'),
      ]);
      for (let i = 0; i < 30; i++) {
        send(2n);
        await clock.advance(500);
      }
      expect(warnings).toHaveLength(2);
    },
  );

  test('to the address of another member when the two have swapped addresses (M20)', async () => {
    const third = serve('n2:1', 3n);
    const second = serve('n3:1', 2n);
    send(2n);
    send(2n);
    send(3n);
    await clock.advance(50);
    expect([second, third]).toEqual([
      { connects: 1, bytes: 2 * BYTES },
      { connects: 1, bytes: BYTES },
    ]);
    expect([unreachable, warnings]).toEqual([[], []]);
  });

  test.each([
    ['c', 10],
    ['silent', GREETING_MS + 10],
  ] as const)(
    'also for a node that cannot tell its id (%s), on a new connection',
    async (who, ms) => {
      const peer = serve('n2:1', who);
      send(2n);
      await clock.advance(ms);
      expect(peer).toEqual({ connects: 1, bytes: BYTES });
      expect(unreachable).toEqual([]);
    },
  );

  test('only after a longer wait if a node that sent its id before is silent now', async () => {
    serve('n2:1', 2n);
    send(2n);
    await clock.advance(10);
    network.stop('n2:1');
    const slow = serve('n2:1', 'silent');
    send(2n);
    await clock.advance(DIAL_MS - 10);
    expect(slow.connects).toBe(0);
    await clock.advance(30);
    expect(slow).toEqual({ connects: 1, bytes: BYTES });
  });
});

test('a connection is closed if a process that is not a node answers at the address', async () => {
  let open = 0;
  network.serve('n2:1', (connection) => {
    open++;
    connection.start({
      data: () => connection.write(utf8('SSH-2.0-OpenSSH_9.6\r\n')),
      close: () => open--,
    });
  });
  send(2n);
  await clock.advance(20);
  expect([unreachable, open]).toEqual([[2n], 0]);
  stop();
});

test('queued messages for a member are dropped if it now has fewer abilities', async () => {
  const heard = serve('n2:1', 'c');
  abler = true;
  send(2n);
  await clock.advance(10);
  expect(heard).toEqual({ connects: 0, bytes: 0 });
  expect(unreachable).toEqual([2n]);
  await clock.advance(100);
  send(2n);
  await clock.advance(10);
  expect(heard).toEqual({ connects: 1, bytes: BYTES });
  stop();
});

test('no further peer is dialled if the node stops while it sends a batch of messages', async () => {
  const second = serve('n2:1', 2n);
  const entry = { term: term(1), type: 'command', data: new Uint8Array(17 * 2 ** 20) } as const;
  const previous = { previousIndex: logIndex(0), previousTerm: term(0), commit: logIndex(0) };
  const long = { type: 'append-entries', term: term(1), ...previous, entries: [entry] } as const;
  stops = true;
  transport.send([
    { to: 3n, address: 'n3:1', message: long },
    { to: 2n, address: 'n2:1', message: answer },
  ]);
  await clock.advance(50);
  expect([unreachable, transport.peers.size, second.connects]).toEqual([[3n], 0, 0]);
});
