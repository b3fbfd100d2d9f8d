import { isInternalName } from '../../../../common/migration-rules/index.ts';
import { type Connection, executeUnchecked, orSqlError } from '../../../engine/index.ts';
import { objectOf, type SchemaObject } from '../catalog.ts';

const QUERY =
  'select type, name, tbl_name, sql, rowid from temp.sqlite_schema where sql is not null order by rowid';
const COLUMNS = [0, 1, 2, 3, 4];
const VIRTUAL = 'CREATE VIRTUAL TABLE ';

/** Returns the temporary tables, views, indexes and triggers that the application has created on a connection. */
export function temporaryObjects(connection: Connection): SchemaObject[] {
  const objects: SchemaObject[] = [];
  const query = connection.prepareAsIs(QUERY, 'names');
  try {
    while (query?.step()) {
      const row = COLUMNS.map((column) => query.text(column));
      objects.push(objectOf(row, undefined));
    }
  } finally {
    query?.release();
  }
  return objects.filter(({ written }) => !isInternalName(written));
}

/** Creates the temporary objects of another connection, without rows. */
export function createTemporary(connection: Connection, objects: readonly SchemaObject[]): void {
  // SQLite refuses shadow tables, which their virtual table has created already.
  for (const object of objects) orSqlError(() => executeUnchecked(connection, creationOf(object)));
}

/** SQLite stores a definition without TEMP and without a schema. An index goes where its table is. */
function creationOf({ type, definition }: SchemaObject): string {
  if (type === 'index') return definition;
  return definition.startsWith(VIRTUAL)
    ? definition.replace(VIRTUAL, `${VIRTUAL}temp.`)
    : definition.replace('CREATE ', 'CREATE TEMP ');
}
