import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect, defineMigrations, sqlMigration } from '../../../dist/index.js';
import { freePort } from '../../support/processes/processes.ts';
import { Program, quorate, startProgram } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* `quorate dashboard`, as it is typed. */

const root = directoryForFile('dashboard');
const tokens = join(root, 'tokens');
let port: string;
let address: string;

beforeAll(async () => {
  writeFileSync(tokens, 'first-secret\nsecond-secret\n');
  port = `127.0.0.1:${await freePort()}`;
  const options = ['--http', port, '--http-token-file', tokens];
  ({ address } = await startProgram(join(root, 'node'), options));
});

afterAll(async () => {
  await Program.killAll();
});

const post = (name: string, question: object, token = ''): Promise<Response> =>
  fetch(`http://${port}/dashboard/api/${name}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${token}` },
    body: JSON.stringify(question),
  });

test('the printed address opens the dashboard once, and contains no token', async () => {
  const { code, stdout } = await quorate([
    'dashboard',
    port,
    '--http-token-file',
    tokens,
    '--print',
  ]);
  expect(code).toBe(0);
  expect(stdout).not.toContain('secret');
  const { hash, pathname } = new URL(stdout.trim());
  expect(pathname).toBe('/dashboard/');
  const question = { ticket: hash.replace('#ticket=', '') };
  const answer = await post('enter', question);
  expect(await answer.json()).toEqual({ token: 'first-secret' });
  expect((await post('enter', question)).status).toBe(401);
  const cluster = await (await post('cluster', {}, 'first-secret')).json();
  expect(cluster).toMatchObject({ ok: true, canWrite: false, members: [{ leader: true }] });
});

test('the command says what is missing', async () => {
  const untold = await quorate(['dashboard', port, '--print']);
  expect(untold).toMatchObject({ code: 1, stdout: '' });
  expect(untold.stderr).toContain('--http-token-file');
  const nobody = await quorate(['dashboard', `127.0.0.1:${await freePort()}`, '--print']);
  expect(nobody).toMatchObject({ code: 1, stdout: '' });
  expect(nobody.stderr).toContain('quorate start --http');
  expect(await quorate(['dashboard', 'not a place'])).toMatchObject({ code: 2 });
});

test('the page gets the migrations of a database, and the programs that take part', async () => {
  const first = sqlMigration('0001_item', 'create table item (id integer primary key)');
  const schema = { migrations: defineMigrations({ entries: [first] }), release: '1.0' };
  const database = connect({ servers: [address], database: 'shop', schema });
  await database.schema?.ready();
  const answer = await post('migrations', { database: 'shop' }, 'first-secret');
  await database.close();
  expect(await answer.json()).toMatchObject({
    namespaces: [
      {
        version: 1,
        instances: [
          { name: expect.stringMatching(/^client /), release: '1.0', state: 'can serve' },
        ],
        next: [],
        problems: [],
        applied: [{ name: '0001_item' }],
      },
    ],
  });
});
