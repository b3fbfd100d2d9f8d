import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { ignore } from '../../../src/common/base/index.ts';

/**
 * Keeps what tests install or build from other sources than the checkout's: packages, earlier releases, Go's libraries.
 * That takes longer than many of the tests, and is the same for every checkout. The folder may be deleted between runs.
 */
export const CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'quorate-tests');

/**
 * Returns a folder of the cache, which callers must not change. If it is missing, `fill` creates its content, and it
 * appears only once that has succeeded. `inputs` is all that the content depends on, apart from the build of Node.
 */
export async function cachedFolder(
  name: string,
  inputs: readonly string[],
  fill: (staged: string) => Promise<void>,
): Promise<string> {
  const key = JSON.stringify([process.version, process.platform, process.arch, inputs]);
  const folder = join(
    CACHE,
    `${name}-${createHash('sha256').update(key).digest('hex').slice(0, 16)}`,
  );
  if (existsSync(folder)) return folder;
  mkdirSync(CACHE, { recursive: true });
  const staged = mkdtempSync(`${folder}.partial-`);
  try {
    await fill(staged);
    // Another test file may have filled the same folder meanwhile.
    await rename(staged, folder).catch(ignore('ENOTEMPTY', 'EEXIST'));
  } finally {
    rmSync(staged, { recursive: true, force: true });
  }
  return folder;
}
