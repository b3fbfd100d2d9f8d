import {
  findOutside,
  HIDES_ROWID,
  insertTarget,
  isAt,
  partsOf,
  wordsOf,
} from '../../common/sql/index.ts';
import type { AdapterConnection, AdapterResult } from '../connection/index.ts';
import { withStoredIds } from '../connection/stored-ids.ts';

const IDS = 'RETURNING rowid AS "id"';

/**
 * The "last insert id" reported to TypeORM, which counts back from it to get the id of each inserted entity. If the ids
 * are not consecutive, this is an array with a number for each entity, chosen so that TypeORM gets the right id.
 */
type LastIds = number | number[] | undefined;

interface ResultWithIds extends Pick<AdapterResult<unknown>, 'rows' | 'rowsAffected'> {
  /** What TypeORM returns for an INSERT, in place of its rows. */
  readonly raw: LastIds | unknown[];
}

/** `connection` is called for each statement that this takes, and throws if the transaction has failed meanwhile. */
export async function executeWithIds(
  connection: () => AdapterConnection,
  sql: string,
  values: readonly unknown[],
): Promise<ResultWithIds> {
  const found = await upserted(connection, sql, values);
  if (found !== undefined) return found;
  const result = await connection().execute(sql, values);
  const { columns, rows, rowsAffected, lastInsertRowid: id } = result;
  if (columns.length > 0) return { rows, rowsAffected, raw: rows };
  return { rows, rowsAffected, raw: id === undefined ? undefined : Number(id) };
}

/**
 * Runs an INSERT with ON CONFLICT, and finds the ids of all its rows, new or existing. SQLite reports only the ids of
 * inserted rows, and TypeORM treats an entity without an id as a failure. Returns undefined for other statements.
 */
async function upserted(
  connection: () => AdapterConnection,
  sql: string,
  values: readonly unknown[],
): Promise<ResultWithIds | undefined> {
  const found = upsertOf(sql);
  if (found === undefined || (await wouldShowHiddenRowids(connection(), sql))) return undefined;
  let result: AdapterResult<{ readonly id: number }>;
  try {
    result = await connection().execute<{ readonly id: number }>(`${sql} ${IDS}`, values);
  } catch (error) {
    // The table has no rowid, or the INSERT does not end where a clause can be added. The caller then runs the INSERT unchanged.
    if (/no such column: rowid|syntax error/.test(String(error))) return undefined;
    throw error;
  }
  let { rows } = result;
  if (rows.length < found.rows) {
    // RETURNING omits rows that ON CONFLICT skipped. To get their ids, run an upsert that skips none and roll it back.
    const finding = `${found.insert} ON CONFLICT DO UPDATE SET rowid = rowid ${IDS}`;
    const existing = await connection()
      .runAndRollBack<{ readonly id: number }>(finding, values)
      .catch(() => []);
    rows = withStoredIds(existing, rows, 'id');
  }
  const ids = rows.length === found.rows ? lastIds(rows.map(({ id }) => id)) : undefined;
  return { rows: [], rowsAffected: result.rowsAffected, raw: ids };
}

/** TypeORM has no use for hidden row ids, and reading them would make all concurrent inserts into their table conflict. */
async function wouldShowHiddenRowids(connection: AdapterConnection, sql: string): Promise<boolean> {
  if (!connection.isConcurrent) return false;
  const { rows } = await connection.execute(HIDES_ROWID, [insertTarget(sql)?.table]);
  return rows.length > 0;
}

/** Returns an upsert's SQL before ON CONFLICT, and its number of VALUES rows; undefined if it lacks either, or returns rows. */
function upsertOf(sql: string): { readonly insert: string; readonly rows: number } | undefined {
  if (!sql.startsWith('INSERT INTO') || !/conflict/i.test(sql)) return undefined;
  const words = wordsOf(sql);
  const values = findOutside(words, ['values']);
  const on = findOutside(words, ['on'], values + 1);
  if (values < 0 || !isAt(words, on, 'on', 'conflict')) return undefined;
  if (findOutside(words, ['returning'], on) >= 0) return undefined;
  const rows = partsOf(words.slice(values + 1, on)).length;
  return rows === 0 ? undefined : { insert: sql.slice(0, words[on].start), rows };
}

/** Computes the "last insert id" for TypeORM, which gives inserted entity i of n the id `last - n + i + 1`. */
function lastIds(ids: readonly number[]): LastIds {
  const last = ids.at(-1);
  const inRow = ids.every((id, i) => id === ids[0] + i);
  return inRow ? last : ids.map((id, i) => id + ids.length - i - 1);
}
