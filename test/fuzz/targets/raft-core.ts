import {
  DecodeError,
  type Entry,
  logIndex,
  type NodeId,
  SeededRandom,
  term,
} from '../../../src/common/base/index.ts';
import { encodeConfiguration, type RaftMessage } from '../../../src/common/cluster/index.ts';
import { RaftDecoder } from '../../../src/common/wire/index.ts';
import { Raft, type RaftInput } from '../../../src/core/raft/index.ts';
import type { Target } from '../target.ts';
import { decoded, demand, randomOf } from './check.ts';
import { raftStreamTarget } from './raft-stream.ts';

const MEMBERS = [1n, 2n, 3n].map((id) => ({ id, address: `n${id}:1`, role: 'voter' as const }));
const NON_MEMBER = 9n;
const ELECTION_MS = 1000;

/**
 * The core of node 1 of three, and peers that send whatever can be decoded: the members 2 and 3, and a node
 * that is no member. Malformed messages are refused with DecodeError. A non-member never moves the term of a node
 * that has a leader, and never stops it. (A forged message of a member can: nothing tells it from a real one.)
 */
export const raftCoreTarget: Target = {
  name: 'raft-core',
  corpus: (random) => raftStreamTarget.corpus(random),
  run(bytes) {
    const random = randomOf(bytes);
    const received: RaftMessage[] = [];
    const decoder = new RaftDecoder({
      message: (message) => received.push(message),
      payload: () => undefined,
    });
    decoded(() => decoder.write(bytes));
    const nonMembersOnly = random.uint32() % 2 === 0;
    const node = new Driver(random);
    if (nonMembersOnly) node.follow();
    for (const message of received) {
      const { term: before, leader, commit } = node.raft;
      const { lastIndex } = node.raft.log;
      const from = nonMembersOnly
        ? NON_MEMBER
        : ([2n, 3n, NON_MEMBER][random.uint32() % 3] ?? NON_MEMBER);
      node.deliver(from, message);
      if (nonMembersOnly) {
        demand(node.raft.term === before, 'a non-member changed the term');
        demand(node.raft.leader === leader, 'a non-member changed the leader');
        demand(node.raft.log.lastIndex === lastIndex, 'a non-member changed the log');
        demand(!node.failed, 'a non-member stopped the node');
      }
      demand(node.raft.commit >= commit, 'the commit index falls');
      if (node.failed) return;
      if (random.uint32() % 4 === 0 && !nonMembersOnly) node.tick(random.uint32() % 2500);
    }
  },
};

/** Obeys the core as a node with a perfect disk does. */
class Driver {
  readonly raft: Raft;
  failed = false;
  #now = 10_000;

  constructor(random: SeededRandom) {
    const entries: Entry[] = [
      {
        term: term(1),
        type: 'configuration',
        data: encodeConfiguration({ members: MEMBERS }),
      },
      ...[1, 2, 3].map(
        (value): Entry => ({ term: term(value), type: 'command', data: new Uint8Array(8) }),
      ),
    ];
    this.raft = new Raft({
      id: 1n,
      address: 'n1:1',
      term: term(3),
      vote: 0n,
      snapshot: undefined,
      firstIndex: logIndex(1),
      entries,
      quarantined: false,
      electionTimeoutMs: ELECTION_MS,
      heartbeatMs: 100,
      leaseMs: 0.9 * ELECTION_MS,
      tailBytes: 1024 * 1024,
      random: new SeededRandom(random.uint32()),
      now: this.#now,
    });
    this.#step({ kind: 'tick', now: this.#now });
  }

  /** Node 2 leads and was heard just now. */
  follow(): void {
    const now = this.#now;
    const heartbeat = {
      type: 'append-entries',
      term: term(4),
      previousIndex: logIndex(4),
      previousTerm: term(3),
      commit: logIndex(4),
      entries: [],
    } as const;
    this.#step({ kind: 'receive', now, from: { id: 2n, address: 'n2:1' }, message: heartbeat });
  }

  tick(passed: number): void {
    this.#now += passed;
    this.#step({ kind: 'tick', now: this.#now });
  }

  deliver(from: NodeId, message: RaftMessage): void {
    const now = this.#now;
    const peer = { id: from, address: `n${from}:1` };
    try {
      if (message.type === 'install-snapshot') {
        this.#step({ kind: 'install-offered', now, from: peer, message });
      } else this.#step({ kind: 'receive', now, from: peer, message });
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
    }
  }

  #step(input: RaftInput): void {
    const { now } = input;
    const output = this.raft.step(input);
    if (output.persist.length > 0) this.#step({ kind: 'persisted', now, ticket: output.ticket });
    for (const effect of output.effects) {
      if (effect.kind === 'fatal') this.failed = true;
      if (effect.kind === 'install') this.#step({ kind: 'install-finished', now, ok: true });
    }
  }
}
