import type { LockReason, LogIndex } from '../../base/index.ts';
import type { ChangesEnd, TransactionChanges } from './changes.ts';
import type { ConfirmedBy } from './confirm.ts';
import type { DraftWork, ReplayWork } from './draft-work.ts';
import type { RestoreStep } from './restore-step.ts';
import type { StatementBatch } from './statement-batch.ts';
import type { StatementText } from './value.ts';

/** Encoding of result rows: dqlite's, or that of Quorate's protocol extension (docs/spec/protocol-extension.md). */
export type RowFormat = 'dqlite' | 'extension';

/** What happens to a statement's rows: they are sent, make the statement fail (dqlite's Exec), or are discarded. */
export type RowMode = 'send' | 'refuse' | 'drop';

/**
 * SQL text and its parameters: a single 'statement', or a 'script' of any number of statements that take their values
 * from one parameter list (client-protocol.md §6.2). Each statement commits on its own, unless the text has BEGIN.
 */
export interface TextWork extends StatementText {
  readonly action: 'statement' | 'script';
  /** Whether result rows are sent, refused or dropped. With 'send', passing too many parameters is an error. */
  readonly rows: RowMode;
  /**
   * True if the client wants to borrow the database's write lock and run the transaction itself (see `fork/`). If the
   * node agrees, it does not run the statement, and sets `lent` in its response.
   */
  readonly borrows?: boolean | undefined;
  /** True if a script may write to shadow tables, inside the session's open transaction. It needs the right to restore (M17). */
  readonly restores?: boolean | undefined;
}

/**
 * A leader's own requests, which no client can send. The answer to 'analyze' is one row with the JSON that
 * 'store-statistics' takes.
 */
export type StatisticsWork =
  { readonly action: 'analyze' } | { readonly action: 'store-statistics'; readonly json: string };

export function isStatisticsWork({ action }: { readonly action: string }): boolean {
  return action === 'analyze' || action === 'store-statistics';
}

/** The work that a session requests from a database. */
export type Work =
  /** Compiles a statement without running it. Returns its parameters, its columns and where it ends in the text. */
  | { readonly action: 'describe'; readonly sql: string }
  | TextWork
  /** Runs several statements as one transaction, and sends the result rows of each. */
  | {
      readonly action: 'batch';
      readonly statements: StatementBatch;
      readonly mode: 'write' | 'read' | 'deferred';
      /** True if the batch is part of an import, and so restarts the time limit of the open transaction. */
      readonly imports?: boolean | undefined;
    }
  /**
   * A request about schema migrations (`migration-rules`), as JSON. The answer is one row with one JSON text. 'dry-run'
   * tests migrations on a reader thread, against a copy of the committed database (`DryRunRequest`).
   */
  | { readonly action: 'schema' | 'dry-run'; readonly json: string }
  | DraftWork
  | ReplayWork
  | StatisticsWork
  /** Asks for ids of AUTOINCREMENT tables (`TicketRequest` of module `drafts`). The answer is one row with JSON. */
  | { readonly action: 'ticket'; readonly json: string }
  /** A step of a restore or copy into the database. The answer is one row with one JSON text. */
  | { readonly action: 'restore'; readonly step: RestoreStep };

/** The changes of a transaction that a client ran itself, with the write lock borrowed from this node. */
export interface ChangesWork {
  readonly action: 'changes';
  readonly changes: TransactionChanges;
  readonly end: ChangesEnd;
}

export type Consistency = 'linearizable' | 'lease' | 'session' | 'local';

/** A client's request to the node, in a form common to dqlite's protocol and Quorate's extension of it. */
export interface NodeRequest {
  readonly database: string;
  readonly work: Work | ChangesWork;
  readonly format: RowFormat;
  readonly consistency: Consistency;
  /** For a 'linearizable' read whose client asks a follower itself, so that the leader needs no round. */
  readonly confirmedBy?: ConfirmedBy | undefined;
  /** Log index to apply before serving the request; 0 = none. It may be in the future, except in a 'session' read. */
  readonly minimumIndex: LogIndex;
  /** For consistency 'local': refuse the read if the node lags the leader by more; undefined = no limit. */
  readonly maxStalenessMs: number | undefined;
  readonly maxStalenessEntries: number | undefined;
  /** Time limit of the request; 0 = the caller sets none. */
  readonly timeoutMs: number;
  /** Identifies the list of schema migrations that the client application has (`Declaration.id`); '' = unknown. */
  readonly declaration: string;
  /** True if the client expects an open transaction. If there is none, the request fails instead of autocommitting. */
  readonly inTransaction: boolean;
  /**
   * For the BEGIN of a read-only session: the transaction reads the version whose log index is exactly `minimumIndex`,
   * which the application in the node's process has pinned (M36). With 0, it has only met its consistency level so far.
   */
  readonly continuesSnapshot?: boolean | undefined;
  /** Set on a BEGIN IMMEDIATE that stands for a concurrent transaction. It is only shown and counted. */
  readonly lockReason?: LockReason | undefined;
}
