import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { npmInstall } from '../processes/packages.ts';
import { cachedFolder } from './cache.ts';

export const SQLITE_PACKAGE = '@sqlite.org/sqlite-wasm';
const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));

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
  const cached = await cachedFolder('sqlite', [version], async (staged) => {
    const { code, output } = await npmInstall(staged, [`${SQLITE_PACKAGE}@${version}`]);
    if (code !== 0) throw new Error(`SQLite ${version} could not be installed:\n${output}`);
  });
  return join(cached, 'node_modules');
}
