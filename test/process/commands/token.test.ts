import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { freePort } from '../../support/processes/processes.ts';
import { quorate, startInProcess, startProgram, stopAll } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const root = directoryForFile('token');

afterAll(async () => {
  await stopAll();
});

test('a token is created, works on another member after a restart, and is revoked', async () => {
  const file = join(root, 'tokens');
  writeFileSync(file, 'root-token\n');
  const http = `127.0.0.1:${await freePort()}`;
  const options = ['--http', http, '--http-token-file', file];
  const first = await startProgram(join(root, '1'));
  const beforeRestart = await startInProcess(join(root, '2'), {
    join: [first.address],
    http: { address: http, tokens: ['root-token'] },
  });
  const run = (...args: string[]) => quorate(['token', ...args, '-s', first.address]);
  const ask = async (token: string, database: string, sql: string): Promise<number> => {
    const { status } = await fetch(`http://${http}/${database}/v1/execute`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}` },
      body: JSON.stringify({ stmt: { sql } }),
    });
    return status;
  };
  expect(await ask('root-token', 'shop', 'create table t (a)')).toBe(200);
  const { stdout, code } = await run('add', 'clerk', 'shop*', '--read-only');
  expect(code).toBe(0);
  const token = stdout.trim();
  expect(await run('add', 'clerk', 'shop')).toMatchObject({ code: 1, stdout: '' });
  expect(await run('add', 'clerk', 'shop', 'shop2')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('put a pattern in quotes'),
  });
  await beforeRestart.close();
  const second = await startProgram(join(root, '2'), options, beforeRestart.address);
  expect(await ask(token, 'shop', 'select * from t')).toBe(200);
  expect(await ask(token, 'shop', 'insert into t values (1)')).toBe(400);
  expect(await ask(token, 'app', 'select 1')).toBe(403);
  const list = await run('list');
  expect(list.stdout).toMatch(/clerk .*shop\* .*read /);
  expect(await run('remove', 'clerk')).toMatchObject({ code: 0, stdout: 'removed clerk\n' });
  expect(await ask(token, 'shop', 'select * from t')).toBe(401);
  const leaked = (await run('add', 'leaked', 'shop')).stdout.trim();
  const shown = `${leaked.slice(0, -64)}…`;
  expect(await run('remove', leaked)).toMatchObject({ code: 0, stdout: `removed ${shown}\n` });
  expect(await ask(leaked, 'shop', 'select * from t')).toBe(401);
  expect((await run('list', leaked)).stderr).toContain(`"${shown}"`);
  // The text of the token is nowhere, neither in the data nor in what was printed.
  const secret = token.slice(-64);
  const files = ['1', '2'].flatMap((name) =>
    readdirSync(join(root, name), { recursive: true }).map((each) => join(root, name, `${each}`)),
  );
  const found = files.filter(
    (each) => statSync(each).isFile() && readFileSync(each).includes(secret),
  );
  expect(found).toEqual([]);
  expect(
    [first, second].map(({ program }) => program.stdout + program.stderr).join() + list.stdout,
  ).not.toContain(secret);
});
