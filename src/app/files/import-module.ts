import nodeModule from 'node:module';
import { resolve } from 'node:path';
import { codeOf, messageOf, type QuorateError } from '../../common/base/index.ts';
import { importFile, UnsupportedTypeScript } from './generated-typescript.ts';

/**
 * Imports a JavaScript module and returns its exports. `refused` creates the error to throw on failure. If Node.js
 * cannot run a TypeScript file, the message advises building it, and `built` describes the file to pass instead.
 */
export async function importModule(
  path: string,
  built: string,
  refused: (reason: string, cause: unknown) => QuorateError,
): Promise<Readonly<Record<string, unknown>>> {
  try {
    return await load(resolve(path));
  } catch (cause) {
    // The reason becomes part of a message of one line, in which line breaks would be shown escaped.
    const reason = messageOf(cause).trim().replaceAll(/\s+/g, ' ');
    const remedy =
      cause instanceof UnsupportedTypeScript
        ? '. It only strips types, so it knows no decorators or enums, and a type must be imported with "import type". ' +
          `To use those, compile the project and pass ${built} (docs/migrations/import-migrations.md#compiled-migrations)`
        : '';
    throw refused(`cannot be loaded: ${reason}${remedy}`, cause);
  }
}

/** Returns the exports of the package `name` that the module at `path` would load; undefined if it is not installed. */
export function installedPackage(path: string, name: string): unknown {
  const requireThere = nodeModule.createRequire(path);
  try {
    requireThere.resolve(name);
  } catch (error) {
    if (codeOf(error) === 'MODULE_NOT_FOUND') return undefined;
    throw error;
  }
  return requireThere(name);
}

async function load(path: string): Promise<Readonly<Record<string, unknown>>> {
  try {
    return await importFile(path);
  } catch (error) {
    if (!codeOf(error).startsWith('ERR_VM_DYNAMIC_IMPORT_CALLBACK_MISSING')) throw error;
    return requireInJest(path);
  }
}

/** Jest's CommonJS mode has no `import()`, but its `require` compiles the file as it does the tests. */
function requireInJest(path: string): Readonly<Record<string, unknown>> {
  try {
    const exported = nodeModule.createRequire(path)(path);
    return { default: exported, ...exported };
  } catch (cause) {
    if (codeOf(cause) !== 'ERR_REQUIRE_ESM') throw cause;
    const why =
      'Jest loads ES modules only if you run it with NODE_OPTIONS=--experimental-vm-modules';
    throw new Error(why, { cause });
  }
}
