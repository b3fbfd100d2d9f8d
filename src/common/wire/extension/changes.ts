import { DecodeError, type Value } from '../../base/index.ts';
import type { StatementText } from './value.ts';

/** Result of a transaction that borrowed the right to write from the leader's SQL thread and ran elsewhere. */
export interface TransactionChanges {
  readonly turn: number;
  readonly epoch: number;
  /** Sequence number that the leader gives the transaction's changes if they commit as one log entry. */
  readonly sequence: number;
  /** The changed pages as a FRAMES command; undefined = none. */
  readonly command: Uint8Array | undefined;
  /** Values of last_insert_rowid(), changes() and total_changes() after the transaction. */
  readonly counters: {
    readonly lastInsertRowid: bigint;
    readonly changes: bigint;
    readonly totalChanges: bigint;
  };
}

/**
 * What the leader does with the changes: 'commit' them, 'commit and keep' lending the right to write, or 'go on' with
 * the transaction itself. 'ask' is a keep-alive, which also checks that the leader's epoch is unchanged.
 */
const ENDS = ['commit', 'commit and keep', 'go on', 'ask'] as const;
export type ChangesEnd = (typeof ENDS)[number];

/** Encodes changes as the statement of a Run of kind 'changes'. */
export function changesStatement(changes: TransactionChanges, end: ChangesEnd): StatementText {
  const { turn, epoch, sequence, command, counters } = changes;
  const counted = [counters.lastInsertRowid, counters.changes, counters.totalChanges];
  const values: readonly Value[] = [turn, epoch, sequence, command ?? null, ...counted];
  return { sql: end, parameters: { kind: 'positional', values } };
}

/** Decodes a statement made by `changesStatement`. Throws DecodeError. */
export function readChanges({ sql, parameters }: StatementText): {
  readonly changes: TransactionChanges;
  readonly end: ChangesEnd;
} {
  const { kind, values } = parameters;
  const end = ENDS.find((each) => each === sql);
  if (end === undefined || kind !== 'positional' || values.length !== 7) throw malformed();
  const integer = (at: number): bigint => {
    const value = values[at];
    if (typeof value !== 'bigint') throw malformed();
    return value;
  };
  const [turn, epoch, sequence] = [integer(0), integer(1), integer(2)].map(Number);
  const command = values[3] ?? undefined;
  if (command !== undefined && !(command instanceof Uint8Array)) throw malformed();
  const counters = { lastInsertRowid: integer(4), changes: integer(5), totalChanges: integer(6) };
  return { end, changes: { turn, epoch, sequence, command, counters } };
}

function malformed(): DecodeError {
  return new DecodeError('malformed changes of a transaction');
}
