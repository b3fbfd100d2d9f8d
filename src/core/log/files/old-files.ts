import { type Disk, DiskError, type Logger } from '../../../common/base/index.ts';

/**
 * Removes a file that nothing needs any more, and returns whether it is gone. A failure is only logged (L14). The call
 * does not wait for a process that holds the file, because log writes would have to wait too.
 */
export type RemoveOld = (name: string) => Promise<boolean>;

export function oldFileRemover(disk: Disk, log: Logger): RemoveOld {
  return async (name) => {
    try {
      await disk.remove(name, 0);
      return true;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      log(
        'warn',
        'could not delete a file that is no longer needed; the node will try again later',
        { reason: error.message },
      );
      return false;
    }
  };
}
