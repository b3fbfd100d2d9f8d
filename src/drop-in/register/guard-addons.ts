import { basename } from 'node:path';
import process from 'node:process';
import { cannotOpen } from '../../common/platform/index.ts';
import { fileOf, libsqlPathOf, realDrivers, selectedFile } from '../bridge/index.ts';
import { report } from '../standard-error.ts';
import { wrap } from './intercept-function.ts';

type Exports = Record<string, unknown>;

/** The classes of the addons of better-sqlite3, sqlite3 and their forks. The first opens each file. */
const CLASSES = ['Database', 'Statement', 'Backup'];
/** The functions with which libSQL's addon opens a file. */
const LIBSQL_FUNCTIONS = ['databaseOpen', 'databaseOpenWithSync'];

/**
 * Keeps a bundled driver or a fork from opening a file that is to be replicated. It still has to load its addon, which is
 * recognised by its exports, since a bundler may rename it.
 */
export function guardAddons(): void {
  wrap<[module: { exports?: unknown }, path: string, ...rest: unknown[]]>(
    process,
    'dlopen',
    (original, module, addon, ...rest) => {
      original(module, addon, ...rest);
      const exports: Exports = Object(module.exports);
      const has = (name: string): boolean => typeof exports[name] === 'function';
      if (CLASSES.every(has)) guardClass(exports, addon);
      else if (LIBSQL_FUNCTIONS.every(has)) guardFunctions(exports, addon);
      else if (!realDrivers.isLoading) warnOfUnknownAddon(addon);
    },
  );
}

function guardClass(exports: Exports, addon: string): void {
  exports.Database = new Proxy(Object(exports.Database), {
    construct(target, args, derived) {
      refuseReplicated(typeof args[0] === 'string' ? fileOf(args[0]).path : undefined, addon);
      return Reflect.construct(target, args, derived);
    },
  });
}

function guardFunctions(exports: Exports, addon: string): void {
  for (const name of LIBSQL_FUNCTIONS) {
    wrap<unknown[]>(exports, name, (open, ...args) => {
      refuseReplicated(libsqlPathOf(args[0]), addon);
      return open(...args);
    });
  }
}

function refuseReplicated(path: string | undefined, addon: string): void {
  const file = path === undefined ? undefined : selectedFile(path);
  if (file === undefined) return;
  throw cannotOpen(
    `${file.path} is to be replicated, but was opened through the SQLite addon ${addon}, which quorate/register cannot replace. Use better-sqlite3, libsql, sqlite3 or node:sqlite, and let the bundler treat it as external. To keep this file local, list only the replicated files in QUORATE_FILES`,
  );
}

function warnOfUnknownAddon(addon: string): void {
  const [, inPackage = basename(addon)] = /.*node_modules(.*)/.exec(addon) ?? [];
  if (!/sqlite|libsql|sqlcipher/i.test(inPackage)) return;
  report(
    'warn',
    `the application has loaded the SQLite addon ${addon} past quorate/register. WHAT IT WRITES THROUGH THAT ADDON IS NOT REPLICATED. Only better-sqlite3, libsql, sqlite3 and node:sqlite are replaced`,
  );
}
