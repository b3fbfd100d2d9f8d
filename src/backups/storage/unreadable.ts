import { codeOf, QuorateError } from '../../common/base/index.ts';

/** S3_FAILED because the credentials lack a permission, or the object is in cold storage. */
export class AccessRefused extends QuorateError {}

/** S3_FAILED because the bucket has no object with that key. */
export class MissingObject extends QuorateError {}

/** Whether a read has failed because the file does not exist. */
export function isMissing(error: unknown): boolean {
  return error instanceof MissingObject || codeOf(systemErrorOf(error)) === 'ENOENT';
}

/**
 * For `catch`: ignores the error of a read that waiting would not fix, and throws that of an outage. A destination
 * that can still be written must get its backups, even if the earlier ones cannot be read.
 */
export function ignoreUnreadable(error: unknown): undefined {
  if (error instanceof AccessRefused) return undefined;
  if (['EACCES', 'EPERM', 'EIO'].includes(codeOf(systemErrorOf(error)))) return undefined;
  throw error;
}

/** A directory reports some errors of the operating system as the cause of FILE_FAILED. */
function systemErrorOf(error: unknown): unknown {
  return error instanceof QuorateError && error.code === 'FILE_FAILED' ? error.cause : error;
}
