import { DecodeError, isBytes, type Value } from '../../base/index.ts';
import type { ConnectionCounters } from './counters.ts';
import type { StatementText } from './value.ts';

/** Result of a transaction that a client ran itself, while the leader lent it the database's write lock. */
export interface TransactionChanges {
  readonly loanNumber: number;
  readonly epoch: number;
  /** Number that this transaction gets in the leader's sequence of commits, if it is replicated as one log entry. */
  readonly sequence: number;
  /** The changed pages, encoded as a Raft log command (FRAMES or DELTA); undefined = no page changed. */
  readonly command: Uint8Array | undefined;
  /** Values of last_insert_rowid(), changes() and total_changes() after the transaction. */
  readonly counters: ConnectionCounters;
  /** For 'stage': the commands since the previous savepoint are all the changes that precede the one of this name. */
  readonly savepoint?: string | undefined;
}

/** A part of a transaction that moves to the leader. */
export type StagedPart = Pick<TransactionChanges, 'command' | 'savepoint'>;

/**
 * What the leader does with a transaction that a client ran: 'commit' it, 'commit and keep' the write lock lent, or 'go
 * on' running it itself. 'commit and hold' keeps the lock even if others wait, for a transaction that has begun on these
 * pages. 'ask' is a keep-alive that also checks that leadership was not interrupted (same epoch). 'stage' sends a
 * part ahead of 'go on'.
 */
const ENDS = ['commit', 'commit and keep', 'commit and hold', 'go on', 'ask', 'stage'] as const;
export type ChangesEnd = (typeof ENDS)[number];
export type CommitEnd = Exclude<ChangesEnd, 'go on' | 'ask' | 'stage'>;

/** Packs a client-run transaction's changes into a statement's parameters, so that a Run request can carry them. */
export function changesStatement(changes: TransactionChanges, end: ChangesEnd): StatementText {
  const { loanNumber, epoch, sequence, command, counters } = changes;
  const counted = [counters.lastInsertRowid, counters.changes, counters.totalChanges];
  const values: Value[] = [loanNumber, epoch, sequence, command ?? null, ...counted];
  if (changes.savepoint !== undefined) values.push(changes.savepoint);
  return { sql: end, parameters: { kind: 'positional', values } };
}

/** Decodes a statement made by `changesStatement`. Throws DecodeError. */
export function readChanges({ sql, parameters }: StatementText): {
  readonly changes: TransactionChanges;
  readonly end: ChangesEnd;
} {
  const { kind, values } = parameters;
  const end = ENDS.find((each) => each === sql);
  if (end === undefined || kind !== 'positional') throw malformed();
  const savepoint = values[7];
  const named = end === 'stage' && typeof savepoint === 'string' ? { savepoint } : undefined;
  if (values.length !== (named === undefined ? 7 : 8)) throw malformed();
  const integer = (at: number): bigint => {
    const value = values[at];
    if (typeof value !== 'bigint') throw malformed();
    return value;
  };
  const [loanNumber, epoch, sequence] = [integer(0), integer(1), integer(2)].map(Number);
  const command = values[3] ?? undefined;
  if (command !== undefined && !isBytes(command)) throw malformed();
  const counters = { lastInsertRowid: integer(4), changes: integer(5), totalChanges: integer(6) };
  return { end, changes: { loanNumber, epoch, sequence, command, counters, ...named } };
}

function malformed(): DecodeError {
  return new DecodeError("the message with a transaction's changed pages is malformed");
}
