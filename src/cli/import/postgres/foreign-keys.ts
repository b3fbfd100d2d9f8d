import { quoteIdentifier, sameName } from '../../../common/sql/index.ts';
import { ImportRefusal } from './findings.ts';
import type { Target } from './plan.ts';
import { rowidOf, rowText } from './row-writer.ts';

const REFERENCES = `select t.name, k."table" from pragma_table_list as t, pragma_foreign_key_list(t.name) as k
  where t.schema = 'main' and t.type = 'table'`;
const VIOLATIONS = 'select rowid, parent, fkid from pragma_foreign_key_check(?) limit 1';
const KEY_COLUMNS = 'select "from" from pragma_foreign_key_list(?) where id = ? order by seq';
const PRIMARY_KEY = 'select name from pragma_table_info(?) where pk > 0 order by pk';

/** Throws ImportRefusal if a row of an imported table, or of a table that refers to one, has no parent. */
export function checkForeignKeys(target: Target, imported: readonly string[]): void {
  const isImported = (name: string): boolean => imported.some((each) => sameName(each, name));
  const affected = target.texts(REFERENCES).filter((names) => names.some(isImported));
  for (const table of new Set(affected.map(([child]) => child))) {
    const [violation] = target.rows(VIOLATIONS, table);
    if (violation === undefined) continue;
    const [rowid, parent, id] = violation;
    const columns = target.texts(KEY_COLUMNS, table, id).flat();
    const place = [`table ${table}`, `column ${columns.join(' and ')}`];
    const rowidName = rowidOf(target, table);
    if (rowidName !== undefined) {
      const shown = [...new Set([...target.texts(PRIMARY_KEY, table).flat(), ...columns])];
      const sql = `select ${shown.map(quoteIdentifier)} from ${quoteIdentifier(table)} where ${rowidName} = ?`;
      place.push(rowText(shown, target.texts(sql, rowid)[0]));
    }
    throw new ImportRefusal(
      `${place.join(', ')}: a foreign key refers to a row that the table ${parent} lacks`,
    );
  }
}
