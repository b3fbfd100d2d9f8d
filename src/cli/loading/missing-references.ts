import type { DatabaseConnection } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';

const REPORTED_ROWS_MAX = 3;

/** A foreign key of a table that some of its rows violate. */
export interface ViolatedForeignKey {
  readonly id: number;
  readonly columns: readonly string[];
  readonly parent: string;
  /** Number of rows that refer to nothing. */
  readonly rows: number;
}

/** Whether the error is a foreign key violation. */
export function isForeignKeyViolation(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.extendedCode === 'SQLITE_CONSTRAINT_FOREIGNKEY';
}

export async function violatedForeignKeys(
  connection: DatabaseConnection,
  table: string,
): Promise<ViolatedForeignKey[]> {
  const keys = await connection.query<Omit<ViolatedForeignKey, 'columns'> & { columns: string }>(
    `SELECT fkid AS id, parent, count(*) AS rows,
       (SELECT json_group_array("from") FROM pragma_foreign_key_list(?1) WHERE id = fkid) AS columns
     FROM pragma_foreign_key_check(?1) GROUP BY fkid`,
    [table],
  );
  return keys.map(({ id, parent, rows, columns }) => ({
    id,
    parent,
    rows,
    columns: JSON.parse(columns),
  }));
}

export function describeKey({ columns, parent }: ViolatedForeignKey): string {
  const subject =
    columns.length === 1 ? `column ${columns[0]} refers` : `columns ${columns.join(', ')} refer`;
  return `the ${subject} to a row that does not exist in ${parent}`;
}

/** Extends the foreign key error of a failed COMMIT with the first few rows that refer to missing rows. */
export async function withMissingReferences(
  connection: DatabaseConnection,
  error: QuorateError,
): Promise<QuorateError> {
  const rows = await connection.query<{
    table: string;
    rowid: bigint;
    parent: string;
    columns: string;
  }>(
    `SELECT *, (SELECT group_concat("from", ', ') FROM pragma_foreign_key_list(broken."table") WHERE id = fkid) AS columns
     FROM pragma_foreign_key_check AS broken LIMIT ${REPORTED_ROWS_MAX}`,
  );
  const examples = rows
    .map(
      (row) =>
        `row ${row.rowid} of ${row.table} refers to ${row.parent} through the column ${row.columns}`,
    )
    .join('; ');
  return new QuorateError(
    error.code,
    `${error.message}: some rows refer to rows that do not exist (${examples}). To load them anyway, run PRAGMA foreign_keys=OFF; before BEGIN`,
    { cause: error, outcome: 'rolled-back' },
  );
}
