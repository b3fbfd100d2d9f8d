import { DecodeError, isBytes, type Value } from '../../base/index.ts';
import type { ConnectionCounters } from './counters.ts';
import type { StatementText } from './value.ts';

/** Result of a transaction that a client ran itself, while the leader lent it the database's write lock. */
export interface TransactionChanges {
  readonly turn: number;
  readonly epoch: number;
  /** Number that this transaction gets in the leader's sequence of commits, if it is replicated as one log entry. */
  readonly sequence: number;
  /** The changed pages, encoded as a Raft log command (FRAMES or DELTA); undefined = no page changed. */
  readonly command: Uint8Array | undefined;
  /** Values of last_insert_rowid(), changes() and total_changes() after the transaction. */
  readonly counters: ConnectionCounters;
}

/**
 * What the leader does with a transaction that a client ran: 'commit' it, 'commit and keep' the write lock lent, or 'go
 * on' running it itself. 'commit and hold' keeps the lock even if others wait, for a transaction that has begun on these
 * pages. 'ask' is a keep-alive that also checks that leadership was not interrupted (same epoch).
 */
const ENDS = ['commit', 'commit and keep', 'commit and hold', 'go on', 'ask'] as const;
export type ChangesEnd = (typeof ENDS)[number];
export type CommitEnd = Exclude<ChangesEnd, 'go on' | 'ask'>;

/** Packs a client-run transaction's changes into a statement's parameters, so that a Run request can carry them. */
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
  if (command !== undefined && !isBytes(command)) throw malformed();
  const counters = { lastInsertRowid: integer(4), changes: integer(5), totalChanges: integer(6) };
  return { end, changes: { turn, epoch, sequence, command, counters } };
}

function malformed(): DecodeError {
  return new DecodeError("the message with a transaction's changed pages is malformed");
}
