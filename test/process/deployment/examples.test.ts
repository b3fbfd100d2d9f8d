import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterEach, expect, it, vi } from 'vitest';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { votersAmong } from '../../support/processes/members.ts';
import { freeAddress, freePort } from '../../support/processes/processes.ts';
import { Program } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* What examples/ shows. The stories, with shorter pauses, end with 1 when a request fails or the story takes another way. */

const EXAMPLES = fileURLToPath(new URL('../../../examples', import.meta.url));
const LIMIT_MS = 280_000;

const root = directoryForFile('examples');

afterEach(() => Program.killAll());

/** Runs one that needs no other, on a node of its own. */
async function alone(name: string) {
  const env = { ADDRESS: await freeAddress(), DATA: mkdtempSync(join(root, 'data-')) };
  return new Program([process.execPath, `${EXAMPLES}/${name}`], { env }).finish(LIMIT_MS);
}

function story(name: string) {
  const program = new Program([process.execPath, `${EXAMPLES}/rolling-upgrade/${name}`, '--short']);
  return program.finish(LIMIT_MS);
}

it('three instances go from release 1 to 3 under load, and no request fails', async () => {
  const { code, stdout } = await story('run.mjs');
  // The rename is applied by the first instance of release 3, while two of release 2 still serve.
  expect(stdout).toMatch(/c1 \(v3\): committed 0006_customers/);
  expect(stdout).toMatch(/all instances are v3, and nothing is left to apply\n/);
  expect(stdout).toMatch(/\n[1-9]\d* requests, 0 failed/);
  expect(code).toBe(0);
});

it.runIf(IS_FULL_RUN)(
  'an instance that is lost is named, excluded, refused with its old code and let in with the new',
  async () => {
    const { code, stdout } = await story('absent-node.mjs');
    expect(stdout).toMatch(/c1 \(v2\): blocked 0005_drop_full_name/);
    expect(stdout).toMatch(/\$ quorate migrate exclude \d+/);
    expect(stdout).toMatch(
      /c3 \(v1\): turned away[\s\S]*SCHEMA_TOO_NEW[\s\S]*with v2 it serves again/,
    );
    expect(stdout).toMatch(/\n[1-9]\d* requests, 0 failed/);
    expect(code).toBe(0);
  },
);

it('an application is tested with nodes that leave nothing behind', async () => {
  const readme = readFileSync(`${EXAMPLES}/testing/README.md`, 'utf8');
  const [, args] = /^node (.*)$/m.exec(readme) ?? [];
  const program = new Program(['sh', '-c', `exec "$0" ${args}`, process.execPath], {
    cwd: `${EXAMPLES}/..`,
  });
  const { code, stdout } = await program.finish(LIMIT_MS);
  expect(stdout).toMatch(/pass 3\n/);
  expect(code).toBe(0);
});

it('a queue does each task once, whichever leaders are killed', async () => {
  const program = new Program([process.execPath, `${EXAMPLES}/coordination/run.mjs`, '10']);
  const { code, stdout } = await program.finish(LIMIT_MS);
  expect(stdout).toMatch(/each task was done once\n$/);
  expect(code).toBe(0);
});

it('a list in the browser shows what another copy adds', async () => {
  const [first, second] = [await freeAddress(), await freeAddress()];
  const copies = [first, second].map((ADDRESS, number) => {
    const env = {
      ADDRESS,
      DATA: join(root, `list-${number}`),
      PORT: '0',
      PEERS: `${first},${second}`,
    };
    return new Program([process.execPath, `${EXAMPLES}/coordination/live-list.mjs`], { env });
  });
  await vi.waitFor(
    () => expect(copies.every(({ stdout }) => stdout.includes('http'))).toBe(true),
    60_000,
  );
  const [one, two] = copies.map(({ stdout }) => stdout.trim());
  const events = await fetch(`${two}/items`);
  const reader = events.body?.pipeThrough(new TextDecoderStream()).getReader();
  await fetch(`${one}/items`, { method: 'POST', body: 'milk' });
  let text = '';
  while (!text.includes('[{"name":"milk"}]')) text += (await reader?.read())?.value ?? '';
  await reader?.cancel();
});

it('an outside service refuses a lock holder whose token is outdated', async () => {
  const { code, stdout } = await alone('coordination/outside-service.mjs');
  expect(stdout).toMatch(/token \d+\n.*token \d+\n.*token \d+\na sleeper comes too late\n$/);
  const tokens = [...stdout.matchAll(/token (\d+)/g)].map(([, token]) => Number(token));
  expect(tokens).toEqual([...tokens].sort((a, b) => a - b));
  expect(new Set(tokens).size).toBe(3);
  expect(code).toBe(0);
});

it('a program for better-sqlite3 goes on with Quorate', async () => {
  const { code, stdout, stderr } = await alone('from-better-sqlite3/after.mjs');
  expect(stderr).toBe('');
  expect(stdout).toBe('7 lamps are left\nthere are not so many\nlamp: 7\n');
  expect(code).toBe(0);
});

it('a program for @libsql/client stays as it is', async () => {
  expect(await alone('from-libsql-client/after.mjs')).toEqual({
    code: 0,
    stdout: 'sold 2 so far\n',
    stderr: '',
  });
});

it('three copies with Hono and Drizzle outlive the one that leads', async () => {
  const addresses = [await freeAddress(), await freeAddress(), await freeAddress()];
  const ports = [await freePort(), await freePort(), await freePort()];
  const copies = addresses.map((address, index) => {
    const env = {
      ADDRESS: address,
      PORT: `${ports[index]}`,
      DATA: mkdtempSync(join(root, 'data-')),
    };
    const program = `${EXAMPLES}/hono-drizzle/service.mjs`;
    return new Program([process.execPath, program], { env: { ...env, PEERS: addresses.join() } });
  });
  for (const copy of copies) await copy.says('notes at');
  const notes = (index: number) => `http://127.0.0.1:${ports[index]}/notes`;
  const write = (index: number, text: string) =>
    fetch(notes(index), {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ author: 'ada', text }),
    });
  expect((await write(1, 'hello')).status).toBe(201);
  // Before that, the cluster does not survive the loss of a member.
  await votersAmong(addresses.join(), 3);
  await copies[0]?.stop('SIGKILL');
  expect((await write(1, 'again')).status).toBe(201);
  const found = (await (await fetch(`${notes(2)}?author=ada`)).json()) as { text: string }[];
  expect(found.map(({ text }) => text)).toEqual(['again', 'hello']);
});
