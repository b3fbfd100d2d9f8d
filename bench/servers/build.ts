import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

/** A build of Quorate that takes part in the table. */
export interface Build {
  readonly name: string;
  /** Module that its nodes import. */
  readonly module: string;
  readonly directory: string;
  /** The version in another build's package.json. */
  readonly version?: string;
  /** Set if the directory is not a checkout. */
  readonly commit?: string;
}

/** The build of this tree, with which the others are compared. */
export const OWN_BUILD: Build = { name: 'quorate', module: 'quorate', directory: '.' };

/** Returns the build in another checkout or installed package. Throws if there is none. */
export function buildIn(directory: string): Build {
  const root = resolve(directory);
  try {
    const { name, version, exports } = JSON.parse(readFileSync(`${root}/package.json`, 'utf8'));
    const entry = resolve(root, String((exports['.'].import ?? exports['.']).default));
    readFileSync(entry);
    if (name !== 'quorate') throw new Error(`it is the package ${name}`);
    return {
      name: `quorate in ${directory}`,
      module: pathToFileURL(entry).href,
      directory: root,
      version,
    };
  } catch (error) {
    throw new Error(`no build of Quorate in ${directory}; run "npm run build" there: ${error}`);
  }
}

/** Builds a commit or tag of this repository under build/, with its own packages, since it may need another SQLite. */
export function buildOf(revision: string): Build {
  const git = (...args: string[]): Buffer => execFileSync('git', args, { maxBuffer: 2 ** 30 });
  const commit = String(
    git('rev-parse', '--verify', '--short', '--end-of-options', `${revision}^{commit}`),
  ).trim();
  const directory = resolve('build', 'releases', commit);
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const tests = ['test', 'testdata', '*.test.ts'].map((path) => `:!${path}`);
  execFileSync('tar', ['-x', '-C', directory], {
    input: git('archive', commit, '--', '.', ...tests),
  });
  execFileSync('npm', ['ci', '--silent', '--no-audit', '--no-fund'], { cwd: directory });
  execFileSync('npm', ['run', '--silent', 'build'], { cwd: directory });
  return { ...buildIn(directory), name: `release ${revision}`, commit: `commit ${commit}` };
}

/** Returns what to import for an entry point of a build, such as `knex`. */
export function entryOf({ module }: Pick<Build, 'module'>, name: string): string {
  if (module === OWN_BUILD.module) return `${module}/${name}`;
  return new URL(`quorate-${name}.js`, module).href;
}
