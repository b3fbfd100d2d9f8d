import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ignore } from '../../../src/common/base/index.ts';
import { installPackages } from '../processes/packages.ts';

export const SQLITE_PACKAGE = '@sqlite.org/sqlite-wasm';
const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));
/** Keeps what the tests have built or installed for earlier releases. */
export const RELEASE_CACHE = join(CHECKOUT, 'build', 'releases');

/** Returns the version of `SQLITE_PACKAGE` that the release at `commit` has shipped, such as 3.54.1-build1. */
export function releasedSqlite(commit: string): string {
  const manifest = execFileSync('git', ['-C', CHECKOUT, 'show', `${commit}:package.json`]);
  const { dependencies, devDependencies } = JSON.parse(manifest.toString());
  return { ...dependencies, ...devDependencies }[SQLITE_PACKAGE];
}

/**
 * Returns a folder `node_modules` that has only SQLite, in the version that the release at `commit` has shipped. With
 * today's SQLite in both releases, no upgrade test would see two versions work on the same pages.
 */
export async function installReleasedSqlite(commit: string): Promise<string> {
  const version = releasedSqlite(commit);
  const cached = join(RELEASE_CACHE, `sqlite-${version}`);
  await fillCache(cached, async (staged) => {
    const { code, output } = await installPackages(staged, [`${SQLITE_PACKAGE}@${version}`]);
    if (code !== 0) throw new Error(`SQLite ${version} could not be installed:\n${output}`);
  });
  return join(cached, 'node_modules');
}

/** Creates the folder `cached` of `RELEASE_CACHE` unless it exists. It appears only once `fill` has succeeded. */
export async function fillCache(
  cached: string,
  fill: (staged: string) => Promise<void>,
): Promise<void> {
  if (existsSync(cached)) return;
  mkdirSync(RELEASE_CACHE, { recursive: true });
  const staged = mkdtempSync(`${cached}.partial-`);
  try {
    await fill(staged);
    // Another test file may have filled the same folder meanwhile.
    await rename(staged, cached).catch(ignore('ENOTEMPTY', 'EEXIST'));
  } finally {
    rmSync(staged, { recursive: true, force: true });
  }
}
