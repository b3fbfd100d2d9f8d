import { statSync } from 'node:fs';
import { hostname } from 'node:os';
import { basename, dirname } from 'node:path';
import { type Database, isTransient } from '../../client/index.ts';
import { FILES_DATABASE, must, QuorateError } from '../../common/base/index.ts';
import { identityOf } from '../../common/platform/index.ts';
import type { ReplicatedFile } from '../protocol.ts';
import type { ClusterAccess } from './cluster-access.ts';

/** The number in the name is the version of the format. */
const TABLE = `CREATE TABLE IF NOT EXISTS file_v1 (
  name TEXT PRIMARY KEY, relative_path TEXT NOT NULL UNIQUE, real_path TEXT NOT NULL UNIQUE) WITHOUT ROWID`;
const HAS_TABLE = 'SELECT 1 FROM sqlite_schema WHERE name = ?';
/** The directories in which a database has had its placeholder. Each deployment may add one, so only the latest stay. */
const DIRECTORIES =
  'CREATE TABLE IF NOT EXISTS directory_v1 (name TEXT NOT NULL, identity TEXT NOT NULL, UNIQUE (name, identity))';
const HAS_DIRECTORY = 'SELECT 1 FROM directory_v1 WHERE name = ? AND identity = ?';
const ADD_DIRECTORY = 'INSERT OR IGNORE INTO directory_v1 VALUES (?, ?)';
const FORGET_DIRECTORIES = `DELETE FROM directory_v1 WHERE rowid IN (
  SELECT rowid FROM directory_v1 WHERE name = ? ORDER BY rowid DESC LIMIT -1 OFFSET 64)`;
/** The real path counts first, since a script may run with another root. */
const FIND = `SELECT name, relative_path AS path, real_path AS realPath,
  relative_path = ?2 OR real_path = ?3 AS isOwn FROM file_v1
  WHERE name = ?1 OR relative_path = ?2 OR real_path = ?3 ORDER BY real_path = ?3 DESC, relative_path = ?2 DESC`;
const ADD = 'INSERT OR IGNORE INTO file_v1 VALUES (?1, ?2, ?3)';
const REPLACE = 'INSERT OR REPLACE INTO file_v1 VALUES (?1, ?2, ?3)';
const HAS_OBJECTS = "SELECT 1 FROM sqlite_schema WHERE tbl_name NOT GLOB '__quorate_*' LIMIT 1";
const LATEST = { consistency: 'linearizable' } as const;
/** How long a file whose database is known waits for the records, in ms. */
const OPTIONAL_MS = 2_000;
const ATTEMPTS = 5;

export interface FileRecord {
  /** The database, and the relative and real path of its file. */
  readonly name: string;
  readonly path: string;
  readonly realPath: string;
  /** 1 if that is the file which is being opened. */
  readonly isOwn: 0 | 1;
}

/** What the cluster remembers about a file and the databases that it might be. */
export class FileRecords {
  readonly #cluster: ClusterAccess;
  readonly #file: ReplicatedFile;
  #isUnavailable = false;

  constructor(cluster: ClusterAccess, file: ReplicatedFile) {
    this.#cluster = cluster;
    this.#file = file;
  }

  /** Returns the record of the file, or else that of the database `name`. */
  find(name: string): Promise<FileRecord | undefined> {
    return this.#ask(FILES_DATABASE, (records) => this.#find(records, name, Infinity));
  }

  /** Records the file as the database `name`, unless either has a record. Returns what `find` then returns. */
  claim(name: string): Promise<FileRecord> {
    return this.#ask(FILES_DATABASE, async (records) =>
      must(await this.#write(records, ADD, name, Infinity)),
    );
  }

