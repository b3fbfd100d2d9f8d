import { classify, find, insertValues, wordsOf } from '../../../common/sql/index.ts';

const SYSTEM_TABLE = /^sqlite_s(?:equence|tat\d)$/;
export const COUNTING_TABLE = 'quorate_counting';
/** SQLite creates sqlite_sequence with the first table that uses AUTOINCREMENT. */
const CREATE_SEQUENCE_TABLE = [
  `CREATE TABLE IF NOT EXISTS ${COUNTING_TABLE}(id INTEGER PRIMARY KEY AUTOINCREMENT)`,
  `DROP TABLE ${COUNTING_TABLE}`,
];
const CREATE_STATISTICS_TABLE = ['ANALYZE sqlite_schema'];

/**
 * Returns replacements for a statement that writes one of SQLite's internal tables; undefined = run it unchanged. Dumps
 * create and fill these tables as if the database were empty. The replacements preserve the AUTOINCREMENT counters and
 * statistics of existing tables.
 */
export function systemStatements(sql: string, isDump: boolean): readonly string[] | undefined {
  const { kind, target } = classify(sql);
  if (target?.type !== 'table' || !SYSTEM_TABLE.test(target.name)) return undefined;
  const table = target.name;
  if (kind === 'create')
    return table === 'sqlite_sequence' ? CREATE_SEQUENCE_TABLE : CREATE_STATISTICS_TABLE;
  const isEmptied = kind === 'delete' && find(wordsOf(sql), ['where']) < 0;
  if (isDump && isEmptied && table === 'sqlite_sequence') return CREATE_SEQUENCE_TABLE;
  const insert = insertValues(sql);
  if (insert === undefined) return undefined;
  // Drop the rowids that `.dump --preserve-rowids` writes: the target's internal table assigns its own.
  const isNumbered = /^\(\s*["'`[]?(?:_?rowid_?|oid)\b/i.test(insert.columns);
  const columns = isNumbered ? '' : insert.columns;
  const rows = isNumbered ? insert.rows.map((row) => row.replace(/^\([^,]*,/, '(')) : insert.rows;
  const stored = `INSERT INTO ${table}${columns} VALUES${rows.join(',')}`;
  if (table === 'sqlite_sequence') {
    // Inserting the dump's rows has already created AUTOINCREMENT counters. Replace those with the dumped counters.
    const names = `SELECT column1 FROM (VALUES${rows.join(',')})`;
    const made = `DELETE FROM sqlite_sequence WHERE name IN (${names})`;
    return isDump ? [made, stored] : [stored];
  }
  // Skip sqlite_stat2 to sqlite_stat4. They hold samples, which only some builds of SQLite collect.
  return table === 'sqlite_stat1' ? [...CREATE_STATISTICS_TABLE, stored] : [];
}
