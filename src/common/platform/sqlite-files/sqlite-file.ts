import {
  closeSync,
  existsSync,
  lstatSync,
  openSync,
  readlinkSync,
  readSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join, resolve } from 'node:path';
import process from 'node:process';
import { QuorateError, SQLITE_MAGIC } from '../../base/index.ts';
import { PLACEHOLDER_START } from './placeholder.ts';

/** The start of a SQLite file: its header, and that of the root page of its schema. See sqlite.org/fileformat.html. */
const HEAD_BYTES = 108;
const SCHEMA_PAGE_TYPE_AT = 100;
const LEAF = 13;
const SCHEMA_CELLS_AT = 103;

/** Finds out whether a SQLite file has any table, without changing it. Throws NOT_A_DATABASE and SQLITE_CANTOPEN. */
export function contentOf(path: string): 'missing' | 'placeholder' | 'empty' | 'data' {
  const head = Buffer.alloc(HEAD_BYTES);
  try {
    const found = statSync(path, { throwIfNoEntry: false });
    if (found === undefined) return 'missing';
    // Until the first checkpoint, all data is in the write-ahead log.
    if (statSync(`${realpathSync(path)}-wal`, { throwIfNoEntry: false })?.size) return 'data';
    const descriptor = openSync(path, 'r');
    try {
      if (readSync(descriptor, head) === 0) return 'empty';
    } finally {
      closeSync(descriptor);
    }
  } catch {
    throw cannotOpen();
  }
  const start = head.toString('latin1');
  if (start.startsWith(PLACEHOLDER_START)) return 'placeholder';
  if (!start.startsWith(SQLITE_MAGIC)) {
    // A transaction that was cut off may have left the first page unwritten. The import rolls it back.
    if (existsSync(`${realpathSync(path)}-journal`)) return 'data';
    throw new QuorateError('NOT_A_DATABASE', 'file is not a database');
  }
  const isEmpty = head[SCHEMA_PAGE_TYPE_AT] === LEAF && head.readUInt16BE(SCHEMA_CELLS_AT) === 0;
  return isEmpty ? 'empty' : 'data';
}

/** Makes a path absolute as SQLite does. Except on Windows, `link/..` is the parent of the link's target. */
export function absolutePath(path: string, directory: string = '.'): string {
  if (process.platform === 'win32') return resolve(directory, path);
  let found = isAbsolute(path) ? '/' : resolve(directory);
  for (const part of path.split('/')) {
    if (part === '..' && existsSync(found)) found = realpathSync(found);
    found = join(found, part);
  }
  return found;
}

/** Follows links, also one to a file that does not exist yet. Throws SQLITE_CANTOPEN. */
export function realPath(file: string): string {
  try {
    const path = absolutePath(file);
    // This throws if the links form a loop.
    statSync(path, { throwIfNoEntry: false });
    const directory = realpathSync(dirname(path));
    const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink();
    return isLink
      ? realPath(absolutePath(readlinkSync(path), directory))
      : join(directory, basename(path));
  } catch {
    throw cannotOpen();
  }
}

/** Creates a database without tables, which to SQLite is an empty file, with the mode of any other backup. */
export async function createEmptyFile(path: string): Promise<void> {
  await writeFile(path, '', { flag: 'wx', mode: 0o600 }).catch(() => Promise.reject(cannotOpen()));
}

export function notABackupFile(path: string): QuorateError {
  return cannotOpen(
    `${path} stands for a Quorate database, which a backup to that file would not change: use another file name, and quorate restore to replace the database`,
  );
}

export function cannotOpen(reason?: string): QuorateError {
  const message = `unable to open database file${reason === undefined ? '' : `: ${reason}`}`;
  return new QuorateError('SQLITE_CANTOPEN', message);
}
