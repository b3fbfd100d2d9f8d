import {
  type BackupFile,
  databaseHandleOf,
  earlyRefusal,
  type FileLocation,
  sendRestore,
} from '../../client/index.ts';
import type { Cluster, CopyOptions, Database } from '../../client/public.ts';
import {
  codeOf,
  DiskError,
  messageOf,
  PAGE_SIZE_BYTES,
  QuorateError,
  type TemporaryFile,
} from '../../common/base/index.ts';
import {
  checkAborted,
  type DirectoryOptions,
  openTemporaryFile,
} from '../../common/platform/index.ts';
import { RESTORE_STEP_PAGES } from '../../common/wire/index.ts';
import { InternalSql, OrdinaryFile, type PrivateFiles } from '../../core/engine/index.ts';
import { contentDigest } from '../../core/machine/index.ts';
import { filePages } from '../../core/pages/index.ts';
import { engineOptions, sqliteSettings, withEngine } from '../../host/index.ts';
import { setClusterHeader } from '../files/database-file.ts';
import { systemTemporaryRoot } from '../storage/temporary-directory.ts';

const NAME = 'copy';
const STATUS_MS = 2_000;

type Transfer = Pick<CopyOptions, 'signal' | 'progress'>;

/**
 * A copy of a cluster's database on this host, which is changed with SQL and then replaces the database. Its file has no
 * name, so nothing stays on the disk however the process ends. Unless the cluster is known to store plain data, the
 * file is encrypted with a key that exists only in memory.
 */
export class EditableCopy {
  /** The directory whose disk holds the copy. */
  readonly directory: string;
  /** Has no journal, so after a failed statement the copy is only fit to be closed. */
  readonly sql: OrdinaryFile;
  readonly #file: TemporaryFile;
  /** The `contentDigest` of the database when it was copied. */
  readonly #originalDigest: string;

  private constructor(file: TemporaryFile, directory: DirectoryOptions) {
    this.directory = directory.dir;
    this.#file = file;
    this.#originalDigest = this.#digest();
    this.sql = new OrdinaryFile(engineOptions(sqliteSettings(directory)), filesOf(file), NAME);
    this.sql.execute('PRAGMA journal_mode = OFF');
    this.sql.limitValues();
  }

  /** Throws DATABASE_NOT_FOUND, FILE_FAILED, and the other errors of a backup. */
  static async download(database: Database, options: Transfer): Promise<EditableCopy> {
    const handle = databaseHandleOf(database);
    const isPlain = await storesPlainData(handle.context.cluster(), options.signal);
    // Temporary files take only the fact that there is a key, and make their own.
    const directory = { dir: systemTemporaryRoot(), encryptionKey: isPlain ? undefined : '' };
    const file = createFile(directory);
    try {
      await handle.backupTo(() => Promise.resolve(locationOf(file, directory.dir)), options);
      return new EditableCopy(file, directory);
    } catch (error) {
      file.close();
      throw error;
    }
  }

  get pages(): number {
    return this.#file.size() / PAGE_SIZE_BYTES;
  }

  /** Throws if the leader cannot do what `replace` needs, or does not let this client do it. */
  async checkReplaceable(database: Database, { signal }: Transfer): Promise<void> {
    const expectedContent = this.#originalDigest;
    const request = { database: database.name, replaces: true, signal, expectedContent };
    const refusal = await earlyRefusal(databaseHandleOf(database), request, this.pages);
    if (refusal !== undefined && !refusal.retryable) throw refusal;
  }

