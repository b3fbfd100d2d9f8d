import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf, QuorateError } from '../../base/index.ts';

/** Creates a directory whose name begins with `prefix`. Throws FILE_FAILED. */
export async function makeTemporary(root: string, prefix: string): Promise<string> {
  try {
    return await mkdtemp(join(root, prefix));
  } catch (cause) {
    throw new QuorateError(
      'FILE_FAILED',
      `cannot create temporary files in ${root}: ${messageOf(cause)}. Set TMPDIR to an existing, writable directory`,
      { cause },
    );
  }
}
