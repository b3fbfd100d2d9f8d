import {
  appendFileSync,
  cpSync,
  mkdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { QuorateNode } from '../../../dist/index.js';
import { DropInProject } from '../../support/processes/drop-in-project.ts';
import { freeAddress } from '../../support/processes/processes.ts';
import { Program, startInProcess, stopAll } from '../../support/processes/program.ts';

/* An application finds its data after each ordinary kind of deployment, without any setting. */

const project = new DropInProject().link();
const at = (path: string): string => join(project.root, path);
let node: QuorateNode;

beforeAll(async () => {
  node = await startInProcess(at('node'));
});

afterAll(async () => {
  await stopAll();
  rmSync(project.root, { recursive: true });
});

/** Installs a program that adds a row and prints the number of rows. `file` is the expression for its file. */
function install(directory: string, file: string, name = 'shop'): void {
  mkdirSync(at(directory), { recursive: true });
  writeFileSync(at(`${directory}/package.json`), JSON.stringify({ name }));
  writeFileSync(
    at(`${directory}/index.js`),
    `const db = require('better-sqlite3')(${file}).exec('CREATE TABLE IF NOT EXISTS t (x)');
    console.log(db.prepare('INSERT INTO t VALUES (1)').run().lastInsertRowid);`,
  );
}

/** Makes a program differ from all others, as a new release does. */
function revise(directory: string): void {
  appendFileSync(at(`${directory}/index.js`), `// ${directory}`);
}

async function run(directory: string, cwd = directory, variables = {}) {
  mkdirSync(at(cwd), { recursive: true });
  const command = [process.execPath, '--require', 'quorate/register', at(`${directory}/index.js`)];
  const env = { QUORATE_SERVERS: node.address, QUORATE_STANDBY: '0', ...variables };
  const { stdout, stderr } = await new Program(command, { cwd: at(cwd), env }).finish();
  return { rows: Number(stdout), stderr };
}

function finding(rows: number, logged = ''): unknown {
  return { rows, stderr: expect.stringContaining(logged) };
}

test('a deployment may delete the placeholder, put a copy back, or replace the directory', async () => {
  install('clean', "'clean.db'");
  await run('clean');
  rmSync(at('clean/clean.db'));
  expect(await run('clean')).toEqual(finding(2, 'already has tables'));
  cpSync(at('clean/clean.db'), at('saved'));
  renameSync(at('saved'), at('clean/clean.db'));
  expect(await run('clean')).toEqual(finding(3, 'NO DATA HAS BEEN RESTORED'));
  rmSync(at('clean'), { recursive: true });
  install('clean', "'clean.db'");
  expect(await run('clean')).toEqual(finding(4));
});

test('an image may contain the placeholder of another cluster', async () => {
  const other = await startInProcess(at('other-node'));
  install('build', "'image.db'");
  await run('build', 'build', { QUORATE_SERVERS: other.address });
  cpSync(at('build'), at('image'), { recursive: true });
  expect(await run('image')).toEqual(finding(1, 'NO DATA HAS BEEN RESTORED'));
});

test('a script, or a copy of it, may run in several working directories', async () => {
  for (const directory of ['original', 'copy']) install(directory, "'instances.db'", '');
  await run('original', 'first');
  expect(await run('original', 'second')).toEqual(finding(2, 'are both the database'));
  expect(await run('copy')).toEqual(finding(3, 'are both the database'));
});

test('the same path of another script is refused, until a setting says what is meant', async () => {
  install('script', "'notes.db'");
  install('another', "'./notes.db'");
  await run('script', 'one');
  expect(await run('another', 'two')).toEqual(finding(0, 'set QUORATE_ROOT'));
  expect(await run('another', 'two', { QUORATE_ROOT: '.' })).toEqual(finding(2));
  expect(await run('another', 'three', { QUORATE_FILES: 'other=notes.db' })).toEqual(finding(1));
  expect(await run('script', 'one')).toEqual(finding(3));
});

test('a single embedded node does not make two scripts one application', async () => {
  const address = await freeAddress();
  const single = {
    QUORATE_SERVERS: undefined,
    QUORATE_DIR: at('single'),
    QUORATE_ADDRESS: address,
    QUORATE_PEERS: address,
  };
  install('mine', "'single.db'");
  install('yours', "'./single.db'");
  expect(await run('mine', 'here', single)).toEqual(finding(1));
  expect(await run('yours', 'there', single)).toEqual(finding(0, 'set QUORATE_ROOT'));
});

test('two installations share a database only if their packages have the same name', async () => {
  for (const directory of ['blue', 'green']) install(directory, "'colour.db'");
  install('red', "'colour.db'", 'blog');
  await run('blue');
  revise('green');
  expect(await run('green')).toEqual(finding(2, 'are both the database'));
  expect(await run('red')).toEqual(finding(0, 'would both be'));
  for (const directory of ['left', 'right']) install(directory, "__dirname + '/side.db'", '');
  await run('left', '.');
  expect(await run('right', '.')).toEqual(finding(0, 'would both be'));
});

test('a directory that has moved and left a link behind is not a second one', async () => {
  install('before', "'moved.db'", '');
  await run('before');
  renameSync(at('before'), at('after'));
  symlinkSync(at('after'), at('before'), 'junction');
  revise('after');
  expect(await run('before')).toEqual(finding(2));
});

test('releases may share their program', async () => {
  install('tool', "'tool.db'");
  await run('tool', 'site/releases/1');
  revise('tool');
  expect(await run('tool', 'site/releases/2')).toEqual(finding(2));
});

test.each([
  ['inside', 'inside/current', {}],
  ['outside', '.', {}],
  ['selected', '.', { QUORATE_FILES: '/**' }],
])('releases behind a link share their database: %s', async (site, cwd, variables) => {
  const current = `${site}/current`;
  for (const release of [1, 2, 3]) {
    const directory = `${site}/releases/${release}`;
    // The last release begins as a copy of the one before, when the first is gone.
    if (release === 3) {
      rmSync(at(`${site}/releases/1`), { recursive: true });
      cpSync(at(`${site}/releases/2`), at(directory), { recursive: true });
    }
    install(directory, `__dirname + '/${site}.db'`, site === 'inside' ? '' : 'shop');
    revise(directory);
    rmSync(at(current), { force: true, recursive: true });
    symlinkSync(at(directory), at(current), 'junction');
    expect(await run(current, cwd, variables)).toEqual(finding(release));
  }
});

test('the files of two applications, or of two tenants with a package.json, stay apart', async () => {
  for (const name of ['web', 'mail']) install(name, "__dirname + '/own.db'", name);
  await run('web', '.');
  expect(await run('mail', '.')).toEqual(finding(0, 'would both be'));
  for (const directory of ['host', 'host/ada', 'host/bob']) install(directory, 'process.env.FILE');
  await run('host', 'host', { FILE: 'ada/store.db' });
  expect(await run('host', 'host', { FILE: 'bob/store.db' })).toEqual(finding(0, 'would both be'));
});
