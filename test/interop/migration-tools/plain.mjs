import Database from 'better-sqlite3';

/** Calls `use` with a connection to a file of plain SQLite. */
export async function withPlain(file, hasKeys, use) {
  const db = new Database(file);
  try {
    db.exec(`pragma synchronous = off; pragma foreign_keys = ${hasKeys}`);
    return await use(db);
  } finally {
    db.close();
  }
}

/** Returns the definitions and rows of a database as lines, without the history of any migrator. */
export async function contentsOf(query) {
  const objects = await query(`select type, name, sql from sqlite_schema
    where sql is not null and tbl_name not like '%migration%' and name not like '%quorate%'
      and name not glob 'sqlite_*' and name not glob 'search_*' order by name`);
  // Quorate's dialect for Kysely quotes names with backquotes.
  const lines = objects.map(({ sql }) => sql.trim().replaceAll('`', '"'));
  for (const { type, name } of objects) {
    if (type !== 'table') continue;
    const rows = await query(`select * from "${name}" order by 1`);
    lines.push(...rows.map((row) => `${name}: ${JSON.stringify(row)}`));
  }
  return lines;
}
