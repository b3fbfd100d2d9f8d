import type { DatabaseConnection } from '../../../client/index.ts';
import { QuorateError } from '../../../common/base/index.ts';

const TOLD_ROWS = 3;

/** Whether the error is a foreign key violation. */
export function isMissingReference(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.extendedCode === 'SQLITE_CONSTRAINT_FOREIGNKEY';
}

/** Extends the foreign key error of a failed COMMIT with the first few rows that refer to missing rows. */
export async function withMissingReferences(
  connection: DatabaseConnection,
  error: QuorateError,
): Promise<QuorateError> {
  const rows = await connection.query<{ table: string; rowid: bigint; parent: string }>(
    `SELECT * FROM pragma_foreign_key_check LIMIT ${TOLD_ROWS}`,
  );
  const told = rows.map((row) => `row ${row.rowid} of ${row.table} to ${row.parent}`).join(', ');
  return new QuorateError(
    error.code,
    `${error.message}: there are rows that refer to nothing (${told}). PRAGMA foreign_keys=OFF; before BEGIN takes them as they are`,
    { cause: error, outcome: 'rolled-back' },
  );
}
