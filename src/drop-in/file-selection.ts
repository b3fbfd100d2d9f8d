import { createHash } from 'node:crypto';
import { basename, isAbsolute, relative, resolve, sep } from 'node:path';
import {
  isInternalDatabase,
  isNewNameAllowed,
  LIMITS,
  QuorateError,
  shellCommand,
} from '../common/base/index.ts';
import { absolutePath, realPath } from '../common/platform/index.ts';

const HASH_LENGTH = 32;

/** A replicated file, as far as this process can tell without the cluster. */
export interface SelectedFile {
  /** The absolute path as the program gave it, and the same without links. */
  readonly path: string;
  readonly realPath: string;
  /** The path from the application's root, with `/`. Instances in different directories agree on it. */
  readonly relativePath: string;
  /** The name of its database, unless the file has one already. */
  readonly name: string;
  readonly namedBy: 'file name' | 'path' | 'setting';
}

interface Entry {
  /** The absolute path before the first part with a wildcard, and the parts from there on. */
  readonly base: string;
  readonly rest: RegExp;
  readonly name: string | undefined;
}

/** Which files are replicated, as QUORATE_FILES says. */
export class FileSelection {
  readonly #root: string;
  /** Undefined if every file is replicated. */
  readonly #entries: readonly Entry[] | undefined;

  /** Throws QuorateError OPTIONS. */
  constructor(root: string, list: string | undefined) {
    this.#root = withoutLinks(resolve(root));
    const texts = (list ?? '').split(',').map((text) => text.trim());
    const entries = texts.filter((text) => text !== '').map((text) => entryOf(this.#root, text));
    this.#entries = entries.length === 0 ? undefined : entries;
  }

  /** Returns undefined for a local file. */
  select(file: string): SelectedFile | undefined {
    const path = absolutePath(file);
    const real = withoutLinks(path);
    const found = this.#entries?.filter((entry) => matches(entry, [path, real]));
    if (found?.length === 0) return undefined;
    // A link from the application's directory to a volume may have another target on each host.
    const inside = pathWithin(this.#root, real) ?? pathWithin(this.#root, path);
    const relativePath = inside ?? withSlashes(relative(this.#root, real));
    const paths = { path, realPath: real, relativePath };
    if (found === undefined) return { ...paths, name: nameOfFile(path), namedBy: 'file name' };
    const name = found.find((entry) => entry.name !== undefined)?.name;
    if (name !== undefined) return { ...paths, name, namedBy: 'setting' };
    return { ...paths, name: databaseNameOf(inside ?? withSlashes(real)), namedBy: 'path' };
  }
}

/** Says how to make a file the database `name`, while all other files stay replicated. */
export function naming({ namedBy, relativePath }: SelectedFile, name: string): string {
  const entry = `${name}=${relativePath}`;
  return namedBy === 'file name'
    ? `set ${shellCommand`QUORATE_FILES=${`${entry},/**`}`}`
    : `add ${entry} to QUORATE_FILES`;
}

/** Returns the database that the last part of a path names. */
export function nameOfFile(path: string): string {
  return databaseNameOf(basename(path));
}

/** Replaces whatever a database's name cannot contain by `_` and its bytes in hex. A name that is too long ends in a hash. */
function databaseNameOf(text: string): string {
  const name = text.replace(
    /[^\w.-]|^\.|^_(?=quorate-)|-(?=(?:wal|journal)$)/gu,
    (character) => `_${Buffer.from(character).toString('hex')}`,
  );
  if (name.length <= LIMITS.databaseNameBytes) return name;
  const hash = createHash('sha256').update(text).digest('hex').slice(0, HASH_LENGTH);
  return name.slice(0, LIMITS.databaseNameBytes - HASH_LENGTH) + hash;
}

function entryOf(root: string, text: string): Entry {
  const [, name, pattern = text] = /^([^=/\\]*?)\s*=\s*(.*)$/.exec(text) ?? [];
  const invalid = (why: string) =>
    new QuorateError('OPTIONS', `QUORATE_FILES contains "${text}", but ${why}`);
  // Taken literally, the syntax of other tools would match nothing, and leave the files unreplicated.
  if (/^[!~"']|[?[\]{}]/.test(pattern))
    throw invalid('it takes only paths with the wildcards * and **, separated by commas');
  if (name !== undefined && (!isNewNameAllowed(name) || isInternalDatabase(name)))
    throw invalid(`"${name}" is not a valid database name`);
  if (name !== undefined && (pattern === '' || pattern.includes('*')))
    throw invalid('a database name needs the path of a single file');
  const parts = withSlashes(pattern).split('/');
  const wildcardAt = parts.findIndex((part) => part.includes('*'));
  const rest = wildcardAt < 0 ? [] : parts.splice(wildcardAt).filter((part) => part !== '');
  const base = resolve(root, parts.map((part) => `${part}/`).join(''));
  // Without the final `$`, a pattern that matches a directory matches everything in it.
  const source = name === undefined ? rest.map(sourceOf).join('') : '$';
  return { base, rest: new RegExp(`^${source}`), name };
}

/** Returns the regular expression for one part of a pattern, with its final slash. */
function sourceOf(part: string): string {
  if (part === '**') return '(?:[^/]+/)*';
  const literal = part.replace(/[.+^$()|\\]/g, '\\$&');
  return `${literal.replace(/\*+/g, (stars) => (stars === '*' ? '[^/]*' : '[^]*'))}/`;
}

function matches({ base, rest }: Entry, paths: readonly string[]): boolean {
  const tails = [base, withoutLinks(base)].flatMap((from) =>
    paths.map((path) => pathWithin(from, path)),
  );
  return tails.some((tail) => tail !== undefined && rest.test(tail === '' ? '' : `${tail}/`));
}

export function pathWithin(directory: string, path: string): string | undefined {
  const tail = withSlashes(relative(directory, path));
  return isAbsolute(tail) || tail.split('/')[0] === '..' ? undefined : tail;
}

function withSlashes(path: string): string {
  return path.replaceAll(sep, '/');
}

/** Leaves a path unchanged if its directory is missing, which is reported when the file is opened. */
export function withoutLinks(path: string): string {
  try {
    return realPath(path);
  } catch {
    return path;
  }
}
