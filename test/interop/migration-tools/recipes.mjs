/*
 * node recipes.mjs DOCS
 *
 * Has TypeORM and drizzle-kit rebuild each table that the manual recommends for keys, searches and vectors, with and without
 * `lenientUntil` for the earlier migrations. The table must keep its indexes and triggers, if need be by the remedy of a refusal.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import { migrationsFromFolder, searchQuery, startNode } from 'quorate';
import { corrected } from './drizzle.mjs';

const require = createRequire(import.meta.url);
const { generateSQLiteDrizzleJson, generateSQLiteMigration } = require('drizzle-kit/api');
const { sql } = require('drizzle-orm');
const { customType, index, sqliteTable, uniqueIndex } = require('drizzle-orm/sqlite-core');

const root = join(import.meta.dirname, 'recipes');
let count = 0;

function folderOf(files) {
  const folder = join(root, `${count++}`);
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  return folder;
}

function blocksOf(page, language) {
  const text = readFileSync(join(process.argv[2], page), 'utf8');
  const blocks = text.matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\``, 'gms'));
  return Array.from(blocks, ([, code]) => code);
}

/** Runs an ORM's sample, whose query must seek its index. Returns SQL that creates what the sample has created. */
async function schemaOfSample(code, statement) {
  const ending = `export const plan = ${statement}; export { node };`;
  const folder = folderOf({ 'sample.mts': code.replace('await node.close();', ending) });
  const { node, plan } = await import(join(folder, 'sample.mts'));
  const db = node.database('app', { rows: 'plain' });
  const steps = await db.query(`explain query plan ${plan[0]}`, plan[1]);
  assert.match(
    steps.map(({ detail }) => detail).join(),
    /^SEARCH user USING INDEX user_name [^,]*$/,
  );
  const objects = await db.query(
    "select name, sql from sqlite_schema where name not like 'sqlite%' and name not like '%quorate%'",
  );
  const statements = objects.map((each) => each.sql);
  if (objects.some(({ name }) => name === 'typeorm_metadata')) {
    const rows =
      await db.query(`select format('insert into typeorm_metadata (type, "table", name, value) values (%Q, %Q, %Q, %Q)',
      type, "table", name, value) as statement from typeorm_metadata`);
    statements.push(...rows.map((each) => each.statement));
  }
  await node.close();
  return statements.join(';');
}

const NAMES = 'build/names-and-search.md';
const [keys, shops, triggers] = blocksOf(NAMES, 'sql');
const [drizzleSample, typeormSample, kyselySample] = blocksOf(NAMES, 'ts');
const withoutQueries = (text) => text.replaceAll(/^(?:SELECT|INSERT).*?;$/gms, '');
await schemaOfSample(kyselySample, '[query.compile().sql, query.compile().parameters]');

const RECIPES = [
  { table: 'user', schema: withoutQueries(keys), needsRemedy: true },
  {
    table: 'doc',
    schema: withoutQueries(blocksOf('build/vectors.md', 'sql')[0]),
    needsRemedy: true,
  },
  { table: 'shop', schema: shops, repeatable: { 'place.repeatable.sql': triggers } },
  {
    table: 'user',
    schema: await schemaOfSample(drizzleSample, 'Object.values(query.toSQL()).slice(0, 2)'),
  },
  // drizzle-kit cannot rebuild any table with a generated column, so the manual has this for TypeORM only.
  {
    table: 'user',
    schema: await schemaOfSample(typeormSample, 'query.getQueryAndParameters()'),
    only: 'typeorm',
  },
];

const classOf = (number, body) => `import { TableColumn } from 'typeorm';
  export class Step170000000000${number} { async up(runner) { ${body} } }`;
const queriesOf = (statements) =>
  statements.map((each) => `await runner.query(${JSON.stringify(each)});`).join('');

