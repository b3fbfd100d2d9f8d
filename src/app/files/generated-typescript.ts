/*
 * TypeORM writes its migrations for the TypeScript compiler. Node only strips types, and fails on three things in them:
 * the import of two types without the word `type`, `import` in a CommonJS package, and an index file whose imports lack
 * the extension `.ts`. Such a file is imported a second time, with hooks that allow these.
 */
import { realpathSync } from 'node:fs';
import nodeModule from 'node:module';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { codeOf } from '../../common/base/index.ts';

interface Context {
  readonly parentURL?: string | undefined;
  readonly format?: string | undefined;
}

interface Resolved {
  readonly url: string;
  readonly shortCircuit?: boolean;
}

type Next<T> = (name: string, context: Context) => T;
type RegisterHooks = (hooks: object) => { deregister(): void };

/** Ends the URL of a second import, since Node remembers the failure of the first. */
const MARK = '?quorate';
const EXTENSION = /(?:\.[jt]s)?$/;

/** The URLs of the files that needed a second import. An index file must get the same classes from them. */
const marked = new Set<string>();

/** Whether the import of a file has failed before its code has run, and Node runs TypeScript itself. */
export function mayBeGeneratedTypeScript(path: string, error: unknown): boolean {
  const isUnlinked =
    Object(error).name === 'SyntaxError' || codeOf(error) === 'ERR_MODULE_NOT_FOUND';
  const stripsTypes = Boolean(Reflect.get(process.features, 'typescript'));
  return isUnlinked && path.endsWith('.ts') && stripsTypes && 'registerHooks' in nodeModule;
}

/** Imports a file for which `mayBeGeneratedTypeScript` holds. */
export async function importGeneratedTypeScript(
  path: string,
): Promise<Readonly<Record<string, unknown>>> {
  // Node resolves symbolic links in the URLs of modules.
  const url = pathToFileURL(realpathSync(path));
  marked.add(url.href);
  url.search = MARK;
  const registerHooks: RegisterHooks = Reflect.get(nodeModule, 'registerHooks');
  const hooks = registerHooks({ resolve, load });
  try {
    return await import(url.href);
  } finally {
    hooks.deregister();
  }
}

function resolve(name: string, context: Context, next: Next<Resolved>): Resolved {
  const { parentURL } = context;
  if (!parentURL?.endsWith(MARK)) return next(name, context);
  if (name === 'typeorm')
    return { url: withTypeNames(next(name, context).url), shortCircuit: true };
  if (!name.startsWith('.')) return next(name, context);
  const { href } = new URL(name.replace(EXTENSION, '.ts'), parentURL);
  if (marked.has(href)) return { url: href + MARK, shortCircuit: true };
  try {
    return next(name, context);
  } catch {
    return next(href, context);
  }
}

function load(url: string, context: Context, next: Next<unknown>): unknown {
  return next(url, url.endsWith(MARK) ? { ...context, format: 'module-typescript' } : context);
}

/** Returns the URL of a module that exports all of TypeORM, and the names of the types that its templates import. */
function withTypeNames(typeorm: string): string {
  const source = `export * from ${JSON.stringify(typeorm)}; export let MigrationInterface, QueryRunner;`;
  return `data:text/javascript,${encodeURIComponent(source)}`;
}
