import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { pathWithin, withoutLinks } from '../file-selection.ts';
import type { ReplicatedFile } from '../protocol.ts';

/**
 * Returns a name for the application, with the file's path in it. Both stay the same when the application is deployed to
 * another directory. A tenant's directory does not count, since it does not contain the program.
 *
 * Each of three names serves a deployment that the others miss: `releases/N` for changed code without a package name,
 * the package's name for changed code anywhere else, and the script's hash for instances without either. The cluster
 * stores the result, so changing a rule or their order can separate a new release from its data.
 */
export function packagePathOf({
  realPath,
  relativePath,
  program,
  defaultRoot,
}: ReplicatedFile): string | undefined {
  if (program === undefined || defaultRoot === undefined) return undefined;
  const pathIn = (directory: string, nameOf: typeof packageName): string | undefined => {
    const path = pathWithin(directory, realPath);
    const name = path === undefined ? undefined : nameOf(directory);
    return name === undefined ? undefined : `${name}:${path}`;
  };
  for (let at = withoutLinks(program); at !== dirname(at); at = dirname(at)) {
    const path = pathIn(at, releasesDirectory) ?? pathIn(at, packageName);
    if (path !== undefined) return path;
  }
  // Releases may share their node_modules, and with it the program.
  const inRelease = pathIn(withoutLinks(defaultRoot), releasesDirectory);
  return inRelease ?? `${scriptName(program)}:${relativePath}`;
}

const scriptNames = new Map<string, string>();

/** Names a script by its content, since each of its instances may have a copy in a directory of its own. */
function scriptName(program: string): string {
  try {
    const name =
      scriptNames.get(program) ?? createHash('sha256').update(readFileSync(program)).digest('hex');
    scriptNames.set(program, name);
    return name;
  } catch {
    return program;
  }
}

/** Deployment tools put each release of one application into `releases/N`. */
function releasesDirectory(release: string): string | undefined {
  const parent = dirname(release);
  return basename(parent) === 'releases' ? parent : undefined;
}

function packageName(directory: string): string | undefined {
  try {
    const { name } = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
    return typeof name === 'string' && name !== '' ? name : undefined;
  } catch {
    return undefined;
  }
}
