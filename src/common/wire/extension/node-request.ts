import type { LogIndex } from '../../base/index.ts';
import type { ChangesEnd, TransactionChanges } from './changes.ts';
import type { StatementBatch } from './statement-batch.ts';
import type { StatementText } from './value.ts';

/** Encoding of row batches: that of dqlite's Rows, or of the extension's (docs/spec/protocol-extension.md). */
export type RowFormat = 'dqlite' | 'extension';

/** What happens to a statement's rows: they are sent, make the statement fail (dqlite's Exec), or are discarded. */
export type RowMode = 'send' | 'refuse' | 'drop';

/**
 * SQL text and its parameters. A 'statement' is a single statement. A 'script' has any number of statements, which
 * share the parameters (client-protocol.md §6.2). Each is its own transaction, unless the text has BEGIN.
 */
export interface TextWork extends StatementText {
  readonly action: 'statement' | 'script';
  /** What happens to result rows. With 'send', a statement with more parameters than placeholders also fails. */
  readonly rows: RowMode;
  /**
   * True if the client wants to borrow the right to write and run the transaction itself (`fork/`). If the node agrees,
   * it does not run the statement, and its response has `lent`.
   */
  readonly borrows?: boolean | undefined;
}

/** The work that a session requests from a database. */
export type Work =
  /** Prepares the text, and returns parameters, columns and tail. */
  | { readonly action: 'describe'; readonly sql: string }
  | TextWork
  /** Statements as one transaction, all or nothing. The rows of each are sent. */
  | {
      readonly action: 'batch';
      readonly statements: StatementBatch;
      readonly mode: 'write' | 'read' | 'deferred';
    }
  /**
   * A request about schema migrations (`migration-rules`), as JSON. The answer is one row with one JSON text. 'dry-run'
   * tries migrations on a reader, against a copy of the committed database (`DryRunRequest`).
   */
  | { readonly action: 'schema' | 'dry-run'; readonly json: string };

/** A transaction that borrowed the right to write and ran outside this node's SQL thread. */
export interface ChangesWork {
  readonly action: 'changes';
  readonly changes: TransactionChanges;
  readonly end: ChangesEnd;
}

export type Consistency = 'linearizable' | 'lease' | 'session' | 'local';

/** A request from a session, plain dqlite or extension, to the node. */
export interface NodeRequest {
  readonly database: string;
  readonly work: Work | ChangesWork;
  readonly format: RowFormat;
  readonly consistency: Consistency;
  /** Log index that the replica must have applied; 0 = none. Only a 'session' read can rely on that index existing. */
  readonly minimumIndex: LogIndex;
  /** For 'local' reads: the read is refused if the replica lags by more than this; undefined = no limit. */
  readonly maxStalenessMs: number | undefined;
  readonly maxStalenessEntries: number | undefined;
  /** Time limit of the request; 0 = the caller sets none. */
  readonly timeoutMs: number;
  /** Id of the migrations that the calling code knows (`Declaration.id` in `migration-rules`); '' = unknown. */
  readonly declaration: string;
  /** Whether the request belongs to the session's open transaction. If none is open, it is refused, not run alone. */
  readonly inTransaction: boolean;
}
