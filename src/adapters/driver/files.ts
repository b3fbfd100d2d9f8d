import { type BackupOptions, databaseHandleOf, type Transactional } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { createEmptyFile } from '../../common/platform/index.ts';
import { classify, findOutside, wordsOf } from '../../common/sql/index.ts';
import { isRepeatable, repeating } from '../connection/index.ts';

/* What a driver does with the database's file. A replicated database has none, and the leader never writes one. */

/** Pragmas about files and caches whose other values the cluster refuses, and a harmless statement with the same kind of result. */
const FILE_PRAGMAS: ReadonlyMap<string, string> = new Map([
  ['journal_mode', 'PRAGMA journal_mode'],
  ['locking_mode', 'PRAGMA locking_mode'],
  ['page_size', 'PRAGMA page_size = 4096'],
  ['soft_heap_limit', 'PRAGMA soft_heap_limit'],
  ['temp_store_directory', 'PRAGMA temp_store = 0'],
  ['data_store_directory', 'PRAGMA temp_store = 0'],
]);

/** A copy starts again if its node is lost. The number is limited, because a driver's database may have no time limit. */
const COPY_REPEATS = 3;

/** Takes the effect from a pragma about files. Like SQLite when it cannot change a mode, it reports the one in force. */
export function withoutFileSetting(sql: string): string {
  const { kind, pragma } = classify(sql);
  const isSetting = kind === 'pragma' && pragma?.value !== undefined;
  return (isSetting && FILE_PRAGMAS.get(pragma.name)) || sql;
}

/** For `VACUUM [main] INTO expression`, returns the query that gives the file's name; otherwise undefined. */
export function vacuumTarget(sql: string): string | undefined {
  if (classify(sql).kind !== 'vacuum') return undefined;
  const words = wordsOf(sql);
  const into = findOutside(words, ['into']);
  const isMain = into === 1 || (into === 2 && words[1].text === 'main');
  return isMain ? `SELECT (${sql.slice(words[into].end, words.at(-1)?.end)}) AS file` : undefined;
}

/** Writes the committed state of a database to a new file, from this process. Returns the number of pages. */
export async function writeCopy(
  database: Transactional,
  file: unknown,
  options?: BackupOptions,
): Promise<number> {
  if (typeof file !== 'string') throw new QuorateError('SQLITE_ERROR', 'non-text filename');
  try {
    const backUp = () => databaseHandleOf(database).backup(file, options);
    let repeatsLeft = COPY_REPEATS;
    const mayRepeat = (error: unknown): boolean => isRepeatable(error) && repeatsLeft-- > 0;
    return (await repeating(database, mayRepeat, undefined, backUp)).pages;
  } catch (cause) {
    if (!(cause instanceof QuorateError)) throw cause;
    if (cause.code === 'DATABASE_NOT_FOUND') {
      // Nothing has been written to the database yet.
      await createEmptyFile(file);
      return 0;
    }
    if (cause.code === 'FILE_EXISTS')
      throw new QuorateError('SQLITE_ERROR', 'output file already exists', { cause });
    if (cause.code !== 'FILE_FAILED') throw cause;
    throw new QuorateError('SQLITE_CANTOPEN', `unable to open database: ${file}`, { cause });
  }
}
