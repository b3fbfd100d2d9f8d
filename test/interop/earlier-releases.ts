import { createHash } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { rename } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { ignore } from '../../src/common/base/index.ts';
import { runCommand } from '../support/processes/processes.ts';

/** The commit whose formats and protocols are version 1. */
export const RELEASE_1 = 'afbc95b';
/** A later commit, which renames a column in three steps and records changed rows with triggers. */
export const RELEASE_2 = '1076d65c';
/** The last build of version 0.1.0. */
export const BUILD_6 = '86e31e1d';
/** Version 0.2.0, the first that writes log format 2. */
export const RELEASE_0_2 = 'c983f073';
/** Version 0.3.0. */
export const RELEASE_0_3 = 'b82be002';
/** Version 0.4.0. */
export const RELEASE_0_4 = '9a9cb9a2';
/** Version 0.5.0, the last whose leaders send no log to replicas. */
export const RELEASE_0_5 = '82eb4eff';
/** Version 0.6.0, whose leaders dial their replicas. */
export const RELEASE_0_6 = '3b6085a2';
/** Version 0.7.0, whose client repeats a write with an idempotency key after any error. */
export const RELEASE_0_7 = '287a2d50';
/** Version 0.8.0. */
export const RELEASE_0_8 = '5717f95a';

export interface Release {
  readonly commit: string;
  readonly hasScheduledBackups: boolean;
  readonly hasEncryption: boolean;
  /** The latest format of the Raft log that it knows. */
  readonly logFormat: 1 | 2;
}

/** Every released commit, oldest first. `released-commits.test.ts` upgrades from each. */
export const RELEASES: readonly Release[] = [
  { commit: RELEASE_1, hasScheduledBackups: false, hasEncryption: false, logFormat: 1 },
  { commit: '3a6550a', hasScheduledBackups: true, hasEncryption: false, logFormat: 1 },
  { commit: '7972d717', hasScheduledBackups: true, hasEncryption: false, logFormat: 1 },
  { commit: RELEASE_2, hasScheduledBackups: true, hasEncryption: true, logFormat: 1 },
  { commit: '914cc468', hasScheduledBackups: true, hasEncryption: true, logFormat: 1 },
  { commit: BUILD_6, hasScheduledBackups: true, hasEncryption: true, logFormat: 1 },
  { commit: RELEASE_0_2, hasScheduledBackups: true, hasEncryption: true, logFormat: 2 },
  { commit: RELEASE_0_3, hasScheduledBackups: true, hasEncryption: true, logFormat: 2 },
  { commit: RELEASE_0_4, hasScheduledBackups: true, hasEncryption: true, logFormat: 2 },
  { commit: RELEASE_0_5, hasScheduledBackups: true, hasEncryption: true, logFormat: 2 },
  { commit: RELEASE_0_6, hasScheduledBackups: true, hasEncryption: true, logFormat: 2 },
  { commit: RELEASE_0_7, hasScheduledBackups: true, hasEncryption: true, logFormat: 2 },
  { commit: RELEASE_0_8, hasScheduledBackups: true, hasEncryption: true, logFormat: 2 },
];

/** The commit of the newest release. */
export const PREVIOUS_RELEASE = RELEASES[RELEASES.length - 1].commit;

const CHECKOUT = fileURLToPath(new URL('../..', import.meta.url));
const CACHE = join(CHECKOUT, 'build', 'releases');
/** The parts of a commit from which it is built. */
const SOURCES = ['package.json', 'tsconfig.json', 'NOTICE', 'bin', 'scripts', 'src'];
/** The parts of a build that tests run. */
const KEPT = ['package.json', 'bin', 'dist/app', 'dist/dashboard', 'dist/sqlite'];

/**
 * Puts the build of an earlier release into `directory`. Its program is then `bin/quorate.js` and its library
 * `dist/app/quorate.js`. Each release is built once, from the history of this checkout. Throws where that is cut off.
 */
export async function buildRelease(commit: string, directory: string): Promise<void> {
  // A release is built with the packages of this checkout, so other packages need another build.
  const packages = createHash('sha256').update(readFileSync(join(CHECKOUT, 'package-lock.json')));
  const cached = join(CACHE, `${commit}-${packages.digest('hex').slice(0, 8)}`);
  if (!existsSync(cached)) await buildIntoCache(commit, cached);
  cpSync(cached, directory, { recursive: true });
  symlinkSync(join(CHECKOUT, 'node_modules'), join(directory, 'node_modules'));
}

async function buildIntoCache(commit: string, cached: string): Promise<void> {
  mkdirSync(CACHE, { recursive: true });
  const work = mkdtempSync(join(tmpdir(), 'quorate-release-'));
  const staged = mkdtempSync(`${cached}.partial-`);
  try {
    await build(commit, work);
    for (const part of KEPT.filter((each) => existsSync(join(work, each)))) {
      cpSync(join(work, part), join(staged, part), { recursive: true });
    }
    // Another test file may have built the same release meanwhile.
    await rename(staged, cached).catch(ignore('ENOTEMPTY', 'EEXIST'));
  } finally {
    for (const each of [work, staged]) rmSync(each, { recursive: true, force: true });
  }
}

async function build(commit: string, directory: string): Promise<void> {
  const archive = join(directory, 'release.tar');
  await succeed(['git', '-C', CHECKOUT, 'archive', '--output', archive, commit, ...SOURCES]);
  await succeed(['tar', '-xf', archive, '-C', directory]);
  symlinkSync(join(CHECKOUT, 'node_modules'), join(directory, 'node_modules'));
  // Up to version 0.3.0 the scripts were not sorted into folders.
  const scripts = join(
    directory,
    existsSync(join(directory, 'scripts/build')) ? 'scripts/build' : 'scripts',
  );
  // Only the bundles are run, and they are made from the sources. Collecting declarations would need the compiler.
  const bundler = join(scripts, 'bundle.js');
  writeFileSync(bundler, readFileSync(bundler, 'utf8').replace(/^gatherTypes\(.*$/m, ''));
  mkdirSync(join(directory, 'dist/app'), { recursive: true });
  for (const script of ['bundle.js', 'copy-wasm.js']) {
    await succeed([process.execPath, join(scripts, script)]);
  }
}

async function succeed(command: readonly string[]): Promise<void> {
  const options = { env: { PATH: process.env.PATH }, limitMs: 240_000 };
  const { code, output } = await runCommand(command, options);
  if (code !== 0) throw new Error(`${command.join(' ')} ended with ${code}:\n${output}`);
}
