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
  /** With 'send', more parameters than placeholders are refused. */
  readonly rows: RowMode;
  /**
   * Asks to borrow the right to write. If the node can lend it, the statement is not run: the answer has `lent`, and
   * the transaction runs elsewhere (`fork/`).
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
  /** Index the replica must have applied; 0 = none. It exists for 'session'; for 'local' it may never be reached. */
  readonly minimumIndex: LogIndex;
  /** For 'local': the read is refused if the replica is older; undefined = any age. */
  readonly maxStalenessMs: number | undefined;
  readonly maxStalenessEntries: number | undefined;
  /** 0 = the caller sets no limit. */
  readonly timeoutMs: number;
  /** Id of the migrations that the calling code knows (`Declaration.id` in `migration-rules`); '' = unknown. */
  readonly declaration: string;
  /** Whether the request belongs to the session's open transaction. If none is open, it is refused, not run alone. */
  readonly inTransaction: boolean;
}
