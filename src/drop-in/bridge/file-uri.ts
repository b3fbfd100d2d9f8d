import { fileURLToPath } from 'node:url';

/** Matches the URL of a database on a server of libSQL. */
export const LIBSQL_REMOTE: RegExp = /^(?:libsql|https?):\/\//;

/**
 * Reads a file name as SQLite does where URIs are enabled (sqlite.org/uri.html). `path` is undefined for a database in
 * memory, `mode` is the URI's parameter, such as 'ro', and `parameters` has the names of all of them.
 */
export function fileOf(name: string): {
  path: string | undefined;
  mode: string | undefined;
  parameters: string[];
} {
  const [, location, query] = /^file:([^?#]*)(?:\?([^#]*))?/.exec(name) ?? [];
  const parameters = new URLSearchParams(query);
  const mode = parameters.get('mode') ?? undefined;
  let path = name;
  if (location?.startsWith('/')) path = fileURLToPath(`file:${location}`);
  else if (location !== undefined) path = decodeURIComponent(location);
  const isInMemory = path === '' || path === ':memory:' || mode === 'memory';
  return { path: isInMemory ? undefined : path, mode, parameters: [...parameters.keys()] };
}

/** Returns the file that libSQL opens for a name; undefined for a remote database, or one in memory. */
export function libsqlPathOf(given: unknown): string | undefined {
  return typeof given === 'string' && !LIBSQL_REMOTE.test(given) ? fileOf(given).path : undefined;
}
