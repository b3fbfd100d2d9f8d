import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, expect, test } from 'vitest';
import { shellCommand } from '../../../src/common/base/index.ts';
import {
  PROGRAM,
  Program,
  quorateInProcess,
  startProgram,
} from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* Follows docs/operate/lost-key.md for a single node, whose memory has the last copy of its key. */

const PAGE = readFileSync(new URL('../../../docs/operate/lost-key.md', import.meta.url), 'utf8');
const root = directoryForFile('lost-key');

afterAll(async () => {
  await Program.killAll();
});

/** Returns the first commands below a heading. */
function commandsOf(heading: string, address: string): string {
  const [, rest] = PAGE.split(`# ${heading}`);
  return rest.split(/```(?:sh)?\n/)[1].replaceAll('n1:9001', address);
}

async function inShell(script: string): Promise<void> {
  const alias = shellCommand`quorate() { ${process.execPath} ${PROGRAM} "$@"; }`;
  const shell = new Program(['bash', '-ec', `${alias}\n${script}`], { cwd: root });
  expect(await shell.finish(240_000)).toMatchObject({ code: 0 });
}

test('the data and the tokens survive the loss of the key', async () => {
  const [data, oldKey, newKey] = ['data', 'old.key', 'new.key'].map((name) => join(root, name));
  writeFileSync(oldKey, '5a3c'.repeat(16));
  const { program, address } = await startProgram(data, ['--key-file', oldKey]);
  const output = async (...args: string[]): Promise<string> =>
    (await quorateInProcess([...args, '-s', address])).stdout;
  await output('shell', 'shop', "create table item as select 'lamp' as name");
  await output('token', 'add', 'reports', 'shop');
  rmSync(oldKey);

  await inShell(`${commandsOf('The key of a data directory', address)}declare -p NAMES > names`);
  await program.stop();
  await inShell(`. ./names\n${commandsOf('If too few nodes are running', address)}`);

  await startProgram(data, ['--key-file', newKey], address);
  expect(await output('shell', 'shop', 'select name from item')).toContain('lamp');
  expect(await output('token', 'list')).toContain('reports');
});
