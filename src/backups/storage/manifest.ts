import {
  count,
  flag,
  listOf,
  objectOf,
  optional,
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

/** The parts of a backup's name, such as `2026-12-20T140000Z-1734-k3f9x2ab`. */
export interface BackupName {
  /** Time when all databases had been copied, in ms since 1970. Nothing in the backup is younger. */
  readonly time: number;
  /** Last log index that the node had applied when all databases had been copied. */
  readonly index: number;
  /** Cluster that made the backup: a random name that the cluster gives itself, and its line (see `lines.ts`). */
  readonly cluster: string;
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
  /** Names of databases that were deleted during the backup, before they were copied. */
  readonly deleted?: readonly string[] | undefined;
  /** Id of the key that encrypts the files and the log. Undefined if there is none, or an older release wrote them. */
  readonly keyId?: string | undefined;
  /** True if the backup was made outside the schedule, because the previous one was damaged, or its log had a gap or could not be applied. */
  readonly isExtra?: boolean | undefined;
}

const NAME = /^(\d{4}-\d\d-\d\dT)(\d\d)(\d\d)(\d\d)Z-(\d{1,15})-([0-9a-z]{1,32})$/;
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

/** Returns undefined if this is not the name of a backup. */
export function parseBackupName(name: string): BackupName | undefined {
  const [, day, hour, minute, second, index, cluster] = NAME.exec(name) ?? [];
  if (cluster === undefined) return undefined;
  const time = Date.parse(`${day}${hour}:${minute}:${second}Z`);
  return Number.isNaN(time) ? undefined : { time, index: Number(index), cluster };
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
  deleted: optional(listOf(text())),
  keyId: optional(text()),
  isExtra: optional(flag),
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
