import type { DatabaseConnection } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { describeKey, isForeignKeyViolation, violatedForeignKeys } from './missing-references.ts';

/*
 * SQLite does not say which row of an INSERT it has refused, and names no column for a datatype mismatch, a foreign
 * key or a vector. This file finds out by running parts of the statement again, in a savepoint that is rolled back.
 */

/** A statement that writes to a table. Its SQL is `head`, followed by the `rows` if it has a list of constant ones. */
export interface Write {
  readonly table: string;
  readonly head: string;
  readonly rows: readonly string[];
}

export interface Refusal {
  /** Index of the refused row; undefined if it is not known. */
  readonly row: number | undefined;
  /** SQLite's message, with the column if that lacks it. */
  readonly message: string;
}

/** Runs a statement that either takes effect or, even with ON CONFLICT FAIL, has none. Returns SQLite's error. */
async function attempt(
  connection: DatabaseConnection,
  sql: string,
): Promise<QuorateError | undefined> {
  await connection.execute('SAVEPOINT quorate_attempt');
  let refusal: QuorateError | undefined;
  try {
    await connection.execute(sql);
  } catch (error) {
    if (!(error instanceof QuorateError && error.code.startsWith('SQLITE_'))) throw error;
    refusal = error;
    // This fails if the error has ended the transaction, as with ON CONFLICT ROLLBACK. Nothing more may run then.
    await connection.execute('ROLLBACK TO quorate_attempt').catch(() => Promise.reject(error));
  }
  await connection.execute('RELEASE quorate_attempt');
  return refusal;
}

/** Whether an error is about the values of a row, so that `explainRefusal` may know more. */
export function isRefusedValue({ code }: QuorateError): boolean {
  return code === 'SQLITE_CONSTRAINT' || code === 'SQLITE_MISMATCH';
}

/** Says what is wrong with a write that has just failed with `error`. Changes nothing, and never throws. */
export async function explainRefusal(
  connection: DatabaseConnection,
  write: Write,
  error: QuorateError,
): Promise<Refusal> {
  const unexplained = { row: write.rows.length === 1 ? 0 : undefined, message: error.message };
  return await withoutEffect(connection, async () => {
    const row = unexplained.row ?? (await refusedRow(connection, write, error));
    const sql = write.head + (row === undefined ? write.rows.join(',') : write.rows[row]);
    const column = await columnAtFault(connection, write.table, sql, error);
    return { row, message: column === undefined ? error.message : `${error.message}: ${column}` };
  }).catch(() => unexplained);
}

async function withoutEffect<T>(connection: DatabaseConnection, run: () => Promise<T>): Promise<T> {
  const before = await connection.first<{ defer_foreign_keys: number }>(
    'PRAGMA defer_foreign_keys',
  );
  const undo = connection.inTransaction
    ? ['ROLLBACK TO quorate_trial', 'RELEASE quorate_trial']
    : ['ROLLBACK'];
  if (before?.defer_foreign_keys !== 1) undo.push('PRAGMA defer_foreign_keys = OFF');
  await connection.execute(
    connection.inTransaction ? 'SAVEPOINT quorate_trial' : 'BEGIN IMMEDIATE',
  );
  try {
    return await run();
  } finally {
    for (const sql of undo) await connection.execute(sql);
  }
}

/** Finds the first refused row by bisection, and leaves the rows before it inserted. */
async function refusedRow(
  connection: DatabaseConnection,
  { table, head, rows }: Write,
  error: QuorateError,
): Promise<number | undefined> {
  if (rows.length === 0) return undefined;
  // A row may refer to a later one of the statement, which must not be taken for the fault.
  if (!isForeignKeyViolation(error)) await connection.execute('PRAGMA defer_foreign_keys = ON');
  const selfKey = `SELECT 1 FROM pragma_foreign_key_list(?1) WHERE "table" = ?1 COLLATE NOCASE`;
  if (isForeignKeyViolation(error) && (await connection.first(selfKey, [table])) !== undefined) {
    return undefined;
  }
  let [from, to] = [0, rows.length];
  while (to - from > 1) {
    const middle = (from + to) >> 1;
    if ((await attempt(connection, head + rows.slice(from, middle).join(','))) === undefined) {
      from = middle;
    } else to = middle;
  }
  const refusal = await attempt(connection, head + rows[from]);
  if (refusal?.message !== error.message) throw error;
  return from;
}

async function columnAtFault(
  connection: DatabaseConnection,
  table: string,
  sql: string,
  error: QuorateError,
): Promise<string | undefined> {
  if (error.code === 'SQLITE_MISMATCH') {
    const key = await connection.first<{ name: string }>(
      `SELECT name FROM pragma_table_info(?) WHERE pk = 1 AND type = 'INTEGER' COLLATE NOCASE`,
      [table],
    );
    return key && `the column ${key.name} is an INTEGER PRIMARY KEY, which accepts only integers`;
  }
  // Vector errors have libSQL's texts and general codes, so every release tells them apart only by the text.
  if (error.message.startsWith('vector')) return await vectorColumns(connection, table);
  if (!isForeignKeyViolation(error)) return undefined;
  const before = await violatedForeignKeys(connection, table);
  await connection.execute('PRAGMA defer_foreign_keys = ON');
  await connection.execute(sql);
  const broken = (await violatedForeignKeys(connection, table)).find(
    ({ id, rows }) => rows > (before.find((key) => key.id === id)?.rows ?? 0),
  );
  return broken && describeKey(broken);
}

async function vectorColumns(
  connection: DatabaseConnection,
  table: string,
): Promise<string | undefined> {
  const columns = await connection.query<{ name: string }>(
    "SELECT name FROM pragma_table_xinfo(?) WHERE type LIKE 'F32_BLOB%' OR type LIKE 'FLOAT32%'",
    [table],
  );
  if (columns.length === 0) return undefined;
  const names = columns.map(({ name }) => name).join(', ');
  return `the table has vectors in the ${columns.length === 1 ? 'column' : 'columns'} ${names}`;
}
