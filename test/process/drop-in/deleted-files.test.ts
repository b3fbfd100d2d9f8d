import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { QuorateNode } from '../../../dist/index.js';
import { DropInProject } from '../../support/processes/drop-in-project.ts';
import { Program, startInProcess, stopAll } from '../../support/processes/program.ts';

/* What later processes and other hosts see of a file that a program has deleted. A directory stands for a host. */

const project = new DropInProject().link();
const PRELUDE = `
  const fs = require('node:fs');
  const Database = require('better-sqlite3');
  const open = (file) => new Database(file).exec('CREATE TABLE IF NOT EXISTS t (x)');
  /** Adds a row, and prints the number of rows, or the error's message. */
  function visit(db) {
    try { console.log(db.prepare('INSERT INTO t VALUES (1)').run().lastInsertRowid); }
    catch ({ message }) { console.log(message); }
  }
  const once = (file, run) => { const timer = setInterval(() => fs.existsSync(file) && (clearInterval(timer), run()), 20); };`;
const REFUSED = 'was deleted, but';
let node: QuorateNode;

beforeAll(async () => {
  node = await startInProcess(join(project.root, 'node'));
});

afterAll(async () => {
  await stopAll();
  rmSync(project.root, { recursive: true });
});

function start(host: string, code: string, variables: NodeJS.ProcessEnv = {}): Program {
  const cwd = join(project.root, host);
  mkdirSync(cwd, { recursive: true });
  const env = {
    QUORATE_SERVERS: node.address,
    QUORATE_STANDBY: '0',
    QUORATE_ROOT: cwd,
    ...variables,
  };
  const command = [process.execPath, '--require', 'quorate/register', '-e', PRELUDE + code];
  return new Program(command, { cwd, env });
}

async function run(host: string, code: string, variables?: NodeJS.ProcessEnv): Promise<string> {
  const finished = await start(host, code, variables).finish();
  expect(finished.code, finished.stderr).toBe(0);
  return finished.stdout.trim();
}

test('the old rows return on no host, and new ones are accepted on all', async () => {
  const visit = "visit(open('anna.db'));";
  expect(await run('b', visit)).toBe('1');
  expect(await run('a', `${visit} fs.unlinkSync('anna.db')`)).toBe('2');
  const existing =
    "try { new Database('anna.db', { fileMustExist: true }) } catch ({ code }) { console.log(code) }";
  expect(await run('a', existing)).toBe('SQLITE_CANTOPEN');
  for (const host of ['a', 'b']) expect(await run(host, visit)).toContain(REFUSED);
  const running = start('c', `const db = open('anna.db'); visit(db); once('go', () => visit(db));`);
  await running.says(REFUSED);
  expect(await run('a', `open('anna.db').exec('DROP TABLE t'); ${visit}`)).toBe('1');
  expect(await run('b', visit)).toBe('2');
  writeFileSync(join(project.root, 'c/go'), '');
  expect((await running.finish()).stdout).toMatch(/\n3\n$/);
});

test('sqlite3 and the asynchronous rm record a deletion too', async () => {
  const withSqlite3 = (sql: string, then: string): string =>
    `fs.mkdirSync('accounts', { recursive: true });
    const db = new (require('sqlite3').Database)('accounts/bob.db');
    db.exec('${sql}', (error) => db.close(() => ${then}));`;
  const create = 'CREATE TABLE t AS SELECT 1';
  await run('a', withSqlite3(create, "fs.promises.rm('accounts', { recursive: true })"));
  const print = 'console.log(String(error))';
  expect(await run('a', withSqlite3('SELECT * FROM t', print))).toContain(REFUSED);
  expect(await run('a', withSqlite3(`DROP TABLE t; ${create}`, print))).toBe('null');
  expect(await run('b', withSqlite3('SELECT * FROM t', print))).toBe('null');
});

test('after the database is deleted too, a first transaction is not taken for old rows', async () => {
  await run('a', "visit(open('carl.db')); fs.rmSync('carl.db')");
  await node.database('carl.db').deleteDatabase();
  await run(
    'a',
    "new Database('carl.db').exec('BEGIN; CREATE TABLE t (x); INSERT INTO t VALUES (1); COMMIT')",
  );
  expect(await run('a', "visit(open('carl.db'))")).toBe('2');
});

test('naming the file once brings its rows back for good', async () => {
  const visit = "visit(open('dora.db'));";
  await run('a', `${visit} fs.rmSync('dora.db')`);
  expect(await run('a', visit)).toContain("QUORATE_FILES='dora.db=dora.db,/**'");
  expect(await run('b', visit, { QUORATE_FILES: 'dora.db=dora.db,/**' })).toBe('2');
  expect(await run('a', visit)).toBe('3');
});

test('a script that deletes a file which it has not opened does not stop the application', async () => {
  const visit = "visit(open('served.db'));";
  await run('a', visit);
  await run('a', "open('other.db'); fs.rmSync('served.db')");
  expect(await run('a', visit)).toBe('2');
});

test('a file stays if the cluster cannot record its deletion', async () => {
  const lost = await startInProcess(join(project.root, 'lost'));
  const code = `visit(open('stays.db'));
    once('down', () => fs.unlink('stays.db', (error) => console.log(error.message)));`;
  const program = start('d', code, { QUORATE_SERVERS: lost.address });
  await expect.poll(() => program.stdout, { timeout: 60_000 }).toBe('1\n');
  await lost.close();
  writeFileSync(join(project.root, 'd/down'), '');
  expect((await program.finish()).stdout).toContain('stays.db was not deleted');
  expect(existsSync(join(project.root, 'd/stays.db'))).toBe(true);
});
