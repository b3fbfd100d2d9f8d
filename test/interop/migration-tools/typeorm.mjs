import { DataSource, EntitySchema } from 'typeorm';
import { COMMON_KINDS } from './history.mjs';

export const kinds = [...COMMON_KINDS, 'change action'];
/** Its migrator turns foreign keys off for the whole migration. */
export const turnsKeysOff = true;

function entityOf({ name, columns, isIndexed, hasTextKey }) {
  const entity = {
    name,
    columns: {
      id: hasTextKey
        ? { type: 'text', primary: true }
        : { type: 'integer', primary: true, generated: name !== 't0' },
      label: { type: 'text', collation: 'NOCASE' },
    },
    relations: {},
    indices: isIndexed ? [{ columns: ['label'] }] : [],
  };
  for (const { name, isRequired, parent, onDelete, onUpdate } of columns) {
    if (parent === undefined)
      entity.columns[name] = { type: 'text', nullable: !isRequired, default: 'none' };
    else {
      const actions = { onDelete: onDelete.toUpperCase(), onUpdate: onUpdate.toUpperCase() };
      entity.relations[name] = {
        type: 'many-to-one',
        target: parent,
        joinColumn: { name },
        ...actions,
      };
    }
  }
  return new EntitySchema(entity);
}

async function withSource(database, options, use) {
  const prepareDatabase = (db) => db.pragma('synchronous = off');
  const source = await new DataSource({
    type: 'better-sqlite3',
    database,
    prepareDatabase,
    logger: 'debug',
    ...options,
  }).initialize();
  try {
    return await use(source);
  } finally {
    await source.destroy();
  }
}

/** Does what `typeorm migration:generate` does. */
export function generate({ after }, file) {
  return withSource(file, { entities: after.map(entityOf) }, async ({ driver }) => {
    const { upQueries } = await driver.createSchemaBuilder().log();
    return upQueries.map(({ query }) => query);
  });
}

export async function up(queryRunner, generated, appended) {
  for (const sql of [...generated, ...appended]) await queryRunner.query(sql);
}

export function migrate(file, { number, generated, appended }) {
  class Migration {
    name = `Step${1_700_000_000_000 + number}`;
    up = (queryRunner) => up(queryRunner, generated, appended);
  }
  return withSource(file, { migrations: [Migration] }, (source) => source.runMigrations());
}

export const handle = (tx) => ({ query: async (sql, args) => (await tx.execute(sql, args)).rows });
