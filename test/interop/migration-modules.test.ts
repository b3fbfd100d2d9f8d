import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, test as anyTest, beforeAll, expect } from 'vitest';
import type { QuorateNode } from '../../dist/index.js';
import { copyPackage } from '../support/launch/copy-package.js';
import { installPackages } from '../support/processes/packages.ts';
import { type Finished, Program, startInProcess, stopAll } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { interoperabilityRequired } from './peers.ts';

/* Migration modules with the manual's `handle`. They need a process of their own, since some leave rejections unhandled. */

const checkout = fileURLToPath(new URL('../..', import.meta.url));
const manual = readFileSync(join(checkout, 'docs/migrations/import-migrations.md'), 'utf8');
const root = directoryForFile('modules');
writeFileSync(
  join(root, 'package.json'),
  JSON.stringify({ dependencies: { knex: '3.3.0', sequelize: '6.37.8' } }),
);
const installed = await installPackages(root, ['--ignore-scripts']);
copyPackage(join(root, 'node_modules/quorate'));
const test = anyTest.skipIf(installed.code !== 0 && !interoperabilityRequired);
let node: QuorateNode;
let databases = 0;

beforeAll(async () => {
  node = await startInProcess(join(root, 'node'));
});

afterAll(stopAll);

/** Applies a module to a table with two prices. */
async function apply(
  tool: string,
  up: string,
  setup = '',
  flags: readonly string[] = [],
): Promise<Finished & { readonly rows: object[]; readonly recorded: number }> {
  const name = `app-${databases++}`;
  const db = node.database(name, { rows: 'plain' });
  await db.executeMultiple('create table item (price not null); insert into item values (3), (4)');
  const folder = join(root, name);
  mkdirSync(folder);
  writeFileSync(join(folder, '1_change.cjs'), `module.exports = { up: ${up} };`);
  const handle = manual
    .split('\n')
    .find((line) => line.startsWith(`| ${tool}`))
    ?.split('`')
    .at(-2);
  const imports =
    tool === '[Knex]'
      ? "import createKnex from 'knex'; import { quorateClient } from 'quorate/knex';"
      : "import { Sequelize } from 'sequelize'; import { sqlite3 } from 'quorate/sqlite3';";
  const program = `${imports} import { connect, migrationsFromFolder } from 'quorate'; ${setup}
    const migrations = await migrationsFromFolder(${JSON.stringify(folder)}, { handle: ${handle} });
    const db = connect({ servers: ['${node.address}'], database: '${name}', schema: { migrations } });
    await db.schema.ready().catch((error) => console.log(error.code));
    process.exit();`;
  const finished = await new Program(
    [process.execPath, ...flags, '--input-type=module', '-e', program],
    { cwd: root },
  ).finish();
  const history = await db.query('select name from __quorate_schema_history');
  return { ...finished, rows: await db.query('select * from item'), recorded: history.length };
}

test("sequelize-cli's up gets Sequelize, and may open a transaction", async () => {
  const up = `(queryInterface, Sequelize) => queryInterface.sequelize.transaction(async (transaction) => {
    await queryInterface.addColumn('item', 'color', Sequelize.DataTypes.STRING, { transaction });
    await queryInterface.bulkUpdate('item', { color: 'red' }, { price: { [Sequelize.Op.gt]: 3 } }, { transaction });
  })`;
  expect(await apply('sequelize-cli', up)).toMatchObject({
    stderr: '',
    recorded: 1,
    rows: [{ color: null }, { color: 'red' }],
  });
});

const forEach = (value: string): string => `async (knex) => {
  (await knex('item')).forEach(async ({ price }) => { await knex('item').where({ price }).update({ price: ${value} }); });
}`;
const IGNORE = "process.on('unhandledRejection', () => {});";

test('the statements of forEach are applied, whatever other code leaves unhandled', async () => {
  const noise = `${IGNORE} setInterval(() => Promise.reject(new Error('unrelated')), 1);`;
  expect(await apply('[Knex]', forEach('price * 100'), noise)).toMatchObject({
    recorded: 1,
    rows: [{ price: 300 }, { price: 400 }],
  });
});

const FAILED = { stdout: 'MIGRATION_FAILED\n' };

test.each<[string, string[], object]>([
  ['', [], { code: 1 }],
  [IGNORE, [], FAILED],
  ["process.on('uncaughtException', () => {});", [], FAILED],
  ['', ['--unhandled-rejections=warn'], FAILED],
])('one that fails unhandled rolls all back: %s %j', async (setup, flags, end) => {
  const result = await apply('[Knex]', forEach('price === 3 ? 300 : null'), setup, flags);
  expect(result).toMatchObject({ ...end, recorded: 0, rows: [{ price: 3 }, { price: 4 }] });
});
