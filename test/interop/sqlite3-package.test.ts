import { cpSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type QuorateNode, startNode } from '../../dist/index.js';
import { installPackages } from '../support/processes/packages.ts';
import { type CommandResult, freePort, runCommand } from '../support/processes/processes.ts';
import { runsOr } from '../support/seeds.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { interoperabilityRequired } from './peers.ts';

/* quorate/sqlite3 beside the package that it replaces. QUORATE_RUNS sets the number of seeds. */

const SEEDS = runsOr(5);
/** For a busy machine. The compiler needs 25 s of CPU. */
const BUILD_LIMIT_MS = 600_000;

const root = directoryForFile('sqlite3-package');
const build = fileURLToPath(new URL('../../dist', import.meta.url));
cpSync(fileURLToPath(new URL('sqlite3-package', import.meta.url)), root, { recursive: true });

/**
 * The package's own script would download a binary or Node's headers, which are not in npm's registry. So it is compiled
 * here, with the headers of the running Node, and without optimisation, which would take minutes.
 */
async function compile(installation: string): Promise<CommandResult> {
  const command = [
    process.execPath,
    join(installation, 'node_modules/node-gyp/bin/node-gyp.js'),
    'rebuild',
    '--loglevel=error',
    `--directory=${join(installation, 'node_modules/sqlite3')}`,
    `--nodedir=${join(process.execPath, '../..')}`,
  ];
  const env = { CFLAGS: '-O0 -w', CXXFLAGS: '-O0 -w' };
  return await runCommand(command, { env, limitMs: BUILD_LIMIT_MS });
}

const packages = ['sqlite3@6.0.1', 'node-gyp@13.2.0', 'sequelize@6.37.8'];
const { code, output } = await installPackages(root, ['--ignore-scripts', ...packages], compile);
const missing = code === 0 ? undefined : output.trim().slice(-2000);

test('the package sqlite3 can be built where it is required', () => {
  if (interoperabilityRequired) expect(missing).toBe(undefined);
});

describe.skipIf(missing !== undefined)(`beside the package (${missing ?? 'built'})`, () => {
  let node: QuorateNode;

  beforeAll(async () => {
    const address = `127.0.0.1:${await freePort()}`;
    node = await startNode({ temporary: true, address });
    await node.ready();
  });

  afterAll(() => node.close());

  const run = (program: string): Promise<CommandResult> =>
    runCommand([process.execPath, join(root, program), node.address, build, `${SEEDS}`], {
      limitMs: 240_000,
    });

  test.each(['calls.mjs', 'sequelize.mjs'])('%s has the same results and errors', async (name) => {
    const result = await run(name);
    expect(result).toEqual({ code: 0, output: expect.stringMatching(/^\{.*\}\n$/) });
    // Both would also agree if nearly every step failed.
    const { steps, failed } = JSON.parse(result.output);
    expect(failed).toBeGreaterThan(0);
    expect(failed).toBeLessThan(steps / 2);
  });

  test("with the manual's recipe, no concurrent transaction of Sequelize fails", async () => {
    expect(await run('concurrent.mjs')).toEqual({ code: 0, output: '' });
  });

  test('with driverDefaults, every kind of value is bound as in the package', async () => {
    expect(await run('values.mjs')).toEqual({ code: 0, output: '' });
  });

  test('the differences are those that the manual lists', async () => {
    expect(await run('differences.mjs')).toEqual({ code: 0, output: '' });
  });
});
