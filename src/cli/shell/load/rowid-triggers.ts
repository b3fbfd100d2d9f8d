import { QuorateError } from '../../../common/base/index.ts';
import { quoteIdentifier, tablesGivenRowids } from '../../../common/sql/index.ts';
import type { Queries } from './row-reader.ts';
import { type KeptRowids, mayBeReordered } from './rowids.ts';

const TRIGGERS = "SELECT name, tbl_name, sql FROM sqlite_schema WHERE type = 'trigger'";

/** A trigger that stores the rowids of its table in a virtual table. */
export interface RowidTrigger {
  readonly name: string;
  readonly table: string;
}

/** Returns the triggers that store rowids which the dump has not kept in the table `virtual`, whose name is folded. */
export async function triggersOnLostRowids(
  connection: Queries,
  virtual: string,
  rowids: KeptRowids,
): Promise<RowidTrigger[]> {
  const found: RowidTrigger[] = [];
  for (const row of await connection.query(TRIGGERS)) {
    const [name, table] = [String(row.name), String(row.tbl_name)];
    if (!tablesGivenRowids(String(row.sql)).includes(virtual)) continue;
    if (!(await rowids.areKept(connection, [table]))) found.push({ name, table });
  }
  return found;
}

/**
 * Throws NOT_SUPPORTED unless the filled table `virtual` shows that the rows of the trigger's table have their old numbers.
 * A dump without rowids numbers the rows from 1, which changes nothing if the virtual table has exactly those numbers.
 */
export async function checkSameRowids(
  connection: Queries,
  virtual: string,
  { name, table }: RowidTrigger,
): Promise<void> {
  const stored = `SELECT rowid FROM ${quoteIdentifier(virtual)}`;
  const loaded = `SELECT _rowid_ FROM ${quoteIdentifier(table)}`;
  const differing = `SELECT 1 WHERE EXISTS (${stored} EXCEPT ${loaded}) OR EXISTS (${loaded} EXCEPT ${stored})`;
  const isDifferent = (await connection.first(differing)) !== undefined;
  if (!isDifferent && !(await mayBeReordered(connection, table))) return;
  throw new QuorateError(
    'NOT_SUPPORTED',
    `the trigger ${name} stores the rowids of ${table} in ${virtual}, but the dump has not kept them, so a join could find other rows than in the source. Dump the source with .dump --preserve-rowids, or load the database file with quorate restore`,
  );
}
