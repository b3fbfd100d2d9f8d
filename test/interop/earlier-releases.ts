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
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type * as quorate from '../../src/index.ts';
import { cachedFolder } from '../support/launch/cache.ts';
import { installReleasedSqlite } from '../support/launch/released-sqlite.ts';
import { runCommand } from '../support/processes/processes.ts';

/** The name and the commit of every release, oldest first. Each has samples in `testdata/releases`. */
export const RELEASES = {
  '0.1.0-build-1': 'afbc95b',
  '0.1.0-build-2': '3a6550a',
  '0.1.0-build-3': '7972d717',
  '0.1.0-build-4': '1076d65c',
  '0.1.0-build-5': '914cc468',
  '0.1.0-build-6': '86e31e1d',
  '0.2.0': 'c983f073',
  '0.3.0': 'b82be002',
  '0.4.0': '9a9cb9a2',
  '0.5.0': '82eb4eff',
  '0.6.0': '3b6085a2',
  '0.7.0': '287a2d50',
  '0.8.0': '5717f95a',
  '0.9.0': 'b2d10d5fb',
} as const;

export type ReleaseName = keyof typeof RELEASES;

export const RELEASE_NAMES = Object.keys(RELEASES) as ReleaseName[];

/** The commit of the newest release. */
export const PREVIOUS_RELEASE = RELEASES[RELEASE_NAMES[RELEASE_NAMES.length - 1]];

/** The commit of the release before that one, with which this one does not work. Tests build no older one. */
export const UNSUPPORTED_RELEASE = RELEASES[RELEASE_NAMES[RELEASE_NAMES.length - 2]];

/** Whether `release` is `first`, or a later one. */
export function isSince(release: ReleaseName, first: ReleaseName): boolean {
  return RELEASE_NAMES.indexOf(release) >= RELEASE_NAMES.indexOf(first);
}

/** A release that is ready to run. */
export interface BuiltRelease {
  /** The path of its command line. */
  readonly program: string;
  /** The path of its `quorate/register`. */
  readonly register: string;
  readonly library: typeof quorate;
}

const CHECKOUT = fileURLToPath(new URL('../..', import.meta.url));
/** The parts of a commit from which it is built. */
const SOURCES = ['package.json', 'tsconfig.json', 'NOTICE', 'bin', 'scripts', 'src'];
/** The parts of a build that tests run. */
const KEPT = ['package.json', 'bin', 'dist/app', 'dist/dashboard', 'dist/sqlite'];

/**
 * Puts the build of an earlier release into `directory`. Each release is built once, from the history of this checkout.
 * Throws where that is cut off.
 */
export async function buildRelease(commit: string, directory: string): Promise<BuiltRelease> {
  // Apart from SQLite, a release is built with the packages of this checkout, so other packages need another build.
  const packages = readFileSync(join(CHECKOUT, 'package-lock.json'), 'utf8');
  const cached = await cachedFolder(commit, [packages], (staged) => buildInto(staged, commit));
  cpSync(cached, directory, { recursive: true });
  symlinkSync(join(CHECKOUT, 'node_modules'), join(directory, 'node_modules'));
  return {
    program: join(directory, 'bin/quorate.js'),
    register: join(directory, 'dist/app/quorate-register.cjs'),
    library: await import(pathToFileURL(join(directory, 'dist/app/quorate.js')).href),
  };
}

async function buildInto(staged: string, commit: string): Promise<void> {
  const work = mkdtempSync(join(tmpdir(), 'quorate-release-'));
  const sources = join(work, 'sources');
  try {
    mkdirSync(sources);
    // Node looks in the nearer folder first, so the build finds the release's own SQLite, and today's other packages.
    symlinkSync(await installReleasedSqlite(commit), join(sources, 'node_modules'));
    symlinkSync(join(CHECKOUT, 'node_modules'), join(work, 'node_modules'));
    await build(commit, sources);
    for (const part of KEPT.filter((each) => existsSync(join(sources, each)))) {
      cpSync(join(sources, part), join(staged, part), { recursive: true });
    }
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

async function build(commit: string, directory: string): Promise<void> {
  const archive = join(directory, 'release.tar');
  await succeed(['git', '-C', CHECKOUT, 'archive', '--output', archive, commit, ...SOURCES]);
  await succeed(['tar', '-xf', archive, '-C', directory]);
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

/** Runs a program, and throws its output if it fails. */
export async function succeed(command: readonly string[]): Promise<void> {
  const options = { env: { PATH: process.env.PATH }, limitMs: 240_000 };
  const { code, output } = await runCommand(command, options);
  if (code !== 0) throw new Error(`${command.join(' ')} ended with ${code}:\n${output}`);
}
