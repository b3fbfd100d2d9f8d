import { sameName } from '../../../common/sql/index.ts';
import { ImportRefusal } from './findings.ts';
import type { Target } from './plan.ts';
import { describeRow, rowidOf } from './row-names.ts';

const REFERENCES = `select t.name, k."table" from pragma_table_list as t, pragma_foreign_key_list(t.name) as k
  where t.schema = 'main' and t.type = 'table'`;
const VIOLATIONS = 'select rowid, parent, fkid from pragma_foreign_key_check(?) limit 1';
const KEY_COLUMNS = 'select "from" from pragma_foreign_key_list(?) where id = ? order by seq';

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
    if (rowidName !== undefined)
      place.push(describeRow(target, table, columns, `${rowidName} = ${rowid}`));
    throw new ImportRefusal(
      `${place.join(', ')}: a foreign key refers to a row that the table ${parent} lacks`,
    );
  }
}
