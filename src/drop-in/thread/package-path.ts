import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathWithin, withoutLinks } from '../file-selection.ts';
import type { ReplicatedFile } from '../protocol.ts';

/**
 * Returns the name of the nearest package that contains both the file and the program, with the file's path in it. That
 * is the same in each of `releases/N`, whatever the working directory. A tenant's directory does not contain the program.
 */
export function packagePathOf({
  realPath,
  program,
  isRootSet,
}: ReplicatedFile): string | undefined {
  if (program === undefined || isRootSet) return undefined;
  for (let at = withoutLinks(program); at !== dirname(at); at = dirname(at)) {
    const path = pathWithin(at, realPath);
    const name = path === undefined ? undefined : packageName(at);
    if (name !== undefined) return `${name}:${path}`;
  }
  return undefined;
}

function packageName(directory: string): string | undefined {
  try {
    return String(JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')).name ?? '');
  } catch {
    return undefined;
  }
}
