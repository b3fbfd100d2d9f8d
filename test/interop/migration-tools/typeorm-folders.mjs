/*
 * node typeorm-folders.mjs ADDRESS QUORATE_COMMAND
 *
 * Writes a history with TypeORM's generator in each of its forms, and adds migrations that use the `QueryRunner`.
 * `openDatabase` must make of each folder what TypeORM's migrator makes of it on plain SQLite. Then follows the advice for a
 * migration that imports an entity.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { globSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { migrationsFromFolder, openDatabase, startNode } from 'quorate';
import { DataSource, EntitySchema } from 'typeorm';
import { MigrationGenerateCommand } from 'typeorm/commands/MigrationGenerateCommand.js';
import { contentsOf } from './plain.mjs';

const [address, command] = process.argv.slice(2);
const root = join(import.meta.dirname, 'typeorm-folders');
const plain = { type: 'better-sqlite3', database: join(root, 'plain.db') };
const id = { type: Number, primary: true, generated: true };

/** The entities of a release. The second one rebuilds `author`, to which `book` refers, and replaces the view. */
function entitiesOf(more) {
  const expression = `select id, ${Object.keys(more)[0] ?? 'name'} from author`;
  const author = { type: 'many-to-one', target: 'author', onDelete: 'CASCADE' };
  return [
    { name: 'author', columns: { id, name: { type: String }, ...more } },
    { name: 'book', columns: { id, title: { type: String } }, relations: { author } },
    { name: 'shown', type: 'view', expression, columns: { id: { type: Number } } },
  ].map((each) => new EntitySchema(each));
}

const SEED = `
  const author = await queryRunner.query('insert into author (name) values (?)', ['Ada']);
  const [{ id }] = await queryRunner.query("INSERT INTO author (name) VALUES ('Bo') RETURNING id");
  const books = [{ title: 'one', authorId: author }, { title: 'two', authorId: id }];
  const { raw } = await queryRunner.manager.createQueryBuilder().insert().into('book', ['title', 'authorId']).values(books).execute();
  await queryRunner.query('UPDATE book SET title = title || ?', [String(raw)]);`;
const HAND_WRITTEN = `
  await queryRunner.dropView('shown');
  await queryRunner.addColumn('author', new TableColumn({ name: 'active', type: 'boolean', default: 1 }));
  await queryRunner.renameColumn('book', 'title', 'name');
  await queryRunner.createTable(new Table({
    name: 'log',
    columns: [{ name: 'id', type: 'integer', isPrimary: true, isGenerated: true, generationStrategy: 'increment' }, { name: 'text', type: 'text' }],
  }), true);
  await queryRunner.createIndex('log', new TableIndex({ columnNames: ['text'] }));
  const log = (value) => queryRunner.query('INSERT INTO log (text) VALUES (?)', [JSON.stringify(value)]);
  const { columns, foreignKeys } = await queryRunner.getTable('book');
  await log([columns.map(({ name }) => name), foreignKeys[0].onDelete, await queryRunner.hasColumn('author', 'active')]);
  const { affected } = await queryRunner.manager.createQueryBuilder().update('author').set({ active: false }).where('id > :id', { id: 1 }).execute();
  await log([affected, await queryRunner.manager.createQueryBuilder().select('a.*').from('author', 'a').getRawMany()]);
  await queryRunner.manager.transaction(() => log('kept'));
  await queryRunner.manager.transaction(async () => { await log('undone'); throw new Error(); }).catch(() => undefined);
  // Foreign keys are off, so the books stay.
  await queryRunner.query('DELETE FROM author WHERE id = 1');
  await queryRunner.query("INSERT INTO author (id, name) VALUES (1, 'Al')");`;

const CLASSES = 'Table, TableColumn, TableIndex';
const typeScript = (...args) =>
  MigrationGenerateCommand.getTemplate(...args).replace(
    'QueryRunner }',
    `QueryRunner, ${CLASSES} }`,
  );
const FORMS = {
  esm: {
    type: 'module',
    extension: 'js',
    write: (...args) =>
      `import { ${CLASSES} } from 'typeorm';\n${MigrationGenerateCommand.getJavascriptTemplate(...args, true)}`,
  },
  cjs: {
    type: 'commonjs',
    extension: 'js',
    write: (...args) =>
      `const { ${CLASSES} } = require('typeorm');\n${MigrationGenerateCommand.getJavascriptTemplate(...args, false)}`,
  },
  'ts-esm': { type: 'module', extension: 'ts', write: typeScript },
  'ts-cjs': { type: 'commonjs', extension: 'ts', write: typeScript },
};

for (const [form, { type }] of Object.entries(FORMS)) {
  mkdirSync(join(root, form, 'migrations'), { recursive: true });
  writeFileSync(join(root, form, 'package.json'), JSON.stringify({ type }));
}

