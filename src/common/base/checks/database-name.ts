import { LIMITS } from '../limits.ts';

const NEW_NAME = /^[A-Za-z0-9_-][A-Za-z0-9._-]*$/;
/** Names that are refused because C dqlite would take X-wal and X-journal for files of the database X. */
const FILE_OF_ANOTHER = /.-(?:wal|journal)$/;

/**
 * Whether a client may create a database with this name, which must be safe in a file name or URL. Databases that come
 * from the log or a backup may have any name that the format allows (1 to 504 bytes).
 */
export function isNewNameAllowed(
  name: string,
  lengthMax: number = LIMITS.databaseNameBytes,
): boolean {
  return name.length <= lengthMax && NEW_NAME.test(name) && !FILE_OF_ANOTHER.test(name);
}

/** The database of the tokens, replicated and backed up like any other. It has only checksums of the tokens. */
export const TOKENS_DATABASE = '_quorate-tokens';

/**
 * The database that records which member makes which backup, and has the locks of `drop-in`'s instances. Both
 * describe running processes, so it is not backed up. Its name begins with `_` since C dqlite up to 1.15.0
 * matches names by prefix, and would confuse a user's `quorate` with `quorate-backups`.
 */
export const CLAIMS_DATABASE = '_quorate-backups';

/** The database that records which file of an application each database stands for. */
export const FILES_DATABASE = '_quorate-files';