  /**
   * Like `claim`, for a file that is known to be this database. That opens during an outage too, so the result is
   * undefined if the cluster does not answer. A name from QUORATE_FILES replaces the records that contradict it.
   */
  confirm(name: string): Promise<FileRecord | undefined> {
    return this.#ifAvailable(async (records) => {
      const found = await this.#find(records, name, OPTIONAL_MS);
      if (found === undefined) return await this.#write(records, ADD, name, OPTIONAL_MS);
      if (this.#file.namedBy !== 'setting' || (found.isOwn && found.name === name)) return found;
      return await this.#write(records, REPLACE, name, OPTIONAL_MS);
    });
  }

  /** Whether the database has had a placeholder in this very installation of the application. */
  hadPlaceholder(name: string): Promise<boolean> {
    return this.#ask(FILES_DATABASE, (records) => this.#hasDirectory(records, name, Infinity));
  }

  /** Records that the file is a placeholder now, unless the cluster does not answer. */
  async notePlaceholder(name: string): Promise<void> {
    const identity = this.#directory();
    if (identity === undefined) return;
    await this.#ifAvailable(async (records) => {
      if (await this.#hasDirectory(records, name, OPTIONAL_MS)) return;
      await records.batch(
        [DIRECTORIES, [ADD_DIRECTORY, [name, identity]], [FORGET_DIRECTORIES, [name]]],
        'write',
        { timeoutMs: OPTIONAL_MS },
      );
    });
  }

  /** Whether the cluster is known to have no record of the file or the database. */
  async isUnknown(name: string): Promise<boolean> {
    const isMissing = async (records: Database) =>
      (await this.#find(records, name, OPTIONAL_MS)) === undefined;
    return (await this.#ifAvailable(isMissing)) === true;
  }

  /** Hosts that were cloned from one image have the same directories. */
  #directory(): string | undefined {
    const identity = identityOf(outermostDirectory(this.#file));
    return identity && `${hostname()} ${identity}`;
  }

  async #hasDirectory(records: Database, name: string, timeoutMs: number): Promise<boolean> {
    const options = { ...LATEST, timeoutMs };
    if ((await records.first(HAS_TABLE, ['directory_v1'], options)) === undefined) return false;
    return (
      (await records.first(HAS_DIRECTORY, [name, this.#directory() ?? null], options)) !== undefined
    );
  }

  /** A program must be able to start during an outage, or to free space when the disks are full. */
  async #ifAvailable<T>(call: (records: Database) => Promise<T>): Promise<T | undefined> {
    const { database, watch } = await this.#cluster.database(FILES_DATABASE);
    if (watch.isLeaderless || this.#isUnavailable) return undefined;
    try {
      return await call(database);
    } catch (error) {
      const isFull = error instanceof QuorateError && error.code === 'DISK_FULL';
      if (!isTransient(error) && !isFull) throw error;
      this.#isUnavailable = true;
      return undefined;
    }
  }

  async hasObjects(name: string): Promise<boolean> {
    return (
      (await this.#ask(name, (database) => database.first(HAS_OBJECTS, [], LATEST))) !== undefined
    );
  }

  async #find(records: Database, name: string, timeoutMs: number): Promise<FileRecord | undefined> {
    const options = { ...LATEST, timeoutMs };
    if ((await records.first(HAS_TABLE, ['file_v1'], options)) === undefined) return undefined;
    return await records.first<FileRecord>(FIND, this.#valuesOf(name), options);
  }

  async #write(
    records: Database,
    sql: string,
    name: string,
    timeoutMs: number,
  ): Promise<FileRecord | undefined> {
    await records.execute(TABLE, [], { timeoutMs });
    await records.execute(sql, this.#valuesOf(name), { timeoutMs });
    return await records.first<FileRecord>(FIND, this.#valuesOf(name), { ...LATEST, timeoutMs });
  }

  #valuesOf(name: string): string[] {
    return [name, this.#file.relativePath, this.#file.realPath];
  }

  /** Every call here may run twice, so one whose answer is lost in a failover is repeated while there is a leader. */
  async #ask<T>(name: string, call: (database: Database) => Promise<T>): Promise<T> {
    const { database, watch } = await this.#cluster.database(name);
    for (let attempt = 1; ; attempt++) {
      try {
        return await watch.run(database, this.#file.timeoutMs, () => call(database));
      } catch (error) {
        const isUnknown = error instanceof QuorateError && error.outcome === 'unknown';
        if (!isUnknown || attempt === ATTEMPTS) throw error;
      }
    }
  }
}

/**
 * Returns the application's root, which outlasts `rm -r data`, if the file is below it on the same file system. A volume
 * may be replaced by an empty one while the root stays, and that is no deletion.
 */
function outermostDirectory({ realPath, relativePath }: ReplicatedFile): string {
  let directory = dirname(realPath);
  for (const part of relativePath.split('/').slice(0, -1).reverse()) {
    const parent = dirname(directory);
    if (
      relativePath.startsWith('../') ||
      part !== basename(directory) ||
      statSync(parent).dev !== statSync(directory).dev
    )
      break;
    directory = parent;
  }
  return directory;
}
