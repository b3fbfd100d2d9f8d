import {
  assert,
  type Clock,
  Deadlines,
  IdTable,
  LIMITS,
  type LogIndex,
  type Port,
} from '../../../common/base/index.ts';
import type { Answer, Installation, ReaderDirectory, SessionMessage } from '../../machine/index.ts';
import type { NodeContext } from '../context.ts';
import type { NodeRequest, RequestFailure, RunningRequest } from '../contract.ts';
import type { IndexAsker } from '../read-rounds.ts';
import type { Gate } from './answer-gate.ts';
import * as failures from './failures.ts';
import type { SealTracker } from './seal-tracker.ts';
import { Gathering, ShortReads } from './short-reads.ts';

/** A thread that runs SQL: the one of the state machine, or a reader. */
export interface SqlThread {
  readonly port: Pick<Port<SessionMessage, unknown>, 'post'>;
  readonly isReader: boolean;
  load: number;
}

export interface RequestNode
  extends Pick<NodeContext, 'options' | 'timers' | 'isLeader' | 'leader' | 'raft'> {
  readonly isSpare: boolean;
  readonly epochs: {
    readonly led: boolean;
    readonly epoch: number;
    isCurrent(epoch: number): boolean;
    install(changes: Installation): void;
  };
  readonly replica: {
    readonly applied: {
      readonly index: LogIndex;
      /** Calls `run` once the log is applied up to `index`. Returns a function that cancels this. */
      when(index: LogIndex, run: () => void): () => void;
    };
    /** Notes that the leader was asked at `at` and answered with `index`. */
    proven(index: LogIndex, at: number): void;
  };
  readonly reads: {
    /** Asks for a read round that begins after this call. */
    readonly rounds: { ask(asker: IndexAsker): void };
    /** The index that reads must see on a leader whose lease holds, so that they need no round. Undefined: no lease. */
    leased(): LogIndex | undefined;
    /** On the leader the same as `rounds.ask`; another node asks the leader. */
    ask(asker: IndexAsker): void;
    /** Proven maximum age of this replica. */
    provenStaleness(): { readonly ageMs: number; readonly lag: number };
  };
}

/** A request as its session and the node see it. */
export interface StartedRequest extends RunningRequest {
  readonly request: NodeRequest;
  readonly done: boolean;
  start(): void;
  answer(answer: Answer): void;
  resume(): void;
  stop(): void;
  fail(reason: RequestFailure): void;
  abandon(): void;
}

export class RequestContext {
  readonly clock: Clock;
  readonly node: RequestNode;
  readonly machine: SqlThread;
  readonly #readers: readonly SqlThread[];
  readonly shortReads: ShortReads;
  /** The databases as this thread sees them. */
  readonly databases: ReaderDirectory;
  readonly gathering: Gathering;
  readonly seals: SealTracker;
  readonly gate: Gate;
  readonly deadlines: Deadlines;
  diskFull = false;
  /** Requests that have started and are not over, by number. */
  readonly started = new IdTable<StartedRequest>();
  /** Requests that wait until this node may execute as leader (`whenLed`). */
  readonly #unled = new Set<StartedRequest>();

  constructor(node: RequestNode, seals: SealTracker, gate: Gate) {
    const { clock, machine, readers, shortReader, directory } = node.options;
    assert(readers.length > 0, 'a node needs a reader');
    this.clock = clock;
    this.node = node;
    this.machine = { port: machine, isReader: false, load: 0 };
    this.#readers = readers.map((port) => ({ port, isReader: true, load: 0 }));
    this.shortReads = new ShortReads(shortReader);
    this.databases = directory;
    this.gathering = new Gathering(clock);
    this.seals = seals;
    this.gate = gate;
    this.deadlines = new Deadlines(clock);
  }

  /** Calls `expire` at this time. Returns a function that cancels the call. */
  at(deadline: number, expire: () => void): () => void {
    const limit = { deadlineNumber: 0, deadline, expire };
    this.deadlines.add(limit);
    return () => this.deadlines.remove(limit);
  }

  /** The least busy reader. Of several the first one, so that no more threads are started than needed. */
  nextReader(): SqlThread {
    let best = this.#readers[0];
    for (const reader of this.#readers) if (reader.load < best.load) best = reader;
    return best;
  }

  /** Calls `resume` when this node may execute as leader, or `fail`. Returns a function that ends the wait. */
  whenLed(request: StartedRequest): () => void {
    if (this.#unled.size >= LIMITS.writeQueue) {
      request.fail(failures.overloaded('too many requests wait for the leader to start'));
      return () => undefined;
    }
    this.#unled.add(request);
    return () => {
      this.#unled.delete(request);
    };
  }

  takeUnled(): readonly StartedRequest[] {
    const waiting = [...this.#unled];
    this.#unled.clear();
    return waiting;
  }
}
