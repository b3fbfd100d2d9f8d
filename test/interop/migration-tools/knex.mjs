import createKnex from 'knex';
import { quorateClient } from 'quorate/knex';
import { COMMON_KINDS } from './history.mjs';

export const kinds = [...COMMON_KINDS, 'change action', 'rename table'];

function refer(builder, { parent, onDelete, onUpdate }) {
  return builder.references('id').inTable(parent).onDelete(onDelete).onUpdate(onUpdate);
}

function define(builder, column) {
  if (column.parent) return refer(builder.integer(column.name), column);
  const text = builder.text(column.name).defaultTo('none');
  return column.isRequired ? text.notNullable() : text.nullable();
}

async function apply(knex, { kind, table, column, from }) {
  const alter = (change) => knex.schema.alterTable(table.name, change);
  switch (kind) {
    case 'create table':
      return knex.schema.createTable(table.name, (builder) => {
        if (table.hasTextKey) builder.text('id').primary();
        else builder.increments();
        builder.specificType('label', 'text collate nocase');
        for (const each of table.columns) define(builder, each);
      });
    case 'add column':
      return alter((builder) => define(builder, column));
    case 'drop column':
      return alter((builder) => builder.dropColumn(column.name));
    case 'change column':
      return alter((builder) => define(builder, column).alter());
    case 'change action':
      await alter((builder) => builder.dropForeign(column.name));
      return alter((builder) => refer(builder.foreign(column.name), column));
    case 'add index':
      return alter((builder) => builder.index('label'));
    case 'rename table':
      return knex.schema.renameTable(from, table.name);
  }
}

export async function up(knex, changes, appended) {
  for (const change of changes) await apply(knex, change);
  for (const sql of appended) await knex.raw(sql);
}

export async function migrate(filename, { number, generated, appended }, hasKeys) {
  const log = { warn: () => undefined, error: () => undefined };
  const knex = createKnex({
    client: 'better-sqlite3',
    connection: { filename },
    useNullAsDefault: true,
    log,
  });
  const migrationSource = {
    getMigrations: async () => [`${number}`],
    getMigrationName: (name) => name,
    getMigration: async () => ({ up: (db) => up(db, generated, appended), down: () => undefined }),
  };
  try {
    await knex.raw('pragma synchronous = off');
    await knex.raw(`pragma foreign_keys = ${hasKeys}`);
    await knex.migrate.latest({ migrationSource, disableMigrationsListValidation: true });
  } finally {
    await knex.destroy();
  }
}

export const handle = (tx) => createKnex({ client: quorateClient({ database: tx }) });
