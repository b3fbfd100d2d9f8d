import { directoryUser } from '../../common/platform/index.ts';
import { type DirectoryReport, inspectDirectory as inspect } from '../../core/offline/index.ts';
import { type ReadProgress, withStoredDirectory } from './stored-directory.ts';

/** How often a directory is read before a problem is reported. A running node may be caught between two writes. */
const ATTEMPTS = 3;

export interface InspectedDirectory extends DirectoryReport {
  /** Description of the process that uses the directory now; undefined = none is known. */
  readonly usedBy: string | undefined;
}

/**
 * Reads a data directory without starting a node, even while one runs there, and returns its content and problems.
 * Changes and locks nothing. Throws QuorateError: DIRECTORY_UNUSABLE, DISK_FAILED, IDENTITY_DAMAGED.
 */
export async function inspectDirectory(
  dir: string,
  progress?: ReadProgress,
  encryptionKey?: string,
): Promise<InspectedDirectory> {
  const options = { dir, encryptionKey };
  for (let attempt = 1; ; attempt++) {
    const report = await withStoredDirectory(options, progress, async (view, owner) => {
      const usedBy = await directoryUser(view.path);
      return { ...(await inspect(view, owner)), usedBy };
    });
    if (report.ok || report.usedBy === undefined || attempt === ATTEMPTS) return report;
  }
}
