// Checks the package with publint and are-the-types-wrong, and runs the client in Bun and Deno. Called by
// pack-check.js, in a project with the installed package.
import { throws } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freeAddress } from '../../../test/support/launch/free-port.js';
import { startNodeProcess } from '../../../test/support/launch/program.js';
import { run } from './run-program.js';

export const LINTERS = ['publint@0.3.25', '@arethetypeswrong/cli@0.18.6'];
export const RUNTIMES = ['bun@1.5.0', 'deno@2.9.11'];

const CLIENT = `
import { connect } from 'quorate/client';
const db = connect({ servers: [process.argv[2]], database: 'app' });
const two = await db.transaction(async (tx) => (await tx.first('SELECT ? + 1 AS two', [1])).two);
await db.close();
if (two !== 2) throw new Error('wrong row');
`;

/** Bun cannot use `quorate/register`, whose refusal advises this import. */
const DRIVER = `
import { DatabaseSync } from 'quorate/node-sqlite';
if (new DatabaseSync('driver.db').prepare('SELECT ? + 1 AS two').get(1).two !== 2) throw new Error('wrong row');
`;

/** `tool` returns the path of a program of `LINTERS`. */
export function lintPackage(project, archive, tool) {
  run(tool('publint'), [archive, '--strict'], project);
  // This profile leaves out `moduleResolution: node10`, which does not read `exports`.
  run(tool('attw'), [archive, '--profile', 'node16'], project);
  console.log('package: publint and are-the-types-wrong find nothing');
}

/** `tool` returns the path of a program of `RUNTIMES`. */
export async function runClients(project, tool) {
  writeFileSync(join(project, 'client.mjs'), CLIENT);
  writeFileSync(join(project, 'driver.mjs'), DRIVER);
  const address = await freeAddress();
  const flags = ['--dir', join(project, 'data-clients'), '--address', address];
  const command = [join(project, 'node_modules', '.bin', 'quorate')];
  const node = await startNodeProcess(flags, { command });
  try {
    run(tool('bun'), ['client.mjs', address], project);
    run(tool('deno'), ['run', '-A', '--node-modules-dir=manual', 'client.mjs', address], project);
    console.log('client: works in Bun and Deno');
    const cluster = { QUORATE_SERVERS: address, QUORATE_STANDBY: '0' };
    const registered = ['--preload', 'quorate/register', 'driver.mjs'];
    throws(() => run(tool('bun'), registered, project, cluster), /import quorate\/better-sqlite3/);
    run(tool('bun'), ['driver.mjs'], project, cluster);
    console.log('Bun: refuses quorate/register, and works with an imported driver');
  } finally {
    await node.stop();
  }
}
