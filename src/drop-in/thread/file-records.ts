import { randomUUID } from 'node:crypto';
import { hasUnversionedMarkers } from '../../adapters/index.ts';
import { type Database, isTransient } from '../../client/index.ts';
import { codeOf, ignore, must, QuorateError } from '../../common/base/index.ts';
import { placeholderOf } from '../../common/platform/index.ts';
import { IS_AUTOMATIC_STATISTICS } from '../../common/sql/index.ts';
import { withoutLinks } from '../file-selection.ts';
import { DeletionRecord } from '../guards/index.ts';
import type { ReplicatedFile } from '../protocol.ts';
import type { ClusterAccess } from './cluster-access.ts';
import { packagePathOf } from './package-path.ts';

/** The number in the name is the version of the format. */
const TABLE = `CREATE TABLE IF NOT EXISTS file_v1 (
  name TEXT PRIMARY KEY, relative_path TEXT NOT NULL UNIQUE, real_path TEXT NOT NULL UNIQUE) WITHOUT ROWID`;
const HAS_TABLE = 'SELECT 1 FROM sqlite_schema WHERE name = ?';
/** The database for each result of `packagePathOf`. */
const PACKAGE_PATHS =
  'CREATE TABLE IF NOT EXISTS package_path_v1 (package_path TEXT PRIMARY KEY, name TEXT NOT NULL) WITHOUT ROWID';
const SET_PACKAGE_PATH = 'INSERT OR REPLACE INTO package_path_v1 VALUES (?, ?)';
const FIND_IN_PACKAGE = `SELECT name, relative_path AS path, real_path AS realPath, 1 AS isOwn
  FROM package_path_v1 JOIN file_v1 USING (name) WHERE package_path = ?`;
/** The real path counts first, since a script may run with another root. */
const FIND = `SELECT name, relative_path AS path, real_path AS realPath,
  relative_path = ?2 OR real_path = ?3 AS isOwn FROM file_v1
  WHERE name = ?1 OR relative_path = ?2 OR real_path = ?3 ORDER BY real_path = ?3 DESC, relative_path = ?2 DESC`;
const ADD = 'INSERT OR IGNORE INTO file_v1 VALUES (?1, ?2, ?3)';
const REPLACE = 'INSERT OR REPLACE INTO file_v1 VALUES (?1, ?2, ?3)';
const HAS_OBJECTS = `SELECT 1 FROM sqlite_schema
  WHERE tbl_name NOT GLOB '__quorate_*' AND NOT ${IS_AUTOMATIC_STATISTICS} LIMIT 1`;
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

/** Whether the recorded file exists on this host, and is not `file`. */
export function isOfOtherFile({ name, realPath }: FileRecord, file: ReplicatedFile): boolean {
  return withoutLinks(realPath) !== file.realPath && placeholderOf(realPath)?.database === name;
}

/** What the cluster remembers about a file and the databases that it might be. */
export class FileRecords {
  readonly #cluster: ClusterAccess;
  readonly #file: ReplicatedFile;
  #cachedPackagePath: string | undefined;
  #isUnavailable = false;

  constructor(cluster: ClusterAccess, file: ReplicatedFile) {
    this.#cluster = cluster;
    this.#file = file;
  }

