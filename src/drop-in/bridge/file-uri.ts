import { fileURLToPath } from 'node:url';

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
