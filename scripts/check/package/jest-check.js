// Runs an application's tests under Jest, which has its own module loader, its own Error and Date, and fake timers that
// also replace `process.nextTick`. Called by pack-check.js, in a project with the installed package.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { run } from './run-program.js';

export const TEST_RUNNERS = ['jest@30.5.2'];

const TESTS = `
const address = '127.0.0.1:' + (30000 + (process.pid % 2700));
const dir = fs.mkdtempSync('data-');

test.each([
  ['a temporary node', { temporary: true }],
  ['a node with threads and an HTTP port', { dir: dir + '/1', address, http: { address: '127.0.0.1:0' } }],
])('%s works under fake timers, with values that Node has made', async (_name, options) => {
  const node = await quorate.startNode(options);
  const db = node.database('app');
  await db.execute('CREATE TABLE t (time, bytes)');
  jest.useFakeTimers();
  const values = [fs.statSync('.').mtime, structuredClone(new Float32Array([1]))];
  await db.transaction((tx) => tx.execute('INSERT INTO t VALUES (?, ?)', values));
  await db.execute('INSERT INTO t VALUES (?, ?)', [new Date(), await new Blob(['abcd']).arrayBuffer()]);
  expect(await db.first('SELECT sum(length(bytes)) AS bytes FROM t')).toEqual({ bytes: 8 });
  await expect(db.execute('no SQL')).rejects.toBeInstanceOf(quorate.QuorateError);
  await db.backup(dir + '/backup-' + node.id);
  await node.close();
  expect(jest.getTimerCount()).toBe(0);
});

test('a cluster elects a new leader under fake timers', async () => {
  jest.useFakeTimers();
  const options = { temporary: true, electionTimeoutMs: 400 };
  const first = await quorate.startNode(options);
  const others = await Promise.all([2, 3].map(() => quorate.startNode({ ...options, join: [first.address] })));
  const voters = async (node) => (await node.status()).members.filter(({ role }) => role === 'voter').length;
  for (const node of others) while ((await voters(node)) < 3) await sleep(20);
  await first.close({ handover: false });
  await others[0].database('app').execute('CREATE TABLE t (x)');
  await Promise.all(others.map((node) => node.close({ handover: false })));
});

test('migrations are loaded from a folder with modules', async () => {
  const migrations = await quorate.migrationsFromFolder('migrations', { handle: (tx) => tx });
  const node = await quorate.startNode({ temporary: true });
  const db = node.database('app', { schema: { migrations } });
  await db.schema.ready();
  expect(await db.query('SELECT * FROM item')).toEqual([]);
  await node.close();
});
`;
const WITHOUT_VM_MODULES = `
test('a migration that is an ES module is refused with the flag that Jest needs', async () => {
  await expect(quorate.migrationsFromFolder('es-modules')).rejects.toMatchObject({
    code: 'MIGRATION_FOLDER',
    message: expect.stringMatching(/0001_item.mjs .* NODE_OPTIONS=--experimental-vm-modules$/),
  });
});
`;
const WITH_VM_MODULES = `
test('a migration that is an ES module is loaded', async () => {
  expect(await quorate.migrationsFromFolder('es-modules')).toHaveLength(1);
});
`;
const REGISTERED = `
test('quorate/register replaces an installed driver', () => {
  const db = require('better-sqlite3')('app.db').exec('CREATE TABLE t (x)');
  db.prepare('INSERT INTO t VALUES (@x)').run({ x: 1 });
  expect(db.prepare('SELECT x FROM t').all()).toEqual([{ x: 1 }]);
});
`;
const SETTINGS = `process.env.QUORATE_DIR = 'registered';
process.env.QUORATE_ADDRESS = '127.0.0.1:' + (30000 + (process.pid % 2700));
process.env.QUORATE_PEERS = process.env.QUORATE_ADDRESS;
process.env.QUORATE_STANDBY = '0';`;
const COMMONJS = `const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const quorate = require('quorate');`;
const MODULE = `import fs from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import * as quorate from 'quorate';
const { jest } = import.meta;`;
const MIGRATION = `exports.up = (tx) => tx.execute('CREATE TABLE item (id INTEGER PRIMARY KEY)');`;

/** `tool` returns the path of a program of `TEST_RUNNERS`. */
export function checkJest(project, tool) {
  const directory = join(project, 'jest');
  mkdirSync(join(directory, 'migrations'), { recursive: true });
  mkdirSync(join(directory, 'es-modules'));
  mkdirSync(join(directory, 'node_modules/better-sqlite3/lib'), { recursive: true });
  const files = {
    'node_modules/better-sqlite3/package.json':
      '{ "name": "better-sqlite3", "main": "lib/index.js" }',
    'node_modules/better-sqlite3/lib/index.js': 'throw new Error("the driver was not replaced");',
    'settings.cjs': SETTINGS,
    'registered.test.js': REGISTERED,
    'package.json': '{}',
    'migrations/0001_item.cjs': MIGRATION,
    'es-modules/0001_item.mjs': 'export function up() {}',
    'required.test.js': COMMONJS + TESTS + WITHOUT_VM_MODULES,
    'imported.test.mjs': MODULE + TESTS + WITH_VM_MODULES,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const jest = (flags, config) => {
    const all = JSON.stringify({ testTimeout: 120_000, cacheDirectory: 'cache', ...config });
    run(process.execPath, [...flags, tool('jest'), '--runInBand', '--config', all], directory);
  };
  // The timers are already fake when the package is loaded.
  jest([], { testMatch: ['**/required.test.js'], fakeTimers: { enableGlobally: true } });
  jest(['--experimental-vm-modules'], { testMatch: ['**/imported.test.mjs'], transform: {} });
  jest(['--require', './settings.cjs', '--import', 'quorate/register'], {
    testMatch: ['**/registered.test.js'],
  });
  console.log('Jest: passes with CommonJS, with ES modules and under quorate/register');
}
