import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { codeOf, messageOf, type QuorateError } from '../../common/base/index.ts';

/**
 * Loads a module and returns its exports. `refused` turns the reason of a failure into the error to throw. `built`
 * names the file to use instead of a TypeScript file that this Node.js cannot run.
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
