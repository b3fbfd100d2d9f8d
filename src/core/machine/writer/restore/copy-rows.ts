import { COLUMN_TYPE, must } from '../../../../common/base/index.ts';
import { quoteIdentifier, ROWID_NAMES, sameName } from '../../../../common/sql/index.ts';
import type { InternalSql, Statement } from '../../../engine/index.ts';

/** Copies all rows of a table, with their rowids, into an empty table of the same definition. Returns their number. */
export function copyRows(source: InternalSql, target: InternalSql, table: string): number {
  const columns = storedColumns(source, table).map(quoteIdentifier);
  const name = quoteIdentifier(table);
  // Each value has two parameters. Text goes through the first as bytes, since a string would lose invalid UTF-8.
  const values = columns.map(() => 'coalesce(cast(? as text), ?)');
  const select = `select ${columns.join(', ')} from ${name} not indexed`;
  const insert = `insert or abort into ${name} (${columns.join(', ')}) values (${values.join(', ')})`;
  const reading = must(source.connection.prepareAsIs(select));
  let writing: Statement | undefined;
  try {
    writing = must(target.connection.prepareAsIs(insert));
    let rows = 0;
    for (; reading.step(); rows++) {
      writing.clearBindings();
      for (let column = 0; column < columns.length; column++) bindColumn(writing, reading, column);
      writing.step();
    }
    return rows;
  } finally {
    reading.release();
    writing?.release();
  }
}

/** Returns the columns that are not generated, after a name for the rowid if the table has one. */
function storedColumns(database: InternalSql, table: string): string[] {
  const all = database.texts`select name, cast(hidden as text) from pragma_table_xinfo(${table})`;
  const stored = all.filter(([, hidden]) => hidden === '0').map(([name]) => name);
  if (database.has`select 1 from pragma_table_list(${table}) where wr`) return stored;
  const rowid = ROWID_NAMES.find((alias) => !all.some(([name]) => sameName(name, alias)));
  return rowid === undefined ? stored : [rowid, ...stored];
}

function bindColumn(writing: Statement, reading: Statement, column: number): void {
  const asText = 2 * column + 1;
  const type = reading.type(column);
  if (type === COLUMN_TYPE.text) writing.bind(asText, reading.textBytes(column).slice());
  else if (type === COLUMN_TYPE.float) writing.bindStoredDouble(asText + 1, reading.double(column));
  else writing.bind(asText + 1, reading.value(column));
}
