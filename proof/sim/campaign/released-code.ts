import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { DamagedPage, DiskError } from '../../../src/common/base/index.ts';
import {
  installReleasedSqlite,
  SQLITE_PACKAGE,
} from '../../../test/support/launch/released-sqlite.ts';
import type { NodeCode } from '../world/node-code.ts';

/** The commit of the previous release, 0.9.0. */
const PREVIOUS_RELEASE = 'b2d10d5fb';

const ENTRY = `
export { DamagedPage, DiskError, LIMITS } from './src/common/base/index.ts';
export { NodeRecorder } from './src/common/metrics/index.ts';
export { compileSqlite } from './src/core/engine/index.ts';
export { Forks, Machine, Reader, ShortReader } from './src/core/machine/index.ts';
export { FoundDirectory, Node } from './src/core/node/index.ts';
export { SlotArena } from './src/core/pages/index.ts';
export { Server } from './src/core/server/index.ts';
`;

/** The errors that simulated disks throw into a node. */
const DISK_ERRORS = { DamagedPage, DiskError };

let loaded: Promise<NodeCode> | undefined;

/** Returns the node of the previous release, built from the history of this checkout. Rejects in a shallow clone. */
export function releasedCode(): Promise<NodeCode> {
  loaded ??= load();
  return loaded;
}

async function load(): Promise<NodeCode> {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-released-node-'));
  try {
    const code = createRequire(import.meta.url)(await bundle(directory));
    // The release has its own copies of these classes, and must recognise today's too.
    for (const [name, current] of Object.entries(DISK_ERRORS)) {
      const { prototype } = code[name];
      const value = (error: unknown): boolean =>
        error instanceof current || Object.prototype.isPrototypeOf.call(prototype, Object(error));
      Object.defineProperty(code[name], Symbol.hasInstance, { value });
    }
    return { ...code, module: code.compileSqlite(await readReleasedSqlite()) };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

async function readReleasedSqlite(): Promise<Uint8Array> {
  const paths = [await installReleasedSqlite(PREVIOUS_RELEASE)];
  const { resolve } = createRequire(import.meta.url);
  return readFileSync(resolve(`${SQLITE_PACKAGE}/sqlite3.wasm`, { paths }));
}

/** Bundles the release's sources in `directory`, and returns the path of the bundle. */
async function bundle(directory: string): Promise<string> {
  const git = (cwd: string, ...args: string[]): string =>
    execFileSync('git', args, { cwd, encoding: 'utf8' }).trim();
  const here = fileURLToPath(new URL('.', import.meta.url));
  const checkout = git(here, 'rev-parse', '--show-toplevel');
  const [archive, input, file] = ['src.tar', 'entry.js', 'node.cjs'].map((name) => {
    return join(directory, name);
  });
  git(checkout, 'archive', '--output', archive, PREVIOUS_RELEASE, 'src/common', 'src/core');
  execFileSync('tar', ['-xf', archive, '-C', directory]);
  writeFileSync(input, ENTRY);
  const { build } = await import('rolldown');
  const resolve = { modules: [join(checkout, 'node_modules')] };
  await build({ input, platform: 'node', resolve, output: { file, format: 'cjs' } });
  return file;
}
