import { existsSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';
import { PROGRAM, Program } from '../../support/processes/program.ts';
import { memberVariables, Shop } from './shop.ts';

/* An application on `openDatabase`, with a library under it that wants a SQLite file and gets `quorate/register`. */

const DEVELOPMENT = { NODE_ENV: 'development' };

/** Each argument is a step. Those that write print their number of rows. */
const STEPS = `
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import Database from 'better-sqlite3';
import sqlite3 from 'sqlite3';
import { openDatabase } from 'quorate';
const FILE = fileURLToPath(new URL('cache.db', import.meta.url));
const ADD = 'CREATE TABLE IF NOT EXISTS entry (a); INSERT INTO entry VALUES (1)';
const COUNT = 'SELECT count(*) AS n FROM entry';
let shop;
const steps = {
  library: () => console.log(new Database(FILE).exec(ADD).prepare(COUNT).get().n),
  callbacks: () => new Promise((resolve) => {
    const db = new sqlite3.Database(FILE);
    db.exec(ADD, () => db.get(COUNT, (error, row) => resolve(console.log(error ?? row.n))));
  }),
  async own() {
    shop = await openDatabase({ name: 'shop', migrations: 'migrations' });
    await shop.execute("INSERT INTO item (name) VALUES ('lamp')");
    console.log((await shop.query('SELECT * FROM item')).length);
  },
  remove: () => execFileSync(process.execPath, ['-e', 'fs.rmSync(process.argv[1])', FILE]),
  drop: () => new Database(FILE).exec('DROP TABLE entry'),
  view: () => console.log(new Database('shop', { readonly: true }).prepare('SELECT * FROM item').all().length),
  child: () => execFileSync(process.execPath, [...process.execArgv, process.argv[1], 'library'], { cwd: 'migrations', stdio: 'inherit' }),
  dotenv: () => void Object.assign(process.env, JSON.parse(process.env.LATE)),
  write() {
    const db = new Database(FILE).exec(ADD);
    console.log('writing');
    setInterval(() => db.exec(ADD), 100);
  },
  stay: () => new Promise(() => setInterval(() => undefined, 1000)),
};
for (const name of process.argv.slice(2)) await steps[name]();
await shop?.close();`;

function project(): Shop {
  const shop = new Shop();
  mkdirSync(shop.path('node_modules'));
  symlinkSync(dirname(dirname(PROGRAM)), shop.path('node_modules/quorate'));
  writeFileSync(shop.path('steps.mjs'), STEPS);
  return shop;
}

function start(shop: Shop, env: NodeJS.ProcessEnv, steps: string): Program {
  const command = [process.execPath, '--import', 'quorate/register', 'steps.mjs'];
  return new Program([...command, ...steps.split(' ')], {
    cwd: shop.directory,
    env: { QUORATE_STANDBY: '0', ...env },
  });
}

async function counts(shop: Shop, env: NodeJS.ProcessEnv, steps: string): Promise<string> {
  const finished = await start(shop, env, steps).finish();
  expect(finished).toMatchObject({ code: 0 });
  return finished.stdout.trim().replaceAll('\n', ' ');
}

test.each(['development', 'a member'])(
  'they share the node of %s, in either order',
  async (mode) => {
    const shop = project();
    const [env] = mode === 'development' ? [DEVELOPMENT] : await memberVariables(1);
    expect(await counts(shop, env, 'library own callbacks')).toBe('1 1 2');
    expect(await counts(shop, env, 'own library callbacks')).toBe('2 3 4');
    expect(existsSync(shop.path('quorate-data'))).toBe(mode === 'development');
  },
);

test("another instance's directory is still refused", async () => {
  const shop = project();
  const [env] = await memberVariables(1);
  await start(shop, env, 'library stay').says('is the database');
  const { stderr } = await start(shop, env, 'library own').finish();
  expect(stderr).toContain('a node is already running on QUORATE_DIR');
});

test('a standby, and a child in another directory, use the development node', async () => {
  const shop = project();
  const env = { ...DEVELOPMENT, QUORATE_STANDBY: '1' };
  expect(await counts(shop, env, 'library child library')).toBe('1 2 3');
});

test('variables that a .env file sets later still count in development', async () => {
  const shop = project();
  const [member] = await memberVariables(1);
  expect(await counts(shop, member, 'library own')).toBe('1 1');
  const late = { ...DEVELOPMENT, LATE: JSON.stringify(member) };
  expect(await counts(shop, late, 'dotenv library own')).toBe('2 2');
  expect(existsSync(shop.path('quorate-data'))).toBe(false);
});

test('in development, a file with data is imported or moved away as the message says', async () => {
  const source = project();
  const server = start(source, DEVELOPMENT, 'library stay');
  await expect.poll(() => server.stdout, { timeout: 60_000 }).toBe('1\n');
  const shop = project();
  await source.command('backup', 'cache.db', shop.path('cache.db'));
  const { stderr } = await start(shop, DEVELOPMENT, 'library').finish();
  const [command = stderr] = /cd .* restore .*/.exec(stderr) ?? [];
  expect(await new Program(['sh', '-c', command]).finish()).toMatchObject({ code: 0 });
  expect(await counts(shop, DEVELOPMENT, 'library')).toBe('2');

  renameSync(shop.path('cache.db.imported'), shop.path('cache.db'));
  const both = await start(shop, DEVELOPMENT, 'library').finish();
  const [, QUORATE_FILES] = /move the file away, .*? QUORATE_FILES='(.*?)'/.exec(both.stderr) ?? [];
  rmSync(shop.path('cache.db'));
  expect(await counts(shop, { ...DEVELOPMENT, QUORATE_FILES }, 'library')).toBe('3');
});

async function refusal(shop: Shop, steps: string): Promise<string> {
  const { code, stderr } = await start(shop, DEVELOPMENT, steps).finish();
  expect(code, stderr).toBe(1);
  const [message = stderr] = /SqliteError: .*/.exec(stderr) ?? [];
  expect(message).toContain('was deleted, but');
  return message;
}

test('in development, the rows of a removed file are refused, and each remedy works', async () => {
  const shop = project();
  expect(await counts(shop, DEVELOPMENT, 'library remove')).toBe('1');
  const message = await refusal(shop, 'library');
  const [, QUORATE_FILES] = /QUORATE_FILES='(.*?)'/.exec(message) ?? [];
  expect(await counts(shop, { ...DEVELOPMENT, QUORATE_FILES }, 'library')).toBe('2');
  // This process has opened the file before another one removes it.
  await refusal(shop, 'library remove library');
  expect(await counts(shop, DEVELOPMENT, 'drop library library')).toBe('1 2');

  writeFileSync(shop.path('cache.db'), '');
  const [, directory] = /or delete (.*?), which/.exec(await refusal(shop, 'library')) ?? [];
  rmSync(directory, { recursive: true });
  expect(await counts(shop, DEVELOPMENT, 'library')).toBe('1');
});

test('in development, a file that has never existed or has moved with its project is not taken for removed', async () => {
  const shop = project();
  expect(await counts(shop, DEVELOPMENT, 'own view library')).toBe('1 1 1');
  const moved = new Shop();
  rmSync(moved.directory, { recursive: true });
  renameSync(shop.directory, moved.directory);
  expect(await counts(moved, DEVELOPMENT, 'view library remove')).toBe('1 2');
  await refusal(moved, 'library');
});

test('in development, statements fail once the directory is deleted', async () => {
  const shop = project();
  const server = start(shop, DEVELOPMENT, 'write');
  await server.says('writing');
  rmSync(shop.path('quorate-data'), { recursive: true, maxRetries: 5 });
  const { code, stderr } = await server.finish();
  expect(code, stderr).toBe(1);
  expect(stderr).not.toContain('no leader');
});
