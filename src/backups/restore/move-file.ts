import { existsSync, statSync } from 'node:fs';
import { readFile, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { messageOf, QuorateError } from '../../common/base/index.ts';
import { leavePlaceholder, makeTemporary, realPath } from '../../common/platform/index.ts';
import { convertedCopy } from '../files/converted-copy.ts';

/** The files of a SQLite database. The main one moves first, since without its journal it would pass for complete. */
const SUFFIXES = ['', '-wal', '-journal', '-shm'];

/**
 * Moves an application's SQLite file into the database `name`. `restore` gets a file that a cluster accepts, and resolves
 * to whether it has restored it. If so, a placeholder replaces the original, whose new path is returned.
 */
export async function moveFile(
  file: string,
  name: string,
  restore: (converted: string) => Promise<boolean>,
): Promise<string | undefined> {
  const path = realPath(file);
  const failure = (why: string) => new QuorateError('FILE_FAILED', `${path} ${why}`);
  const notConverted = (error: unknown): never => {
    throw failure(`cannot be imported: ${messageOf(error)}`);
  };
  if (await isLocked(path)) throw failure('is in use: stop the application, and try again');
  const state = stateOf(path);
  // This also shows, before anything is changed, that the directory is writable.
  const directory = await makeTemporary(dirname(path), '.quorate-').catch(notConverted);
  try {
    if (!(await restore(await convertedCopy(path, directory).catch(notConverted))))
      return undefined;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
  if (stateOf(path) !== state)
    throw failure('has changed during the import: stop the application, and import the file again');
  const moved = await moveAway(path).catch((error: unknown) => {
    throw failure(`was imported, but you must move it away yourself: ${messageOf(error)}`);
  });
  leavePlaceholder(path, name);
  return moved;
}

/** SQLite locks a file during a transaction, and in WAL mode for as long as it is open. Only Linux lists such locks. */
async function isLocked(path: string): Promise<boolean> {
  const { dev, ino } = statSync(path, { bigint: true });
  const minor = (dev & 0xffn) | ((dev >> 12n) & 0xfff00n);
  const device = [(dev >> 8n) & 0xfffn, minor].map((part) => part.toString(16).padStart(2, '0'));
  const locks = await readFile('/proc/locks', 'utf8').catch(() => '');
  return locks.includes(` ${device.join(':')}:${ino} `);
}

/** Returns a fingerprint that changes when the database is written. */
function stateOf(path: string): string {
  const found = SUFFIXES.map((suffix) => statSync(path + suffix, { throwIfNoEntry: false }));
  return found.map((each) => `${each?.size} ${each?.mtimeMs}`).join();
}

async function moveAway(path: string): Promise<string> {
  const partsOf = (main: string): string[] =>
    SUFFIXES.filter((suffix) => existsSync(main + suffix));
  let moved = `${path}.imported`;
  for (let number = 2; partsOf(moved).length > 0; number++) moved = `${path}.imported-${number}`;
  for (const suffix of partsOf(path)) await rename(path + suffix, moved + suffix);
  return moved;
}