  /** Replaces the database in one transaction. Throws DATABASE_CHANGED if it was written to since the download. */
  async replace(database: Database, options: Transfer): Promise<void> {
    const replaceIf = (expectedContent: string): Promise<unknown> =>
      sendRestore(databaseHandleOf(database), {
        ...options,
        database: database.name,
        source: { pages: this.pages, chunks: () => this.#chunks() },
        expectedContent,
        replaces: true,
        tables: [],
      });
    try {
      await replaceIf(this.#originalDigest);
    } catch (error) {
      if (codeOf(error) !== 'OUTCOME_UNKNOWN') throw error;
      // Repeating undoes no write if the database still has its old content, or exactly the new one. Otherwise nobody can tell.
      await replaceIf(this.#originalDigest)
        .catch((next: unknown) => {
          if (codeOf(next) !== 'DATABASE_CHANGED') throw next;
          return replaceIf(this.#digest());
        })
        .catch(() => Promise.reject(error));
    }
  }

  /** Writes the copy to a plain SQLite file, and finishes that. The caller discards it after an error. */
  async save(file: BackupFile, { signal, progress }: Transfer): Promise<void> {
    const { pages } = this;
    let page = 0;
    for (const chunk of this.#chunks()) {
      for (let at = 0; at < chunk.length; at += PAGE_SIZE_BYTES)
        file.add(++page, chunk.subarray(at, at + PAGE_SIZE_BYTES));
      await file.backlog;
      checkAborted(signal, 'the copy');
      progress?.(page, pages);
    }
    await file.finish(pages);
  }

  close(): void {
    try {
      this.sql.close();
    } finally {
      this.#file.close();
    }
  }

  #digest(): string {
    return withEngine((engine) => {
      const pages = filePages(this.pages, (page, target) => this.#read(page, target));
      return contentDigest(new InternalSql(engine.open(pages, { readOnly: true })));
    });
  }

  *#chunks(): Generator<Uint8Array> {
    const { pages } = this;
    for (let first = 1; first <= pages; first += RESTORE_STEP_PAGES) {
      const count = Math.min(RESTORE_STEP_PAGES, pages + 1 - first);
      const chunk = new Uint8Array(count * PAGE_SIZE_BYTES);
      this.#read(first, chunk);
      yield chunk;
    }
  }

  /** Reads whole pages, as the cluster stores them. */
  #read(first: number, target: Uint8Array): void {
    this.#file.read((first - 1) * PAGE_SIZE_BYTES, target);
    if (first === 1) setClusterHeader(target, this.pages);
  }
}

/** True only if every member says that it does not encrypt its data. */
async function storesPlainData(
  cluster: Cluster,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const isPlain = (address: string): Promise<boolean> =>
    cluster.status(address, { signal, timeoutMs: STATUS_MS }).then(
      ({ profile }) => profile?.encryptionKeyId === '',
      () => false,
    );
  const members = await cluster.members({ signal });
  return (await Promise.all(members.map(({ address }) => isPlain(address)))).every(Boolean);
}

function createFile(directory: DirectoryOptions): TemporaryFile {
  try {
    return openTemporaryFile(directory);
  } catch (cause) {
    if (!(cause instanceof DiskError)) throw cause;
    throw new QuorateError(
      'FILE_FAILED',
      `cannot create temporary files in ${directory.dir}: ${messageOf(cause)}. Set TMPDIR to an existing, writable directory`,
      { cause },
    );
  }
}

/** Lets a backup write into an open file, which needs neither a name nor a sync. */
function locationOf(file: TemporaryFile, path: string): FileLocation {
  const nothing = (): Promise<void> => Promise.resolve();
  const target = {
    write: async (offset: number, chunks: readonly Uint8Array[]) =>
      file.write(offset, Buffer.concat(chunks)),
    truncate: async (sizeBytes: number) => file.truncate(sizeBytes),
    sync: nothing,
    close: nothing,
  };
  return {
    disk: { path, open: () => Promise.resolve(target), remove: nothing, syncDirectory: nothing },
    name: 'a temporary copy of the database',
    isTaken: () => Promise.resolve(false),
    publish: () => Promise.resolve(true),
  };
}

/** Without a journal, SQLite opens no file by name but the database. */
function filesOf(file: TemporaryFile): PrivateFiles {
  return {
    open: () => ({
      get size() {
        return file.size();
      },
      read: (offset, target) => file.read(offset, target),
      write: (offset, heap, from, count) => file.write(offset, heap.subarray(from, from + count)),
      truncate: (size) => file.truncate(size),
      close: () => undefined,
    }),
    remove: () => undefined,
    exists: (name) => name === NAME,
  };
}
