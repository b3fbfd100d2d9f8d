/* bin/quorate.js loads this file before the rest of the command line, so it imports nothing of that. */
import { lstatSync, mkdirSync } from 'node:fs';
import nodeModule from 'node:module';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join } from 'node:path';
import process from 'node:process';

const OPEN_TO_OTHERS = 0o077;
const WRITABLE_BY_OTHERS = 0o022;
/** In a directory with this bit, such as /tmp, only its owner can replace an entry. */
const STICKY = 0o1000;

/**
 * Lets Node keep the compiled code of the command line in the account's cache directory. Node runs what it finds there,
 * so nothing is cached if another account could write to it, as it can to Node's default in the temporary directory.
 */
export function enableCompileCache(): void {
  // Windows has no owners that Node could check, and Deno has a cache of its own.
  const account = process.getuid?.();
  if (account === undefined || nodeModule.enableCompileCache === undefined) return;
  const { NODE_COMPILE_CACHE, NODE_DISABLE_COMPILE_CACHE, XDG_CACHE_HOME } = process.env;
  if (NODE_COMPILE_CACHE || NODE_DISABLE_COMPILE_CACHE) return;
  try {
    const directory = join(XDG_CACHE_HOME || join(homedir(), '.cache'), 'quorate');
    if (!isAbsolute(directory) || !makeProtected(directory, account)) return;
    if ((lstatSync(directory).mode & OPEN_TO_OTHERS) === 0)
      nodeModule.enableCompileCache(directory);
  } catch {
    // Without a home directory that it can write to, the command only starts more slowly.
  }
}

/** Creates a directory and its parents, as far as only `account` and root can change them. Returns whether all are so. */
function makeProtected(directory: string, account: number): boolean {
  const parent = dirname(directory);
  if (parent !== directory && !makeProtected(parent, account)) return false;
  if (lstatSync(directory, { throwIfNoEntry: false }) === undefined) {
    mkdirSync(directory, { mode: 0o700 });
  }
  const stats = lstatSync(directory);
  const isShared = (stats.mode & WRITABLE_BY_OTHERS) !== 0 && (stats.mode & STICKY) === 0;
  return stats.isDirectory() && [account, 0].includes(stats.uid) && !isShared;
}
