import { databaseHandleOf, type Transactional } from '../../../client/index.ts';
import { BoundedCache, isDate, QuorateError, quorateErrorOf } from '../../../common/base/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';

/*
 * Serves stored data: databases that 0.1.0 build 6 has written to first. It bound every whole number as an integer, so
 * its TEXT columns have '2147483648' where the package has '2147483648.0'. Its databases keep that rule, and so would
 * miss the keys of a file that was imported from the package.
 */

/** Other columns would need a scan for each statement. Only TEXT affinity turns a number into a string. */
const INDEXED_TEXT_COLUMNS = `SELECT DISTINCT t.name AS "table", c.name AS "column"
  FROM sqlite_schema t, pragma_index_list(t.name) i, pragma_index_info(i.name) k, pragma_table_info(t.name) c
  WHERE t.type = 'table' AND t.rootpage > 0 AND k.seqno = 0 AND c.name = k.name
  AND (c.type LIKE '%CHAR%' OR c.type LIKE '%CLOB%' OR c.type LIKE '%TEXT%')`;

interface Key {
  readonly table: string;
  readonly column: string;
}

const FOUND_MAX = 1024;
/** The quoted keys that have such floats, by database. Sequelize opens a connection for each transaction. */
const found = new BoundedCache<string, readonly Key[]>(FOUND_MAX);

/** Throws NOT_SUPPORTED if a parameter would miss a key that the package has stored for it. */
export async function refuseFloatKeys(
  database: Transactional,
  values: readonly unknown[],
): Promise<void> {
  const floats = values.filter(isFloatInPackage).map((value) => `${Number(value)}.0`);
  if (floats.length === 0) return;
  for (const key of await floatKeysOf(database)) {
    const { table, column } = key;
    if (!(await has(database, key, 'IN (SELECT value FROM json_each(?))', JSON.stringify(floats))))
      continue;
    throw new QuorateError(
      'NOT_SUPPORTED',
      `a parameter would not find its row in ${table}: the package sqlite3 has stored it in ${column} with '.0' at the end, but an earlier release of Quorate has made this database use integers. ` +
        `Convert each such column once: UPDATE ${table} SET ${column} = CAST(${column} AS INTEGER) WHERE ${column} = CAST(${column} AS INTEGER) || '.0'`,
      { outcome: 'rolled-back' },
    );
  }
}

function isFloatInPackage(value: unknown): boolean {
  return isDate(value) || (Number.isSafeInteger(value) && (Number(value) | 0) !== value);
}

async function floatKeysOf(database: Transactional): Promise<readonly Key[]> {
  const { name } = databaseHandleOf(database);
  const known = found.get(name);
  if (known !== undefined) return known;
  const keys: Key[] = [];
  for (const { table, column } of await database.query<Key>(INDEXED_TEXT_COLUMNS)) {
    const key = { table: quoteIdentifier(table), column: quoteIdentifier(column) };
    if (await has(database, key, `= CAST(${key.column} AS INTEGER) || ?`, '.0')) keys.push(key);
  }
  found.set(name, keys);
  return keys;
}

async function has(
  database: Transactional,
  { table, column }: Key,
  condition: string,
  value: string,
): Promise<boolean> {
  try {
    const query = `SELECT 1 FROM ${table} WHERE ${column} ${condition} LIMIT 1`;
    return (await database.first(query, [value])) !== undefined;
  } catch (error) {
    // The column has been dropped since.
    if (quorateErrorOf(error)?.code === 'SQLITE_ERROR') return false;
    throw error;
  }
}