/** Each step is the entities to generate a migration for, or the body of `up`. */
const STEPS = [
  entitiesOf({}),
  SEED,
  entitiesOf({ born: { type: Number, default: 0 } }),
  HAND_WRITTEN,
];
const names = [];
for (const [i, step] of STEPS.entries()) {
  const entities = Array.isArray(step) ? step : [];
  const generator = await new DataSource({ ...plain, entities }).initialize();
  const { upQueries } = await generator.driver.createSchemaBuilder().log();
  await generator.destroy();
  const lineOf = ({ query, parameters }) =>
    `await queryRunner.query(\`${query}\`${MigrationGenerateCommand.queryParams(parameters)});`;
  const lines = Array.isArray(step) ? upQueries.map(lineOf) : [step];
  const time = 1_700_000_000_000 + i;
  names.push(`${time}-Step`);
  for (const [form, { extension, write }] of Object.entries(FORMS)) {
    writeFileSync(
      join(root, form, `migrations/${time}-Step.${extension}`),
      write('Step', time, lines, []),
    );
  }
  const migrations = [join(root, 'cjs/migrations/*.js')];
  const migrator = await new DataSource({ ...plain, entities, migrations }).initialize();
  await migrator.runMigrations();
  await migrator.destroy();
}
const index = names.map((name) => `export * from './${name}';`).join('\n');
for (const form of ['ts-esm', 'ts-cjs'])
  writeFileSync(join(root, form, 'migrations/index.ts'), index);

const source = await new DataSource(plain).initialize();
const expected = await contentsOf((sql) => source.query(sql));
await source.destroy();
process.env.NODE_ENV = 'test';
const databases = [];
for (const form of Object.keys(FORMS)) {
  const database = await openDatabase({ name: form, migrations: join(root, form, 'migrations') });
  databases.push(database);
  assert.deepEqual(
    await contentsOf((sql) => database.query(sql, [], { rows: 'plain' })),
    expected,
    form,
  );
}
for (const database of databases) await database.close();

/** Writes a project whose first migration has a helper, which has one too. Its second one imports an entity. */
function writeProject(type) {
  const project = join(root, `helpers-${type}`);
  const migration = (
    number,
    head,
    body,
  ) => `import { MigrationInterface, QueryRunner } from 'typeorm'; ${head}
    export class Step170000000000${number} implements MigrationInterface { async up(runner: QueryRunner) { ${body} } }`;
  const files = {
    'package.json': JSON.stringify({ type }),
    'migrations/1.ts': migration(
      1,
      "import { create } from '../helpers/index.js';",
      'await create(runner);',
    ),
    'helpers/index.ts': "export * from './create.js';",
    'helpers/create.ts': `import { QueryRunner } from 'typeorm';
      export const create = (runner: QueryRunner) => runner.query('create table note (text)');`,
    'entities/index.ts': "export * from './note.js';",
    'entities/note.ts':
      "import { Entity } from 'typeorm'; @Entity() export class Note { static first = 'hello'; }",
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(join(project, name, '..'), { recursive: true });
    writeFileSync(join(project, name), text);
  }
  const insert = "await runner.query('insert into note values (?)', [Note.first]);";
  return { project, second: migration(2, "import { Note } from '../entities/index.js';", insert) };
}

const node = await startNode({ temporary: true, address });
const run = (program, cwd, ...args) =>
  promisify(execFile)(process.execPath, [program, ...args], { cwd });
for (const type of ['module', 'commonjs']) {
  const { project, second } = writeProject(type);
  const deploy = async (folder) => {
    const migrations = await migrationsFromFolder(join(project, folder));
    await using db = node.database(type, { schema: { migrations } });
    await db.schema.ready();
    return (await db.query('select text from note')).map(({ text }) => text);
  };
  assert.deepEqual(await deploy('migrations'), []);
  writeFileSync(join(project, 'migrations/2.ts'), second);
  await assert.rejects(
    deploy('migrations'),
    /cannot run \S+entities.note\.ts .* compile the project/,
  );
  if (type === 'commonjs') continue;
  const options =
    '--outDir dist --module nodenext --experimentalDecorators --noCheck --noResolve'.split(' ');
  await run(
    join(import.meta.dirname, 'node_modules/typescript/bin/tsc'),
    project,
    ...options,
    ...globSync('*/*.ts', { cwd: project }),
  );
  const target = ['-m', 'dist/migrations', '-s', address, '-d', type];
  await run(command, project, 'migrate', 'rerecord', '1', ...target, '--reason', 'compiled');
  assert.deepEqual(await deploy('dist/migrations'), ['hello']);
}
await node.close();
console.log(JSON.stringify(expected));
