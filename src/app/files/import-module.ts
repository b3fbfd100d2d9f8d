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
    return await import(pathToFileURL(resolve(path)).href);
  } catch (cause) {
    if (codeOf(cause) === 'ERR_UNKNOWN_FILE_EXTENSION') {
      throw refused(
        `is TypeScript, which this version of Node.js does not run: build it first and name ${built}, or use Node.js 22.18 or newer`,
        cause,
      );
    }
    throw refused(`cannot be loaded: ${messageOf(cause)}`, cause);
  }
}
