import { PrismaBetterSqlite3 } from '@prisma/adapter-better-sqlite3';
import { bindMigrationAwareSqlAdapterFactory } from '@prisma/driver-adapter-utils';
import { SchemaEngine } from '@prisma/schema-engine-wasm';
import { COMMON_KINDS } from './history.mjs';
import { withPlain } from './plain.mjs';

export const kinds = [...COMMON_KINDS, 'change action'];

function engineOn(url) {
  const adapter = bindMigrationAwareSqlAdapterFactory(new PrismaBetterSqlite3({ url }));
  return SchemaEngine.new({}, () => undefined, adapter);
}

const inMemory = await engineOn(':memory:');
const ACTIONS = {
  cascade: 'Cascade',
  'set null': 'SetNull',
  'set default': 'SetDefault',
  restrict: 'Restrict',
  'no action': 'NoAction',
};

function fieldsOf({ name, isRequired, parent, onDelete, onUpdate }) {
  if (!parent) return `${name} String${isRequired ? '' : '?'} @default("none")`;
  const actions = `onDelete: ${ACTIONS[onDelete]}, onUpdate: ${ACTIONS[onUpdate]}`;
  return `${name} Int?\nto_${name} ${parent}? @relation("${name}", fields: [${name}], references: [id], ${actions})`;
}

function schemaOf(model) {
  const models = model.map(({ name, columns, isIndexed, hasTextKey }) => {
    const lists = model.flatMap((child) =>
      child.columns
        .filter(({ parent }) => parent === name)
        .map((each) => `from_${each.name} ${child.name}[] @relation("${each.name}")`),
    );
    const fields = [
      `id ${hasTextKey ? 'String' : 'Int'} @id`,
      'label String?',
      ...columns.map(fieldsOf),
      ...lists,
    ];
    return [`model ${name} {`, ...fields, isIndexed ? '@@index([label])' : '', '}'].join('\n');
  });
  return datamodelOf(models);
}

export function datamodelOf(models) {
  const content = ['datasource db {\nprovider = "sqlite"\n}', ...models].join('\n');
  return { tag: 'schemaDatamodel', files: [{ path: 'schema.prisma', content }] };
}

/** Does what `prisma migrate diff --script` does. */
export async function diff(from, to, engine = inMemory) {
  const filters = { externalTables: [], externalEnums: [] };
  const { stdout } = await engine.diff({ from, to, script: true, exitCode: null, filters });
  return stdout;
}

/** Returns the migration that Prisma would write for the database in a file. */
export async function diffFromFile(file, to) {
  const from = { ...to, tag: 'schemaDatasource', configDir: '.' };
  return diff(from, to, await engineOn(`file:${file}`));
}

export function generate({ before, after }) {
  return diff(schemaOf(before), schemaOf(after));
}

const scriptOf = ({ generated, appended }) =>
  generated + appended.map((sql) => `\n${sql};`).join('');

export function filesOf(migrations, headerOf) {
  const files = migrations.map((each) => [
    `2027010100000${each.number}_step/migration.sql`,
    headerOf(each) + scriptOf(each),
  ]);
  return [...files, ['migration_lock.toml', 'provider = "sqlite"\n']];
}

/** `prisma migrate deploy` needs a native engine that npm does not have. It sends the file as one script, without a transaction. */
export function migrate(file, migration, hasKeys) {
  return withPlain(file, hasKeys, (db) => db.exec(scriptOf(migration)));
}
