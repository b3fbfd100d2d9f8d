/* Recognises the drivers' packages. Node before 22.15 also loads this module on a thread of its own, as hooks for `import`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The files that export a driver: `lib/index.js` or one for a platform in better-sqlite3, and `lib/sqlite3.js`. */
const ENTRY = /[/\\]lib[/\\](?:index|sqlite3|\w+-(?:x64|arm64))\.js(?:[?#].*)?$/;

/** Returns the driver that a resolved path or URL exports, whatever its directory is called. */
export function driverAt(location: string): 'better-sqlite3' | 'sqlite3' | undefined {
  if (!ENTRY.test(location)) return undefined;
  try {
    const path = location.startsWith('file:') ? fileURLToPath(location) : location;
    const { name } = JSON.parse(readFileSync(join(path, '../../package.json'), 'utf8'));
    return name === 'better-sqlite3' || name === 'sqlite3' ? name : undefined;
  } catch {
    return undefined;
  }
}

export interface Resolved {
  readonly url: string;
  readonly shortCircuit?: boolean;
}

let replacements: ReadonlyMap<string | undefined, Resolved>;

export function initialize(data: typeof replacements): void {
  replacements = data;
}

export async function resolve(
  name: string,
  context: object,
  next: (name: string, context: object) => Promise<Resolved>,
): Promise<Resolved> {
  const resolved = replacements.get(name) ?? (await next(name, context));
  return replacements.get(driverAt(resolved.url)) ?? resolved;
}