/** `first` returns the file that creates a schema. `rebuild` returns the next file, and a function that follows a remedy. */
const TOOLS = {
  typeorm: {
    first: (schema) => ({
      '1.mjs': classOf(1, queriesOf(schema.split(';').filter((each) => each.trim()))),
    }),
    rebuild(table, { indexes }) {
      const add = `await runner.addColumn('${table}', new TableColumn({ name: 'more', type: 'text', isNullable: true }));`;
      const drops = queriesOf(indexes.map(({ name }) => `DROP INDEX ${name}`));
      const around = drops + add + queriesOf(indexes.map((each) => each.sql));
      return {
        file: { '2.mjs': classOf(2, add) },
        remedied: ({ message }) =>
          message.includes('drop the index first') && { '2.mjs': classOf(2, around) },
      };
    },
  },
  drizzle: {
    first: (schema) => ({ '1.sql': schema }),
    async rebuild(table, { columns, indexes }) {
      const snapshotOf = (isChanged) => {
        const fields = columns.map(({ name, type, pk }, i) => {
          const column = customType({ dataType: () => type })();
          if (pk) return [name, column.primaryKey()];
          return [name, isChanged && i === columns.length - 1 ? column.default(sql`NULL`) : column];
        });
        const declared = (own) =>
          indexes.map(({ name, sql: definition }) => {
            const key = /\((.*)\)/.exec(definition)[1];
            return (definition.includes('UNIQUE') ? uniqueIndex : index)(name).on(
              own[key] ?? sql.raw(key),
            );
          });
        return generateSQLiteDrizzleJson({
          table: sqliteTable(table, Object.fromEntries(fields), declared),
        });
      };
      let statements = await generateSQLiteMigration(
        await snapshotOf(false),
        await snapshotOf(true),
      );
      assert.match(statements.join(), /DROP TABLE/);
      return {
        file: { '2.sql': statements.join('\n') },
        remedied(error) {
          statements = corrected(statements, error);
          return statements && { '2.sql': statements.join('\n') };
        },
      };
    },
  },
};

const node = await startNode({ temporary: true, log: () => undefined });

/** Returns the error, if any. */
async function deploy(name, files, lenientUntil) {
  const migrations = await migrationsFromFolder(folderOf(files), { lenientUntil });
  await using db = node.database(name, { schema: { migrations } });
  return await db.schema.ready().then(
    () => undefined,
    (error) => error,
  );
}

async function check(tool, { table, schema, repeatable, needsRemedy = false }, isLenient) {
  const name = `recipe-${count++}`;
  const db = node.database(name, { rows: 'plain' });
  const objects = (type) =>
    db.query(
      'select name, sql from sqlite_schema where tbl_name = ? and type = ? and sql is not null order by name',
      [table, type],
    );
  const definitions = async () =>
    [...(await objects('index')), ...(await objects('trigger'))].map((each) =>
      each.sql.replaceAll(/["`\s]/g, ''),
    );
  const first = { ...tool.first(schema), ...repeatable };
  assert.ifError(await deploy(name, first, isLenient ? '1' : undefined));
  if (repeatable) await db.execute("insert into shop (id, name) values (5, 'Łódź')");
  const before = await definitions();
  const columns = await db.query('select name, type, pk from pragma_table_info(?)', [table]);
  const { file, remedied } = await tool.rebuild(table, {
    columns,
    indexes: await objects('index'),
  });
  // A lenient migration is one that was applied elsewhere, so it has had any correction already.
  const lenientUntil = isLenient ? (needsRemedy ? '1' : '2') : undefined;
  let error = await deploy(name, { ...first, ...file }, lenientUntil);
  assert.equal(error !== undefined, needsRemedy, error?.message ?? `${schema} was not refused`);
  while (error !== undefined) {
    const next = remedied(error);
    assert.ok(next, error.message);
    error = await deploy(name, { ...first, ...next }, isLenient ? '2' : undefined);
  }
  assert.deepEqual(await definitions(), before);
  if (!repeatable) return;
  await db.execute("insert into shop (id, name) values (7, 'Lodz')");
  assert.deepEqual(await db.query('select rowid from place(?)', [searchQuery('lodz')]), [
    { rowid: 5 },
    { rowid: 7 },
  ]);
}

for (const [toolName, tool] of Object.entries(TOOLS)) {
  for (const recipe of RECIPES.filter(({ only = toolName }) => only === toolName))
    for (const isLenient of [false, true]) await check(tool, recipe, isLenient);
}
await node.close();
console.log('all are rebuilt');
