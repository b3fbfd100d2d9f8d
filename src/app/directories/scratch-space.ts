import { temporaryFailure, temporaryRoot } from '../../backups/index.ts';
import { DiskError, type TemporaryFile } from '../../common/base/index.ts';
import { type DirectoryOptions, openTemporaryFile } from '../../common/platform/index.ts';
import { ScratchSpace } from '../../core/offline/index.ts';

/**
 * Calls `run` with space for the pages that a log changes. What does not fit in memory goes to a nameless file in TMPDIR,
 * or else in `dir`. With an `encryptionKey`, that file is encrypted.
 */
export async function withScratchSpace<T>(
  { dir, encryptionKey }: DirectoryOptions,
  run: (scratch: ScratchSpace) => Promise<T>,
): Promise<T> {
  const scratch = new ScratchSpace(() =>
    openScratchFile({ dir: temporaryRoot(dir), encryptionKey }),
  );
  try {
    return await run(scratch);
  } finally {
    scratch.close();
  }
}

/** Returns undefined if no file can be created there. */
export function openScratchFile(options: DirectoryOptions): TemporaryFile | undefined {
  try {
    const file = openTemporaryFile(options);
    const write = (offset: number, bytes: Uint8Array): void => {
      try {
        file.write(offset, bytes);
      } catch (error) {
        throw temporaryFailure(error, options.dir);
      }
    };
    return { ...file, write };
  } catch (error) {
    if (error instanceof DiskError) return undefined;
    throw error;
  }
}
