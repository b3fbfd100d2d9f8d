import * as fs from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { freePort } from '../../support/processes/processes.ts';
import { PROGRAM, Program } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* Runs the commands for separate nodes in docs/operate/production.md in a shell. Only hosts, ports and paths are replaced. */

const pathOf = (path: string) => fileURLToPath(new URL(`../../../${path}`, import.meta.url));
const SERVICE = pathOf('examples/production/service.mjs');
const [RECIPE, SECTION] = fs
  .readFileSync(pathOf('docs/operate/production.md'), 'utf8')
  .replaceAll('\\\n', '')
  .split('## Separate nodes');
const LINES = SECTION.split('\n');
const PATIENT = { timeout: 120_000, interval: 100 };

const root = directoryForFile('production-tokens');
/** The directories of the nodes' hosts, and of the application's. The latter never has a private key. */
const [hosts, application] = ['hosts', 'application'].map((name) => join(root, name));
const addresses: string[] = [];
const nodes: Program[] = [];
const ports: number[] = [];
const instances: Program[] = [];
const programs: Program[] = [];
const output = (): string => programs.map(({ stdout, stderr }) => stdout + stderr).join('\n');

/** Starts the page's command that begins with this text, after the lines that set its variables. */
function start(beginning: string, cwd: string, edit = (line: string) => line): Program {
  const variables = cwd === hosts ? /^(ALL=|TLS=|set -a)/ : /^ALL=/;
  const [command] = LINES.filter((line) => line.startsWith(beginning));
  const script = [...LINES.filter((line) => variables.test(line)), edit(command)]
    .join('\n')
    .replace(/n(\d):9001/g, (_, number) => addresses[number - 1])
    .replaceAll('0.0.0.0', '127.0.0.1')
    .replace(/^quorate /m, `exec '${process.execPath}' '${PROGRAM}' `)
    .replace(/^(.*) node service.mjs/m, `exec env $1 '${process.execPath}' '${SERVICE}'`);
  const program = new Program(['bash', '-ec', script], { cwd });
  programs.push(program);
  return program;
}

/** Creates a token with the page's command, and copies it to the application. */
async function addToken(name: string): Promise<string> {
  const added = await start(`quorate token add -s $ALL "\${TLS[@]}" ${name} `, hosts).finish();
  expect(added).toMatchObject({ code: 0 });
  fs.copyFileSync(join(hosts, 'notes.token'), join(application, 'notes.token'));
  return fs.readFileSync(join(hosts, 'notes.token'), 'utf8').trim();
}

const request = (at: number, path: string, init: RequestInit = {}) =>
  fetch(`http://127.0.0.1:${ports[at]}${path}`, init).catch(() => undefined);

async function deploy(at: number): Promise<void> {
  if (instances[at]) expect(await instances[at].stop()).toMatchObject({ code: 0 });
  instances[at] = start('QUORATE_SERVERS=', application, (line) =>
    line.replace('3000', `${ports[at]}`),
  );
  await expect.poll(async () => (await request(at, '/readyz'))?.status, PATIENT).toBe(200);
}

let written = 0;

/** Writes notes until `work` has ended, and one more. After a 503 or a lost connection, it tries the other instance. */
async function whileWriting(work: () => Promise<unknown>): Promise<void> {
  let isDone = false;
  const write = async (): Promise<void> => {
    for (let isLast = false, at = 0; !isLast; at = 1 - at) {
      const wasDone = isDone;
      const response = await request(at, `/notes/${written}`, { method: 'PUT', body: 'text' });
      expect([204, 503, undefined]).toContain(response?.status);
      if (response?.status === 204) written++;
      isLast = wasDone && response?.status === 204;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  };
  const working = work().finally(() => {
    isDone = true;
  });
  await Promise.all([write(), working]);
}

beforeAll(async () => {
  fs.mkdirSync(hosts);
  const secrets = RECIPE.split('\n')
    .filter((line) => /^(openssl|cp) /.test(line))
    .join('\n');
  await new Program(['bash', '-ec', secrets], { cwd: hosts }).finish();
  fs.writeFileSync(join(hosts, 'backup.env'), `QUORATE_BACKUP_TO=${join(root, 'backups')}\n`);
  fs.cpSync(pathOf('examples/production/drizzle'), join(application, 'drizzle'), {
    recursive: true,
  });
  fs.copyFileSync(join(hosts, 'ca.crt'), join(application, 'ca.crt'));
  for (let i = 0; i < 3; i++) addresses.push(`127.0.0.1:${await freePort()}`);
  ports.push(await freePort(), await freePort());
  for (const host of ['n1', 'n2', 'n3']) {
    const edit = (line: string): string =>
      line.replace(/(n1|0\.0\.0\.0):9001/g, `${host}:9001`).replace('--dir data', `--dir ${host}`);
    nodes.push(start('quorate start', hosts, edit));
  }
});

afterAll(async () => {
  await Program.killAll();
});

test('a Drizzle service with only a token goes through a migration, a killed leader and a rotation', async () => {
  onTestFailed(() => console.error(output()));
  const [cert, key] = ['cluster.crt', 'cluster.key'].map((name) =>
    fs.readFileSync(join(hosts, name)),
  );
  await using operator = connect({ servers: addresses, database: 'notes', tls: { cert, key } });
  const roles = async () => (await operator.cluster.members()).map(({ role }) => role);
  await expect.poll(roles, PATIENT).toEqual(['voter', 'voter', 'voter']);
  const first = await addToken('notes-1');
  await Promise.all([deploy(0), deploy(1)]);

  const folder = join(application, 'drizzle');
  fs.writeFileSync(join(folder, '0001_author.sql'), 'ALTER TABLE `note` ADD `author` text;');
  const journal = JSON.parse(fs.readFileSync(join(folder, 'meta/_journal.json'), 'utf8'));
  const [entry] = journal.entries;
  journal.entries.push({ ...entry, idx: 1, when: entry.when + 1, tag: '0001_author' });
  fs.writeFileSync(join(folder, 'meta/_journal.json'), JSON.stringify(journal));
  expect(await start('quorate migrate check', application).finish()).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('0001_author'),
  });
  await whileWriting(() => deploy(0));

  const leader = await operator.cluster.leader({ timeoutMs: 60_000 });
  await whileWriting(() => nodes[addresses.indexOf(leader?.address ?? '')].stop('SIGKILL'));

  const second = await addToken('notes-2');
  await whileWriting(() => deploy(0));
  // The second instance has been forgotten, and loses its access.
  expect(await start('quorate token remove', hosts).finish()).toMatchObject({ code: 0 });
  await expect.poll(async () => (await request(1, '/notes'))?.status, PATIENT).toBe(500);
  await instances[1].says('UNAUTHORIZED');
  await deploy(1);
  await whileWriting(() => Promise.resolve());

  expect(
    await operator.query('SELECT count(*) AS notes, count(author) AS authors FROM note'),
  ).toEqual([{ notes: written, authors: 0 }]);
  for (const token of [first, second]) expect(output()).not.toContain(token.slice(-64));

  await Promise.all(nodes.map((node) => node.stop('SIGKILL')));
  expect((await request(0, '/readyz'))?.status).toBe(503);
});