  /** Finding it reads the disk, which a known file does not need. */
  get #packagePath(): string | undefined {
    this.#cachedPackagePath ??= packagePathOf(this.#file);
    return this.#cachedPackagePath;
  }

  /** Returns the record of the file, or else that of the database `name`. */
  find(name: string): Promise<FileRecord | undefined> {
    return this.#ask(this.#file.settings.filesDatabase, (records) =>
      this.#find(records, name, Infinity),
    );
  }

  /** Records the file as the database `name`, unless either has a record. Returns what `find` then returns. */
  async claim(name: string): Promise<FileRecord> {
    const { settings, relativePath: path, realPath } = this.#file;
    const recorded = await this.#ask(settings.filesDatabase, async (records) =>
      must(await this.#write(records, ADD, name, Infinity)),
    ).catch(ignore('SQLITE_READONLY'));
    // A read-only token needs no record, since it cannot mix the data of two files.
    return recorded ?? { name, path, realPath, isOwn: 1 };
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
      // The name may be meant to separate this file from another application's, which keeps its record.
      if (found.name !== name && isOfOtherFile(found, this.#file)) return found;
      return await this.#write(records, REPLACE, name, OPTIONAL_MS);
    });
  }

  /** Lets the application's next release find the database from another directory, unless the cluster does not answer. */
  async notePackagePath(name: string): Promise<void> {
    const path = this.#packagePath;
    if (path === undefined) return;
    await this.#ifAvailable(async (records) => {
      if ((await this.#findInPackage(records, OPTIONAL_MS))?.name === name) return;
      const options = { timeoutMs: OPTIONAL_MS };
      await records.batch([PACKAGE_PATHS, [SET_PACKAGE_PATH, [path, name]]], 'write', options);
    });
  }

  /** Whether this application, in whatever directory, has opened the file as the database `name`. */
  async isOfSamePackage(name: string): Promise<boolean> {
    const found = await this.#ask(this.#file.settings.filesDatabase, (records) =>
      this.#findInPackage(records, Infinity),
    );
    return found?.name === name;
  }

  /** Records that the file of the database `name` is deleted, and returns the id of that deletion. */
  async beginDeletion(name: string): Promise<string> {
    const id = randomUUID();
    // A name in QUORATE_FILES keeps the data at the next start. A read-only token cannot mean to delete any.
    if (this.#file.namedBy !== 'setting') {
      await this.#ask(this.#file.settings.filesDatabase, (records) =>
        new DeletionRecord(records, name, Infinity).begin(id),
      ).catch(ignore('SQLITE_READONLY'));
    }
    return id;
  }

  /** Returns what `DeletionRecord.read` does. If `isOptional`, the result is undefined during an outage. */
  deletion(name: string, isOptional: boolean): Promise<string | null | undefined> {
    const read = (records: Database) =>
      new DeletionRecord(records, name, isOptional ? OPTIONAL_MS : Infinity).read();
    return isOptional
      ? this.#ifAvailable(read)
      : this.#ask(this.#file.settings.filesDatabase, read);
  }

  /** Lets all instances use the rows of a deleted file again, unless the cluster does not answer. */
  async forgetDeletion(name: string): Promise<void> {
    await this.#ifAvailable(async (records) => {
      const record = new DeletionRecord(records, name, OPTIONAL_MS);
      const id = await record.read();
      if (typeof id === 'string') await record.end(id);
    });
  }

  /** Whether the database belongs to any file of its name, as one does that 0.1.0 build 6 was the first to write to. */
  isKnownByNameAlone(name: string): Promise<boolean> {
    return this.#ask(name, hasUnversionedMarkers);
  }

  /** A program must be able to start during an outage, with a read-only token, or to free space when the disks are full. */
  async #ifAvailable<T>(call: (records: Database) => Promise<T>): Promise<T | undefined> {
    const { database, watch } = await this.#cluster.database(this.#file.settings.filesDatabase);
    if (watch.isLeaderless || this.#isUnavailable) return undefined;
    try {
      return await call(database);
    } catch (error) {
      const cannotWrite = ['DISK_FULL', 'SQLITE_READONLY'].includes(codeOf(error));
      if (!isTransient(error) && !cannotWrite) throw error;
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
    const found = await records.first<FileRecord>(FIND, this.#valuesOf(name), options);
    return found?.isOwn ? found : ((await this.#findInPackage(records, timeoutMs)) ?? found);
  }

  async #findInPackage(records: Database, timeoutMs: number): Promise<FileRecord | undefined> {
    const options = { ...LATEST, timeoutMs };
    const path = this.#packagePath;
    if (path === undefined) return undefined;
    if ((await records.first(HAS_TABLE, ['package_path_v1'], options)) === undefined)
      return undefined;
    return await records.first<FileRecord>(FIND_IN_PACKAGE, [path], options);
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
