import { createRequire } from 'node:module';
import { COMMON_KINDS } from './history.mjs';
import { withPlain } from './plain.mjs';

const require = createRequire(import.meta.url);
const { generateSQLiteDrizzleJson, generateSQLiteMigration } = require('drizzle-kit/api');
const { sql } = require('drizzle-orm');
const { drizzle } = require('drizzle-orm/better-sqlite3');
const { migrate: applyFolder } = require('drizzle-orm/better-sqlite3/migrator');
const { customType, index, integer, sqliteTable, text } = require('drizzle-orm/sqlite-core');

export const kinds = [...COMMON_KINDS, 'change action'];

const caseless = customType({ dataType: () => 'text collate nocase' });

function snapshotOf(model) {
  const tables = {};
  const columnOf = ({ isRequired, parent, onDelete, onUpdate }) => {
    if (parent) return integer().references(() => tables[parent].id, { onDelete, onUpdate });
    return (isRequired ? text().notNull() : text()).default('none');
  };
  for (const { name, columns, isIndexed, hasExpression, hasTextKey } of model) {
    const others = Object.fromEntries(columns.map((each) => [each.name, columnOf(each)]));
    tables[name] = sqliteTable(
      name,
      { id: (hasTextKey ? text() : integer()).primaryKey(), label: caseless(), ...others },
      ({ label }) => [
        ...(isIndexed ? [index(`${name}_label`).on(label)] : []),
        ...(hasExpression ? [index(`${name}_lower`).on(sql`lower(${label})`)] : []),
      ],
    );
  }
  return generateSQLiteDrizzleJson(tables);
}

export async function generate({ before, after }) {
  return generateSQLiteMigration(await snapshotOf(before), await snapshotOf(after));
}

/** Returns the statements with the correction that an error gives; undefined if it gives none. */
export function corrected(generated, { message }) {
  const [, line, head] = /Replace the statement with: ((.*? ON ).*?;)/.exec(message) ?? [];
  return line && generated.map((each) => (each.startsWith(head) ? line : each));
}

/** Nothing cascades in a lenient file with a rebuild, as documented. */
export function isSameIfLenient({ generated, appended }) {
  return appended.length === 0 || !/PRAGMA foreign_keys/.test([...generated, ...appended]);
}

export function filesOf(migrations, headerOf) {
  const entries = migrations.map(({ number }) => ({
    idx: number,
    version: '6',
    when: number + 1,
    tag: `000${number}_step`,
    breakpoints: true,
  }));
  const files = migrations.map((each, i) => {
    const statements = [...each.generated, ...each.appended.map((text) => `${text};`)];
    return [
      `${entries[i].tag}.sql`,
      headerOf(each) + statements.join('--> statement-breakpoint\n'),
    ];
  });
  return [
    ...files,
    ['meta/_journal.json', JSON.stringify({ version: '7', dialect: 'sqlite', entries })],
  ];
}

export function migrate(file, migration, hasKeys, writeFolder) {
  const migrationsFolder = writeFolder([migration]);
  return withPlain(file, hasKeys, (db) => applyFolder(drizzle(db), { migrationsFolder }));
}
