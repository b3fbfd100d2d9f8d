import { cpSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type QuorateNode, startNode } from '../../dist/index.js';
import { INSTALLING, installPackages } from '../support/processes/packages.ts';
import { freePort, runCommand } from '../support/processes/processes.ts';
import { PATIENT } from '../support/processes/three-nodes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { interoperabilityRequired } from './peers.ts';

/* libSQL's own clients on the HTTP port. None of their URLs ends with a slash. */

const root = directoryForFile('libsql-clients');
cpSync(fileURLToPath(new URL('libsql-clients', import.meta.url)), root, { recursive: true });

const PIP = ['python3', '-m', 'pip', 'install', '--quiet', '--disable-pip-version-check'];
const installed = await Promise.all([
  installPackages(root, ['--ignore-scripts', 'libsql@0.5.29', '@libsql/client@0.18.0']),
  runCommand([...PIP, '--target', join(root, 'python'), 'libsql==0.1.11'], INSTALLING),
]);
const missing = installed.find(({ code }) => code !== 0)?.output.trim();

test("libSQL's clients can be installed where they are required", () => {
  if (interoperabilityRequired) expect(missing).toBe(undefined);
});

describe.skipIf(missing !== undefined)(`on the HTTP port (${missing ?? 'installed'})`, () => {
  let node: QuorateNode;
  let url: string;

  beforeAll(async () => {
    const http = { address: `127.0.0.1:${await freePort()}` };
    const address = `127.0.0.1:${await freePort()}`;
    node = await startNode({ dir: join(root, 'data'), address, http, ...PATIENT });
    await node.ready();
    url = `http://${http.address}`;
  });

  afterAll(() => node.close());

  const run = (interpreter: string, file: string) =>
    runCommand([interpreter, join(root, file), url], { env: { PYTHONPATH: join(root, 'python') } });

  test.for([
    ['node', process.execPath, 'unread-rows.mjs'],
    ['python', 'python3', 'unread_rows.py'],
  ])('the client for %s goes on after reading a part of the rows', async ([name, ...program]) => {
    expect(await run(program[0], program[1])).toEqual({ code: 0, output: '' });
    const seen = await node.database(name).query('SELECT id FROM note WHERE seen');
    expect(seen.map(({ id }) => id)).toEqual([1, 2, 3, 10, 2010, 4010]);
  });

  test('@libsql/client is refused where it drops the name of the database', async () => {
    expect(await run(process.execPath, 'tenant-urls.mjs')).toEqual({ code: 0, output: '' });
    expect(await node.database('app').query('SELECT * FROM sqlite_schema')).toEqual([]);
  });
});
