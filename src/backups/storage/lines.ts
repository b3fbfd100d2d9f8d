// A line is the backups and the archived log of one history of a cluster (LINE). The first line has the cluster's name,
// such as `9f3c0a1b2d`, and the next one is `9f3c0a1b2dline2`. That name stands where the cluster's does in the name of
// a backup, so releases that know no lines take each for a cluster of its own, and never join two either.

import { parseLine } from '../../common/base/index.ts';

/** Returns the name by which `--cluster` selects exactly this line. The cluster's name alone selects the current one. */
export function selectorOf(name: string): string {
  const { origin, number } = parseLine(name);
  return `${origin}line${number}`;
}

/** Returns the names among `all` that are lines of the same cluster as `name`, each once, and the oldest first. */
export function linesOf(all: readonly string[], name: string): string[] {
  const { origin } = parseLine(name);
  return [...new Set(all)]
    .filter((each) => parseLine(each).origin === origin)
    .sort((one, other) => parseLine(one).number - parseLine(other).number);
}

/** Returns the lines among `all` that began before the line `name`, the oldest first. */
export function linesBefore(all: readonly string[], name: string): string[] {
  return linesOf(all, name).filter((each) => parseLine(each).number < parseLine(name).number);
}

/** Returns a name for a line that follows the line `name`, all others of its cluster among `all`, and the number `used`. */
export function nextLine(all: readonly string[], name: string, used: number): string {
  const { origin, number } = parseLine(linesOf([...all, name], name).at(-1) ?? name);
  return `${origin}line${Math.max(number, used) + 1}`;
}
