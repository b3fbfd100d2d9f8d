const COPY = /^INSERT INTO (["`])(.+?)\1.* FROM (["`])([^"`]+)\3;?$/s;
const DROP = /^DROP TABLE (["`])([^"`]+)\1;?$/;
/** Names that Knex and TypeORM give to the new table, and TypeORM to the old one when it reverts a change. */
const TEMPORARY = /^(?:_knex_temp_alter\d+|temporary_.+)$/;

/**
 * Returns the source table if the statement copies rows for a table rebuild by Knex, TypeORM or Sequelize; otherwise
 * undefined. The tool drops that table next. With foreign keys on, SQLite would then delete the rows that refer to it.
 * The keys are on for Knex in a transaction, for TypeORM outside of its migrations, and always for Sequelize.
 */
export function copiedTable(sql: string): string | undefined {
  const [, , to = '', , from = ''] = COPY.exec(sql) ?? [];
  const isTemporary = TEMPORARY.test(to) || TEMPORARY.test(from);
  // Sequelize copies the rows to `<table>_backup`, and then back.
  return isTemporary || to === `${from}_backup` || from === `${to}_backup` ? from : undefined;
}

export function droppedTable(sql: string): string | undefined {
  return DROP.exec(sql)?.[2];
}
