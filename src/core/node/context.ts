import type { Limits, Member, NodeId, Notice } from '../../common/base/index.ts';
import type { DurableLog } from '../log/index.ts';
import type { Raft, RaftEvent } from '../raft/index.ts';
import type { LeaderHint, NodeEvent, NodeStatus } from './contract.ts';
import type { MachineCalls } from './machine-calls.ts';
import type { NodeOptions, Timers } from './options.ts';

/** State shared by the parts of a node. A part extends this interface with the other parts that it needs. */
export interface NodeContext {
  readonly options: NodeOptions;
  readonly timers: Timers;
  readonly limits: Limits;
  /** A logger that limits how often the same message is repeated. */
  readonly notice: Notice;
  /** The counters shown in the node's status, except for disk syncs and written entries, which the log counts. */
  readonly counters: Record<
    Exclude<keyof NodeStatus['counters'], 'syncs' | 'entriesWritten'>,
    number
  >;
  readonly raft: Raft;
  readonly log: DurableLog;
  readonly calls: MachineCalls;
  readonly consensus: {
    readonly busy: boolean;
    readonly isDiskFull: boolean;
    step(event: RaftEvent): void;
  };
  /** See `LogFormat`. */
  readonly logFormat: {
    readonly abilities: bigint;
    readonly writesFormat2: boolean;
    readonly commitMs: number;
    prepare(command: Uint8Array): boolean;
    sawCommand(command: Uint8Array): void;
    sawTime(commitMs: number): void;
    store(): Promise<void>;
  };
  readonly members: readonly Member[];
  /** The current leader according to the Raft core. */
  readonly leader: LeaderHint | undefined;
  /** Whether this node leads, and does not hand leadership over. */
  readonly isLeader: boolean;
  readonly stopping: boolean;
  isMember(id: NodeId): boolean;
  emit(event: NodeEvent): void;
  /** Stops the node, because an invariant is broken or the disk has failed. */
  fatal(error: unknown): void;
}
