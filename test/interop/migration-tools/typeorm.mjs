import { DataSource, EntitySchema } from 'typeorm';
import { COMMON_KINDS } from './history.mjs';

export const kinds = [...COMMON_KINDS, 'change action'];
/** Its migrator turns foreign keys off for the whole migration. */
export const turnsKeysOff = true;

const EXPRESSION = 'lower("label")';

function entityOf({ name, columns, isIndexed, hasExpression, hasTextKey }) {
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
  if (hasExpression) entity.indices.push({ name: `${name}_lower`, synchronize: false });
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

/** Does what `typeorm migration:generate` does, and adds the indexes that an entity cannot declare. */
export function generate({ before, after }, file) {
  const added = after.slice(before.length).filter(({ hasExpression }) => hasExpression);
  const indexes = added.map(
    ({ name }) => `CREATE INDEX "${name}_lower" ON "${name}" (${EXPRESSION})`,
  );
  return withSource(file, { entities: after.map(entityOf) }, async ({ driver }) => {
    const { upQueries } = await driver.createSchemaBuilder().log();
    return [...upQueries.map(({ query }) => query), ...indexes];
  });
}

/** Writes the expression again, if an error asks for that. */
export function corrected(generated, { message }) {
  if (!message.includes('no such column: "null"')) return undefined;
  return generated.map((each) => each.replace('"null"', EXPRESSION));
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
