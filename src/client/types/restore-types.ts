import type { LogIndex } from '../../common/base/public.ts';

/** Access to S3, or to a server with the same protocol. Missing options come from the environment. */
export interface S3Options {
  /**
   * URL of another provider. For virtual-hosted URLs, write `{bucket}` where the host has the bucket's name. Default:
   * AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, or Amazon S3 in `region`.
   */
  readonly endpoint?: string | undefined;
  /** Default: AWS_REGION, AWS_DEFAULT_REGION, or 'us-east-1'. */
  readonly region?: string | undefined;
  /** Default: AWS_ACCESS_KEY_ID, with AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN; or the role of a pod or ECS task. */
  readonly accessKeyId?: string | undefined;
  /** The secret that belongs to `accessKeyId`. */
  readonly secretAccessKey?: string | undefined;
  /** The token that comes with temporary credentials. */
  readonly sessionToken?: string | undefined;
}

/** Options of `Database.copyTo`. */
export interface CopyOptions {
  /** Whether a database that exists under the new name is replaced. Default: false, which throws DATABASE_EXISTS. */
  readonly replace?: boolean | undefined;
  /**
   * Replaces a database even if a running instance will then apply a breaking migration or `contract` to it again.
   * Default: false, which throws MIGRATION_WOULD_REPEAT.
   */
  readonly repeatMigrations?: boolean | undefined;
  /** Aborts the operation. Nothing is changed in that case, unless the error's `outcome` is 'unknown'. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called with the number of pages (4096 bytes each) that the leader has received, and the total number. When both are
   * equal, the commit begins. The count starts again if the leader changes.
   */
  readonly progress?: ((donePages: number, totalPages: number) => void) | undefined;
}

/** Options of `Database.restore`. */
export interface DatabaseRestoreOptions extends CopyOptions {
  /**
   * The point in time to restore, as a Date or in ms since 1970. Only for scheduled backups. Default: the newest state.
   */
  readonly at?: Date | number | undefined;
  /**
   * The cluster whose backups are restored, if the destination holds those of several: the last part of a backup's name.
   * Default: this cluster.
   */
  readonly cluster?: string | undefined;
  /** Restores into the database of this name, and leaves the original as it is. */
  readonly as?: string | undefined;
  /** Whether the target may exist already. Default: true, but false with `as`. */
  readonly replace?: boolean | undefined;
  /** Restores only these tables, with their indexes, triggers and AUTOINCREMENT counters. Rebuilds FTS5 indexes on them. */
  readonly tables?: readonly string[] | undefined;
  /** Contents of the key file that encrypts the backups. */
  readonly backupKey?: string | undefined;
  /** Endpoint, region and credentials for a source in S3. Default: the usual AWS environment variables. */
  readonly s3?: S3Options | undefined;
  /** Accepts tables, indexes, views and triggers that cannot work in this build of SQLite. */
  readonly allowUnusable?: boolean | undefined;
}

/** Result of `Database.copyTo`. */
export interface CopyResult {
  /** Name of the database that was written. */
  readonly database: string;
  /** Log index of the transaction. */
  readonly index: LogIndex;
  /** Size of the database now, in pages of 4096 bytes. */
  readonly pages: number;
  /** Number of pages that the transaction has written. */
  readonly changedPages: number;
}

/** Result of `Database.restore`. */
export interface DatabaseRestoreResult extends CopyResult {
  /** With the option `tables`: the number of rows that each restored table has. */
  readonly tables: readonly { readonly table: string; readonly rows: number }[];
  /** With the option `tables`: rows in or referring to these tables that now violate a foreign key. */
  readonly dangling: readonly { readonly table: string; readonly rows: number }[];
  /** Name of the backup that was used; undefined for a SQLite file. */
  readonly backup: string | undefined;
  /** Point in time up to which the backup's log was applied, in ms since 1970; undefined if no log was used. */
  readonly loggedTo: number | undefined;
  /** Messages for the user, for example about an index that `tables` has dropped. */
  readonly notes: readonly string[];
}
