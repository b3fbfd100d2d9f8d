import type { BrokenStatement } from './sent-statement.ts';
import type { WrongDefault } from './wrong-default.ts';

/** Time limit of the dry run of one database. */
export const DRY_RUN_MS = 3_600_000;

/** What a dry run of the pending migrations has found. */
export interface DryRunReport {
  /** Log index at which the database was copied for the dry run. */
  readonly index: number;
  readonly namespace: string;
  /** Version of the database before the dry run. */
  readonly version: number;
  /** All pending migrations, in the order in which they were tried. */
  readonly migrations: readonly MigrationDryRun[];
  /** How the result differs if the `contract` (clean-up) migrations run last; undefined if none can be postponed. */
  readonly late: readonly string[] | undefined;
  /** Replication speed, in bytes per ms, that is assumed to estimate how long a migration blocks writers. */
  readonly bytesPerMs: number;
}

/**
 * What lint needs to know of a table, and cannot read in the SQL of one migration. Names are in lower case.
 * @internal
 */
export interface TableFacts {
  readonly name: string;
  /** Whether a trigger updates the table after an INSERT, as one must that fills a column of new rows. */
  readonly hasTrigger: boolean;
  /** Whether the table is STRICT; undefined for a virtual table. */
  readonly isStrict?: boolean | undefined;
  /** The other tables whose rows are deleted or updated when a row of this one is deleted. */
  readonly dependents: readonly string[];
  /** The indexes and triggers that are gone after the migration, although it does not name them. */
  readonly lost: readonly string[];
  /** The columns whose values are lost while others of their rows are kept, as they are written. */
  readonly lostColumns: readonly string[];
  /** The collations, CHECKs and conditions of unique indexes that are gone, in words. */
  readonly lostRules: readonly string[];
}

/** @internal A rebuild that only adds columns. */
export interface NeedlessRebuild {
  /** As it is written. */
  readonly table: string;
  /** The ADD COLUMN statements for these columns. SQLite may refuse them on a table with rows. */
  readonly statements: readonly string[];
  /** Whether they would leave the columns in the same order as the rebuild. */
  readonly isOrderSame: boolean;
}

/** @internal The tables and views that a migration touches, in lower case. '*' stands for all. */
export interface Footprint {
  /** Those whose rows it may read, and those whose rows it may change. */
  readonly reads: readonly string[];
  readonly writes: readonly string[];
  /** Those of which it changes the definition, an index or a trigger. */
  readonly defines: readonly string[];
  /** The definitions that it removes and adds, and the values that it loses, in words. */
  readonly changes: readonly string[];
}

/** What one migration did in a dry run. */
export interface MigrationDryRun {
  readonly name: string;
  readonly kind: string;
  /** 'skipped' means that the migration is a function rather than SQL, or that an earlier one did not finish. */
  readonly outcome: 'applied' | 'failed' | 'skipped';
  /** Why the migration failed or was skipped, or why older code cannot go on after it; '' otherwise. */
  readonly code: string;
  readonly message: string;
  /** What to write instead of a migration that makes older code stop, if there is a way without a pause. */
  readonly fix?: string | undefined;
  /** How a migration that needs no pause still affects older code. */
  readonly cautions?: readonly string[] | undefined;
  /** @internal The tables that the migration names, and that existed before it. */
  readonly tables?: readonly TableFacts[] | undefined;
  /** @internal */
  readonly wrongDefaults?: readonly WrongDefault[] | undefined;
  /** @internal */
  readonly needlessRebuilds?: readonly NeedlessRebuild[] | undefined;
  /**
   * For a column change, the NOT NULL and COLLATE clauses that the new columns lack.
   * @internal
   */
  readonly omittedRules?: readonly string[] | undefined;
  /**
   * The virtual tables that cannot be read since this migration, even after the last one.
   * @internal
   */
  readonly unreadable?: readonly string[] | undefined;
  /**
   * The pending contracts that the migration must follow, since they may change the rows that it writes.
   * @internal
   */
  readonly follows?: readonly { readonly contract: string; readonly why: string }[] | undefined;
  /** @internal Set only when two orders of the migrations are compared. */
  readonly footprint?: Footprint | undefined;
  /**
   * The protocol's name for `isInconclusive`.
   * @internal
   */
  readonly needsOthers?: boolean | undefined;
  /** The statement that failed. */
  readonly statement?: string | undefined;
  /** Duration of the migration on the node that did the dry run. */
  readonly ms: number;
  readonly statements: number;
  /** Number of pages that the migration changes, as the table of applied migrations would record it. */
  readonly pages: number;
  /** Number of pages in all log entries of the migration, and the size of these pages in bytes. */
  readonly entryPages: number;
  readonly entryBytes: number;
  /** Estimated time for which the migration, or a backfill's longest batch, blocks writers. It includes replication. */
  readonly stallMs: number;
  /** Longest time for which the migration is allowed to run. Its replication does not count. */
  readonly stallLimitMs: number;
  /** The limit that the migration would exceed. It counts as applied all the same, so that the later ones are tried. */
  readonly exceeds?: 'stallMs' | 'transactionBytes' | undefined;
  /** Whether the migration can run online, and if not, what prevents that. Set if it exceeds a limit or comes close. */
  readonly canRunOnline?: boolean | undefined;
  readonly whyNotOnline?: string | undefined;
  /** Tables whose number of rows changed, a renamed one under its new name; null = the table does not exist. */
  readonly rows: readonly RowChange[];
  /** What the actions of foreign keys have done. Missing if that was not counted. */
  readonly keyActions?: readonly KeyAction[] | undefined;
  /** Number of rows whose foreign key points nowhere, in the tables that the pending migrations can affect. */
  readonly violationsBefore: number;
  readonly violationsAfter: number;
  readonly fingerprint: string;
  readonly changes: readonly string[];
  /** For a backfill: number of batches and of changed rows. */
  readonly batches: number;
  readonly changedRows: number;
  /** Statements that older releases of the application send, and that this migration would break or change. */
  readonly broken: readonly BrokenStatement[];
}

/** Whether a failure proves nothing, because another namespace's migration or a contract's code may have to run first. */
export function isInconclusive({ needsOthers }: MigrationDryRun): boolean {
  return needsOthers === true;
}

/** Whether the migration itself takes longer than it may. The leader does not count the time of its replication. */
export function isTooSlow({ ms, stallMs, stallLimitMs }: MigrationDryRun): boolean {
  return Math.min(stallMs, ms) > stallLimitMs;
}

/** Whether the migration is too much for one transaction, and so runs online. */
export function runsOnline(tried: MigrationDryRun): boolean {
  return tried.canRunOnline === true && (isTooSlow(tried) || tried.exceeds === 'transactionBytes');
}

export interface RowChange {
  readonly table: string;
  readonly before: number | null;
  readonly after: number | null;
}

/** What one ON DELETE or ON UPDATE clause has done in the dry run of a migration. */
export interface KeyAction {
  /** The referring table, under the name that it had at the time. */
  readonly table: string;
  /** The referring columns. */
  readonly columns: readonly string[];
  /** The table that they refer to. */
  readonly parent: string;
  readonly event: 'DELETE' | 'UPDATE';
  readonly action: 'CASCADE' | 'SET NULL' | 'SET DEFAULT';
  /** Number of rows of `table` that the action has deleted or updated. */
  readonly rows: number;
}
