import { readSync } from 'node:fs';
import { type FileHandle, open, realpath, stat } from 'node:fs/promises';
import {
  fromUtf8,
  LIMITS,
  messageOf,
  PAGE_SIZE_BYTES,
  QuorateError,
  shellCommand,
  viewOf,
} from '../../common/base/index.ts';
import { isPlaceholderContent, keyIdIn } from '../../common/platform/index.ts';
import { PG_DUMP_ADVICE, PG_DUMP_TITLE } from '../../common/sql/index.ts';
import type { InitialDatabase } from '../../core/node/index.ts';
import {
  headerPages,
  headerTextEncoding,
  LOCK_BYTE_PAGE,
  pageOneProblem,
  type ReadPage,
} from '../../core/pages/index.ts';
import { fileKind } from './file-kind.ts';

const CHUNK_PAGES = 64;
const HEADER_BYTES = 100;
const WAL = 2;
const UTF8 = 1;
/** A file of unknown format whose size is a multiple of this may be an encrypted database, as from SQLCipher. */
const ENCRYPTED_PAGE_BYTES = 512;
/** SQL that copies `user_version` and `application_id`. Programs rely on them, and `.dump` leaves them out. */
const COPY_USER_PRAGMAS =
  "select 'pragma user_version='||user_version||'; pragma application_id='||application_id||';' from pragma_user_version, pragma_application_id";

/** An SQLite file being imported into a cluster, whose databases have 4096-byte pages and are in WAL mode. */
export interface DatabaseFile extends InitialDatabase {
  /** The path that messages name. */
  readonly path: string;
  /** The file that is read: `path`, or a converted copy of it. */
  readonly source: string;
  /** Reads one page of the file. The header in page 1 is adjusted for the cluster (WAL mode and page count). */
  readonly readPage: ReadPage;
  close(): Promise<void>;
}

/** A file of no bytes, which SQLite takes for an empty database. A failed download looks the same. */
export class EmptyFileError extends QuorateError {}

/**
 * Opens and checks a SQLite file for a restore. `read` is called with the page count of each chunk that is read. Throws
 * FILE_FAILED, and NOT_A_DATABASE with advice on how to convert the file.
 */
export async function openDatabaseFile(
  name: string,
  path: string,
  read: (pages: number) => void,
  chunkPages = CHUNK_PAGES,
  source: string = path,
): Promise<DatabaseFile> {
  const file = await open(source, 'r').catch((error: unknown) => {
    throw cannotRead(path, error);
  });
  try {
    const state = await stateOf(file);
    // Journals are beside the real file, not beside a link to it.
    const realPath = await realpath(source);
    await refuseJournals(path, realPath);
    const pageOne = new Uint8Array(PAGE_SIZE_BYTES);
    const { bytesRead } = await file.read(pageOne, 0, pageOne.length, 0);
    const { size } = await file.stat();
    prepare(path, pageOne.subarray(0, bytesRead), size);
    const pages = headerPages(pageOne);
    /** Throws if a program wrote to the file while it was read, since the copy may then hold half a transaction. */
    const checkUnchanged = async (): Promise<void> => {
      await refuseJournals(path, realPath);
      if ((await stateOf(file)) === state) return;
      throw notUsable(
        path,
        'another process wrote to it while it was being read; stop that process and try again',
      );
    };
    return {
      name,
      path,
      source,
      pages,
      readPage: (page, target) => {
        if (page === 1) target.set(pageOne);
        else readPageSync(path, file, page, target);
      },
      async *chunks() {
        const lockByteAt = (LOCK_BYTE_PAGE - 1) * PAGE_SIZE_BYTES;
        const sizeBytes = pages * PAGE_SIZE_BYTES;
        for (let at = 0; at < sizeBytes;) {
          const chunk = await readAt(
            path,
            file,
            at,
            Math.min(chunkPages * PAGE_SIZE_BYTES, sizeBytes - at),
          );
          if (at === 0) chunk.set(pageOne);
          const lock = lockByteAt - at;
          if (lock >= 0 && lock < chunk.length) chunk.fill(0, lock, lock + PAGE_SIZE_BYTES);
          at += chunk.length;
          if (at === sizeBytes) await checkUnchanged();
          read(chunk.length / PAGE_SIZE_BYTES);
          yield chunk;
        }
      },
      close: () => file.close(),
    };
  } catch (error) {
    await file.close();
    throw error instanceof QuorateError ? error : cannotRead(path, error);
  }
}

async function readAt(
  path: string,
  file: FileHandle,
  at: number,
  length: number,
): Promise<Uint8Array> {
  const chunk = new Uint8Array(length);
  for (let filled = 0; filled < length;) {
    const { bytesRead } = await file
      .read(chunk, filled, length - filled, at + filled)
      .catch((error: unknown) => {
        throw cannotRead(path, error);
      });
    if (bytesRead === 0) throw notUsable(path, 'it was truncated while it was being read');
    filled += bytesRead;
  }
  return chunk;
}

