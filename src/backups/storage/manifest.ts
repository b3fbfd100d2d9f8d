import {
  type BackupName,
  count,
  flag,
  listOf,
  objectOf,
  optional,
  parseBackupName,
  QuorateError,
  readJson,
  text,
} from '../../common/base/index.ts';

/** Name of the file that describes all others in a backup. It is written last: a backup without it does not count. */
export const MANIFEST = 'quorate-backup.json';
/** A copy of the manifest that is uploaded first, so that the files of an interrupted upload can be found and removed. */
export const UPLOAD_PLAN: string = `${MANIFEST}.partial`;
const FORMAT = 1;

/** One database in a backup. */
export interface BackedUpDatabase {
  readonly name: string;
  /** Name of the database's file in the backup folder. It is an SQLite file, which may be encrypted. */
  readonly file: string;
  readonly bytes: number;
  /** SHA-256 of the stored file, in hex. For an encrypted file, the hash reveals nothing about the content. */
  readonly sha256: string;
  /**
   * The last log entry that the copy contains (BASE). Releases that record none cannot apply deltas, so the entries that
   * their copies may already contain are whole pages, which can be applied twice.
   */
  readonly index?: number | undefined;
  /** First finding of `pragma integrity_check` in the copy, which is kept all the same; undefined = it is intact. */
  readonly problem?: string | undefined;
}

/** The log entry that claimed a backup, with its `entryChecksum`. It holds no user data, so it needs no encryption. */
export interface Anchor {
  readonly index: number;
  readonly checksum: string;
}

/** How a line began. */
export interface Branch {
  /** The earlier lines of the cluster, each with the last entry that it had then. */
  readonly parents: readonly { readonly line: string; readonly end: number }[];
  /** The anchor of the line's first backup. */
  readonly anchor?: Anchor | undefined;
}

export interface Manifest extends BackupName {
  /** Start of the schedule period for which this backup was made, in ms since 1970. */
  readonly period: number;
  /** Address of the member that made the backup. */
  readonly node: string;
  readonly databases: readonly BackedUpDatabase[];
  /** Index after which Raft entries are stored with the backup, to be applied to its files; undefined = none are. */
  readonly logAfter?: number | undefined;
  /** No write in the backup has a later commit time. Missing in log format 1, and up to release 0.4.0. */
  readonly commitMs?: number | undefined;
  /** Identifies the history of this backup (LINE). Missing under a C leader, and up to release 0.5.0. */
  readonly anchor?: Anchor | undefined;
  /** Missing in a cluster's first line, and up to release 0.5.0. */
  readonly branch?: Branch | undefined;
  /** Names of databases that were deleted during the backup, before they were copied. */
  readonly deleted?: readonly string[] | undefined;
  /** Id of the key that encrypts the files and the log. Undefined if there is none, or an older release wrote them. */
  readonly keyId?: string | undefined;
  /** True if a fault or a change of the clock has caused the backup, so that it must not displace scheduled ones. */
  readonly isExtra?: boolean | undefined;
  /** Whether the member that made the backup encrypts its data directory. Missing up to release 0.8.0. */
  readonly isDataEncrypted?: boolean | undefined;
}

/** Matches file names that are safe on every system and in URLs. `.` and `..` do not match. */
const FILE = /^[A-Za-z0-9_-][A-Za-z0-9._-]*$/;
const FILE_CHARACTERS_MAX = 100;

export function backupName({ time, index, cluster }: BackupName): string {
  return `${timestampOf(time)}-${index}-${cluster}`;
}

function timestampOf(time: number): string {
  const iso = new Date(time).toISOString();
  return iso.replace(/\.\d+Z$/, 'Z').replaceAll(':', '');
}

/**
 * Returns a file name for each database. Old databases may have names that are not valid file names, or that differ
 * only in capital letters, which some systems treat as the same.
 */
export function fileNames(databases: readonly string[]): ReadonlyMap<string, string> {
  const taken = new Set<string>();
  const files = new Map<string, string>();
  for (const name of databases) {
    const plain = name.replace(/[^A-Za-z0-9._-]/g, '_').replace(/^\./, '_');
    const short = plain.slice(0, FILE_CHARACTERS_MAX);
    let file = `${short}.sqlite`;
    for (let i = 2; taken.has(file.toLowerCase()); i++) file = `${short}-${i}.sqlite`;
    taken.add(file.toLowerCase());
    files.set(name, file);
  }
  return files;
}

/** Returns the file name for a single database that a person saves: `app-2026-12-20T140005Z.sqlite`. */
export function backupFileName(database: string, time: number): string {
  const [file = ''] = fileNames([database]).values();
  return file.replace(/\.sqlite$/, `-${timestampOf(time)}.sqlite`);
}

export function manifestText(manifest: Manifest): string {
  const { time, period, ...rest } = manifest;
  const dates = { time: new Date(time).toISOString(), period: new Date(period).toISOString() };
  return `${JSON.stringify({ format: FORMAT, ...dates, ...rest }, undefined, 2)}\n`;
}

const ANCHOR = optional(objectOf({ index: count, checksum: text() }));
const PARENT = objectOf({ line: text(), end: count });
const FIELDS = objectOf({
  time: text(),
  period: text(),
  index: count,
  cluster: text(),
  node: text(),
  databases: listOf(
    objectOf({
      name: text(1),
      file: text(),
      bytes: count,
      sha256: text(),
      index: optional(count),
      problem: optional(text()),
    }),
  ),
  logAfter: optional(count),
  commitMs: optional(count),
  anchor: ANCHOR,
  branch: optional(objectOf({ parents: listOf(PARENT), anchor: ANCHOR })),
  deleted: optional(listOf(text())),
  keyId: optional(text()),
  isExtra: optional(flag),
  isDataEncrypted: optional(flag),
});

/** Parses a backup's manifest. Throws BACKUP_DAMAGED, with `location` as the file's location in the message. */
export function parseManifest(json: string, location: string): Manifest {
  const damaged = (why: string): QuorateError =>
    new QuorateError('BACKUP_DAMAGED', `${location} cannot be used: ${why}`);
  const { format } = readJson(json, objectOf({ format: count }), damaged);
  if (format > FORMAT)
    throw damaged('a newer version of Quorate wrote it: use that version to restore the backup');
  const fields = readJson(json, FIELDS, damaged);
  const manifest = { ...fields, time: Date.parse(fields.time), period: Date.parse(fields.period) };
  const isValid =
    format === FORMAT &&
    Number.isFinite(manifest.time + manifest.period) &&
    manifest.databases.length > 0 &&
    manifest.databases.every(
      ({ file, bytes, sha256 }) => FILE.test(file) && bytes > 0 && /^[0-9a-f]{64}$/.test(sha256),
    );
  if (!isValid) throw damaged('it is not a valid backup manifest');
  return manifest;
}

/** Returns the timestamp in a backup's name, in ms since 1970; 0 if `name` is not the name of a backup. */
export function timeOfBackup(name: string): number {
  return parseBackupName(name)?.time ?? 0;
}
