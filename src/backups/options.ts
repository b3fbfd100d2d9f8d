import type { S3Options } from '../client/public.ts';

export type { S3Options };

/** Scheduled backups, which the nodes make automatically (docs/operate/backups.md). */
export interface BackupSchedule {
  /**
   * One backup is made in each period of this length, as soon as it begins. Periods are counted from 1970 in UTC: with
   * 3 600 000 they begin on the hour. At least 1000.
   *
   * With 'auto', a backup is made when the log archived since the last one is half as large as that backup: at most
   * once an hour, and at least once a week. It cannot be combined with `log: false`.
   */
  readonly everyMs: number | 'auto';
  /**
   * The backup destination: a directory or 's3://BUCKET/PREFIX'. Use the same destination on all members. Each backup
   * is made by one of them. Nodes create no empty cluster while it has backups or cannot be read, so give each cluster its own.
   */
  readonly to: string;
  /**
   * Number of this cluster's backups to keep. Older ones are removed after each new backup. Default 24. A period such
   * as '30d' keeps what is needed to restore any time in it. With 'all', no backup is ever removed, as a bucket with
   * lifecycle rules or object lock may require.
   */
  readonly keep?: number | 'all' | `${number}${'s' | 'm' | 'h' | 'd'}` | undefined;
  /**
   * Whether the Raft log is also archived to `to`, every 5 seconds. This allows point-in-time recovery to any moment
   * since the oldest backup, and losing all members loses only the last few seconds. Default true.
   */
  readonly log?: boolean | undefined;
  /** Contents of the key file that encrypts the backups. Use a different key than for the data directory. */
  readonly encryptionKey?: string | undefined;
  /** Endpoint, region and credentials for an S3 destination. Default: the usual AWS environment variables. */
  readonly s3?: S3Options | undefined;
}

/** Options of `restoreCluster`. */
export interface RestoreOptions {
  /** Empty or missing directory, which becomes the data directory of the first node. */
  readonly dir: string;
  /** HOST:PORT of the first node. Start that node with the same address. */
  readonly address: string;
  /** ID of the first node. Default: random. */
  readonly id?: bigint | undefined;
  /** Maps the name of each database to a SQLite file with its content, for example from `Database.backup`. */
  readonly databases: Readonly<Record<string, string>>;
  /** Encrypts the directory, like the option of the same name of `startNode`. */
  readonly encryptionKey?: string | undefined;
  /**
   * Accepts files that fail SQLite's integrity check, and tables, indexes, views and triggers that this SQLite build
   * cannot run, which fail on use. Default false.
   */
  readonly allowUnusable?: boolean | undefined;
  /** Cancels the restore; the directory is empty again afterwards. */
  readonly signal?: AbortSignal | undefined;
  /** Called during the restore with the number of database pages (4096 bytes each) read so far, and the total. */
  readonly progress?: ((donePages: number, totalPages: number) => void) | undefined;
}

/** Result of `restoreCluster`: the restored databases, with their sizes in pages of 4096 bytes. */
export interface RestoreResult {
  readonly databases: readonly { readonly name: string; readonly pages: number }[];
  /** Names of the restored access tokens, if there are any. They are valid, even if they were revoked after the backup. */
  readonly tokens?: readonly string[];
}
