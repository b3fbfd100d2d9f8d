import nodeModule from 'node:module';
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { codeOf, messageOf, type QuorateError } from '../../common/base/index.ts';

/**
 * Imports a JavaScript module and returns its exports. `refused` creates the error to throw on failure. If this Node.js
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
    if (codeOf(cause) === 'ERR_UNKNOWN_FILE_EXTENSION') {
      throw refused(
        `is TypeScript, which this version of Node.js cannot run: compile it first and pass ${built}, or use Node.js 22.18 or newer`,
        cause,
      );
    }
    throw refused(`cannot be loaded: ${messageOf(cause)}`, cause);
  }
}

async function load(path: string): Promise<Readonly<Record<string, unknown>>> {
  try {
    return await import(pathToFileURL(path).href);
  } catch (error) {
    // Jest's CommonJS mode has no `import()`, but its `require` compiles the file as it does the tests.
    if (!codeOf(error).startsWith('ERR_VM_DYNAMIC_IMPORT_CALLBACK_MISSING')) throw error;
    const exported = nodeModule.createRequire(path)(path);
    return { default: exported, ...exported };
  }
}
