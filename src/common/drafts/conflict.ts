import { QuorateError, SQLITE, shortenedLine } from '../base/index.ts';
import type { Difference } from './same-result.ts';
import { SCHEMA_STEP } from './step.ts';

const SQL_LENGTH_MAX = 200;

const DIFFERENCES: Readonly<Record<Difference, string>> = {
  error: 'now fails or succeeds differently',
  rows: 'now returns other rows (after another write, or because it shows the time)',
  'rows-affected': 'now changes another number of rows',
  'row-id':
    'now gets another row id (to avoid that, let the application choose the key, in an INTEGER PRIMARY KEY or a table WITHOUT ROWID)',
};

/**
 * The error of a concurrent transaction that cannot commit. Its message avoids SQLite's "database is locked", after
 * which some libraries send COMMIT again.
 */
export function conflict(reason: string): QuorateError {
  return new QuorateError(
    'SQLITE_BUSY',
    `the concurrent transaction was rolled back, because ${reason}; run the transaction again`,
    {
      rawCode: SQLITE.BUSY_SNAPSHOT,
      extendedCode: 'SQLITE_BUSY_SNAPSHOT',
      retryable: true,
      outcome: 'rolled-back',
    },
  );
}

/** The conflict of a statement whose result has changed. */
export function conflictAt(sql: string, difference: Difference): QuorateError {
  if (sql === SCHEMA_STEP.sql)
    return conflict('the schema was changed or the database restored after it began');
  const shown = shortenedLine(sql, SQL_LENGTH_MAX);
  const error = conflict(`it has a conflict: "${shown}" ${DIFFERENCES[difference]}`);
  return Object.assign(error, { conflictingSql: sql });
}

/** Whether the error of a draft or a replay is a conflict. */
export function isDraftConflict(error: { readonly rawCode?: number | undefined }): boolean {
  return error.rawCode === SQLITE.BUSY_SNAPSHOT;
}
