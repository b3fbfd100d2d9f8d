/* --on-conflict, which is SQLite's upsert: https://www.sqlite.org/lang_upsert.html */
import type { DatabaseConnection } from '../../../client/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import { UsageError } from '../../../settings/index.ts';
import type { TableColumn } from './columns.ts';
import type { ConflictAction } from './options.ts';

/** The columns of all primary and unique keys. A name of NULL stands for an expression or a generated column. */
const KEY_PARTS = `SELECT '' AS key, name, dflt_value NOTNULL AS hasDefault FROM pragma_table_info(?1) WHERE pk
  UNION ALL SELECT list.name, info.name, info.dflt_value NOTNULL
  FROM pragma_index_list(?1) AS list, pragma_index_info(list.name) AS part
  LEFT JOIN pragma_table_info(?1) AS info ON info.name = part.name WHERE list."unique"`;

interface KeyPart {
  readonly key: string;
  readonly name: string | null;
  readonly hasDefault: number;
}

/**
 * Returns the end of an INSERT of these columns. Unlike OR IGNORE and OR REPLACE, it still refuses a row that violates
 * NOT NULL or CHECK, and deletes nothing. A row that is found by another key keeps its primary key, to which others may refer.
 */
export function upsertClause(
  action: ConflictAction | undefined,
  columns: readonly Pick<TableColumn, 'name' | 'isPrimaryKey'>[],
): string {
  if (action === undefined) return '';
  const changes = columns
    .filter(({ isPrimaryKey }) => !isPrimaryKey)
    .map(({ name }) => `${quoteIdentifier(name)} = excluded.${quoteIdentifier(name)}`);
  const isUpdate = action === 'update' && changes.length > 0;
  return ` ON CONFLICT DO ${isUpdate ? `UPDATE SET ${changes}` : 'NOTHING'}`;
}

/** Throws UsageError if no key can tell which rows of the file exist, since they would all be added again. */
export async function requireKey(
  connection: DatabaseConnection,
  table: string,
  columns: readonly TableColumn[],
): Promise<void> {
  const parts = await connection.query<KeyPart>(KEY_PARTS, [table]);
  const isGiven = ({ name }: KeyPart): boolean =>
    name === null || columns.some((column) => column.name === name && !column.isIgnored);
  // A key with a NULL in it conflicts with no other.
  const isUsable = (key: readonly KeyPart[]): boolean =>
    key.some(isGiven) && key.every((part) => isGiven(part) || part.hasDefault);
  if (
    Map.groupBy(parts, ({ key }) => key)
      .values()
      .some(isUsable)
  )
    return;
  throw new UsageError(
    `--on-conflict finds existing rows by a primary key or a unique index, but ${table} has none on the columns of the file alone. Create one first, or add the rest of a key to the file`,
  );
}
