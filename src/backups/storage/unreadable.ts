import { codeOf, QuorateError } from '../../common/base/index.ts';

/** S3_FAILED because the credentials lack a permission, or the object is in cold storage. */
export class AccessRefused extends QuorateError {}

/**
 * For `catch`: ignores the error of a read that waiting would not fix, and throws that of an outage. A destination
 * that can still be written must get its backups, even if the earlier ones cannot be read.
 */
export function ignoreUnreadable(error: unknown): undefined {
  if (error instanceof AccessRefused) return undefined;
  // A directory reports some errors of the operating system as the cause of FILE_FAILED.
  const cause = error instanceof QuorateError && error.code === 'FILE_FAILED' ? error.cause : error;
  if (['EACCES', 'EPERM', 'EIO'].includes(codeOf(cause))) return undefined;
  throw error;
}
