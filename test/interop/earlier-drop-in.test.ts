import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { DropInProject } from '../support/processes/drop-in-project.ts';
import { freePort, NodeProcess } from '../support/processes/processes.ts';
import { Program } from '../support/processes/program.ts';
import { BUILD_6, buildRelease } from './earlier-releases.ts';

/* quorate/register on a leader of the first release that had it, and beside that release's own instances. */

const project = new DropInProject().link();
const earlier = join(project.root, 'earlier');
const EARLIER_REGISTER = join(earlier, 'dist/app/quorate-register.cjs');
const port = await freePort();
let leader: NodeProcess;

beforeAll(async () => {
  await buildRelease(BUILD_6, earlier);
  const program = join(earlier, 'bin', 'quorate.js');
  leader = NodeProcess.inPlace(port, join(project.root, 'leader'), [], program);
  await leader.start();
});

afterAll(async () => {
  await leader.stop('SIGKILL');
  rmSync(project.root, { recursive: true, force: true });
});

async function run(code: string, register = 'quorate/register'): Promise<unknown> {
  const env = { QUORATE_SERVERS: `127.0.0.1:${port}`, QUORATE_STANDBY: '0' };
  const command = [process.execPath, '--require', register, '-e', code];
  const finished = await new Program(command, { cwd: project.root, env }).finish();
  expect(finished).toMatchObject({ code: 0 });
  return JSON.parse(finished.stdout);
}

test('sqlite3 finds the rows that the earlier release keyed by large numbers', async () => {
  const visit = `new (require('sqlite3').Database)('numbers.db')
    .run('CREATE TABLE IF NOT EXISTS seen (id TEXT PRIMARY KEY, times DEFAULT 1)')
    .run('INSERT INTO seen (id) VALUES (?), (?), (?) ON CONFLICT DO UPDATE SET times = times + 1', 5e9, new Date(6), 7n)
    .map('SELECT * FROM seen', (error, seen) => console.log(JSON.stringify(seen)))`;
  expect(await run(visit, EARLIER_REGISTER)).toEqual({ 5000000000: 1, 6: 1, 7: 1 });
  expect(await run(visit)).toEqual({ 5000000000: 2, 6: 2, 7: 2 });
  expect(await run(visit)).toEqual({ 5000000000: 3, 6: 3, 7: 3 });
});

test('sqlite3 refuses to miss an imported float key, and says how to convert it', async () => {
  const open = "const db = new (require('sqlite3').Database)('floats.db');";
  const imported =
    "CREATE TABLE chat (id TEXT PRIMARY KEY); INSERT INTO chat VALUES (5e9), ('v1.0')";
  const missing = `${open} db.exec("${imported}").run('INSERT INTO chat VALUES (?)', 6e9)
    .all('SELECT * FROM chat WHERE id = ?', 5e9, (error, rows) => console.log(JSON.stringify(rows)))`;
  expect(await run(missing, EARLIER_REGISTER)).toEqual([]);
  const printed = await run(`${open}
    const find = (id) => new Promise((done) => db.get('SELECT * FROM chat WHERE id = ?', id, (error, row) => done(error ?? row.id)));
    Promise.all([find(5e9), find(6e9)]).then(async ([{ code, message }, own]) => {
      db.run(message.slice(message.indexOf('UPDATE')));
      console.log(JSON.stringify([code, own, await find(5e9), await find('v1.0')]));
    });`);
  expect(printed).toEqual(['NOT_SUPPORTED', '6000000000', '5000000000', 'v1.0']);
});

test('get fetches one row, although the leader cannot be told to stop there', async () => {
  const printed = await run(`
    const db = new (require('better-sqlite3'))('first.db');
    const queries = ['WITH n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n) SELECT i FROM n; -- endless', 'VALUES (2), (3)'];
    console.log(JSON.stringify(queries.map((sql) => db.prepare(sql).pluck().get())));`);
  expect(printed).toEqual([1, 2]);
});

test('counters and columns are known, although the leader neither takes nor describes them', async () => {
  const printed = await run(`
    const db = new (require('better-sqlite3'))('counters.db');
    db.exec('CREATE TABLE t (id INTEGER PRIMARY KEY); INSERT INTO t VALUES (6), (7)');
    const next = () => {
      db.exec('INSERT INTO t VALUES (last_insert_rowid() + 10)');
      return db.prepare('SELECT last_insert_rowid()').get()['last_insert_rowid()'];
    };
    const ids = [next(), db.transaction(next)(), db.exec('PRAGMA foreign_keys = OFF') && next(), db.transaction(next)()];
    console.log(JSON.stringify([...ids, ...db.prepare('SELECT id AS a FROM t WHERE id = ?').columns()]));`);
  const column = { name: 'a', column: 'id', table: 't', database: 'main', type: 'INTEGER' };
  expect(printed).toEqual([17, 27, 37, 47, column]);
});

test('instances with a directory each still share a database of the earlier release', async () => {
  const visit = (directory: string): string => {
    mkdirSync(join(project.root, directory));
    return `const db = require('better-sqlite3')('${directory}/pods.db').exec('CREATE TABLE IF NOT EXISTS t (x)');
      console.log(db.prepare('INSERT INTO t VALUES (1)').run().lastInsertRowid);`;
  };
  expect(await run(visit('pod-1'), EARLIER_REGISTER)).toBe(1);
  expect(await run(visit('pod-2'))).toBe(2);
  expect(await run(visit('pod-3'))).toBe(3);
});
