import type { LogIndex } from '../../base/index.ts';
import type { ChangesEnd, TransactionChanges } from './changes.ts';
import type { StatementBatch } from './statement-batch.ts';
import type { StatementText } from './value.ts';

/** Encoding of row batches: that of dqlite's Rows, or of the extension's (docs/spec/protocol-extension.md). */
export type RowFormat = 'dqlite' | 'extension';

/** What happens to the rows of a statement: they are sent, fail it (dqlite's Exec), or are skipped. */
export type RowMode = 'send' | 'refuse' | 'drop';

/**
 * A text and its parameters. A 'statement' is the only one of its text. A 'script' has any number, which share the
 * parameters (client-protocol.md §6.2); each is a transaction, unless the text has BEGIN.
 */
export interface TextWork extends StatementText {
  readonly action: 'statement' | 'script';
  /** With 'send', more parameters than placeholders are refused. */
  readonly rows: RowMode;
  /**
   * If the turn to write can be lent, the statement is not run. The answer then has `lent`, and the transaction runs
   * elsewhere (`fork/`).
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
   * A request about schema migrations (`migration-rules`), as JSON. The answer is one row with one JSON text.
   * 'dry-run' tries migrations on a copy of the published version, on a reader (`DryRunRequest`).
   */
  | { readonly action: 'schema' | 'dry-run'; readonly json: string };

/** A transaction that ran with a lent turn to write, outside of this node's SQL thread. */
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
  /** Index that the replica must have applied; 0 = none. With 'session' it exists, with 'local' it may never. */
  readonly minimumIndex: LogIndex;
  /** For 'local': the read is refused if the replica is older; undefined = any age. */
  readonly maxStalenessMs: number | undefined;
  readonly maxStalenessEntries: number | undefined;
  /** 0 = the caller sets no limit. */
  readonly timeoutMs: number;
  /** The migrations that the calling code knows (room `migration-rules`, `Declaration.id`); '' = unknown. */
  readonly declaration: string;
  /** Whether it belongs to the open transaction of its session. Without one it is refused, and never runs by itself. */
  readonly inTransaction: boolean;
}