/** Reads synchronously, because SQLite asks for the page in the middle of a statement. */
function readPageSync(path: string, file: FileHandle, page: number, target: Uint8Array): void {
  let bytesRead: number;
  try {
    bytesRead = readSync(file.fd, target, 0, PAGE_SIZE_BYTES, (page - 1) * PAGE_SIZE_BYTES);
  } catch (error) {
    throw cannotRead(path, error);
  }
  if (bytesRead < PAGE_SIZE_BYTES)
    throw notUsable(path, 'it was truncated while it was being read');
}

/** Returns a fingerprint of size and modification time, which changes when the file is written. */
async function stateOf(file: FileHandle): Promise<string> {
  const { size, mtimeNs } = await file.stat({ bigint: true });
  return `${size} bytes, written ${mtimeNs}`;
}

/** Refuses a file with a non-empty WAL or rollback journal, since the file alone is then not the whole database. */
async function refuseJournals(path: string, realPath: string): Promise<void> {
  for (const journal of [`${realPath}-wal`, `${realPath}-journal`]) {
    const found = await stat(journal).catch(() => undefined);
    if (found === undefined || found.size === 0) continue;
    const why = `part of its data is still in ${journal}: stop the applications that use the database, then run ${shellCommand`sqlite3 ${path} 'pragma journal_mode=delete'`}`;
    throw notUsable(path, why);
  }
}

/** Checks that the cluster can use a file's page 1, then sets WAL mode and the true page count in its header. */
function prepare(path: string, pageOne: Uint8Array, sizeBytes: number): void {
  if (sizeBytes === 0) {
    const why = 'the file is empty; you do not need a file to create a new database';
    throw new EmptyFileError('NOT_A_DATABASE', notUsable(path, why).message);
  }
  if (fileKind(pageOne) !== 'database') throw notUsable(path, otherKind(path, pageOne, sizeBytes));
  if (pageOne.length < HEADER_BYTES) throw notUsable(path, 'the file is truncated');
  const view = viewOf(pageOne);
  const encoding = headerTextEncoding(pageOne);
  if (encoding > UTF8) {
    const sqlite = shellCommand`sqlite3 ${path}`;
    const change = `(${sqlite} '.dump --preserve-rowids'; ${sqlite} "${COPY_USER_PRAGMAS}") | sqlite3 copy.sqlite`;
    throw notUsable(
      path,
      `its text encoding is UTF-16, but Quorate needs UTF-8. Replace it by a converted copy, which you can make with ${change}`,
    );
  }
  const filePages = Math.floor(sizeBytes / PAGE_SIZE_BYTES);
  // The header's page count is valid only if offsets 24 and 92 agree, since old SQLite versions do not update it.
  const isSizeValid = view.getUint32(24) === view.getUint32(92) && headerPages(pageOne) > 0;
  const pages = isSizeValid ? headerPages(pageOne) : filePages;
  if (pages > filePages) {
    throw notUsable(path, `the file is truncated: it has only ${filePages} of its ${pages} pages`);
  }
  if (pages > LIMITS.databasePages) {
    throw notUsable(
      path,
      `it has ${pages} pages, but a database can have at most ${LIMITS.databasePages}`,
    );
  }
  setClusterHeader(pageOne, pages);
  const problem = pageOneProblem(pageOne, pages);
  if (problem !== undefined) throw notUsable(path, problem);
}

/** Sets WAL mode and the page count in a file's header, as the cluster stores them. */
export function setClusterHeader(pageOne: Uint8Array, pages: number): void {
  const view = viewOf(pageOne);
  pageOne[18] = WAL;
  pageOne[19] = WAL;
  view.setUint32(28, pages);
  view.setUint32(92, view.getUint32(24));
}

/** Recognises other files that people mistake for a database, and says how to make a database from them. */
function otherKind(path: string, head: Uint8Array, sizeBytes: number): string {
  if (keyIdIn(head) !== undefined) {
    return 'it is part of an encrypted backup: to restore that backup, pass the path of its folder and --backup-key-file';
  }
  if (isPlaceholderContent(Buffer.from(head)))
    return 'it is only the placeholder of a database whose data is in a cluster';
  const kind = fileKind(head);
  if (typeof kind === 'object') {
    return `it is compressed with ${kind.name}: unpack it first, with ${shellCommand`${kind.command.split(' ')} ${path} > copy.sqlite`}`;
  }
  if (kind === 'pg-archive' || PG_DUMP_TITLE.test(fromUtf8(head))) return PG_DUMP_ADVICE;
  if (kind === 'text') {
    return `it is a text file, not a SQLite database; if it is an SQL dump, convert it with ${shellCommand`sqlite3 copy.sqlite < ${path}`}`;
  }
  return sizeBytes % ENCRYPTED_PAGE_BYTES === 0
    ? 'it is either not a SQLite database or an encrypted one; if it was encrypted with SQLCipher, make a decrypted copy with sqlcipher_export()'
    : 'it is not a SQLite database';
}

export function notUsable(path: string, why: string): QuorateError {
  return new QuorateError('NOT_A_DATABASE', `${path} cannot be used: ${why}`);
}

export function cannotRead(path: string, cause: unknown): QuorateError {
  return new QuorateError('FILE_FAILED', `${path} cannot be read: ${messageOf(cause)}`, { cause });
}
