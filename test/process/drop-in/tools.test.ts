import { existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterAll, expect, test } from 'vitest';
import { DropInProject } from '../../support/processes/drop-in-project.ts';
import { freeAddress } from '../../support/processes/processes.ts';
import { PROGRAM, Program } from '../../support/processes/program.ts';

/* Commands in a container whose NODE_OPTIONS load quorate/register into every process of Node. */

const project = new DropInProject().link();
const address = await freeAddress();
const env = {
  NODE_OPTIONS: `--require ${join(project.root, 'node_modules/quorate/dist/app/quorate-register.cjs')}`,
  QUORATE_STANDBY: '1',
  QUORATE_DIR: 'data',
  QUORATE_ADDRESS: address,
  QUORATE_PEERS: address,
  npm_config_offline: 'true',
  npm_config_update_notifier: 'false',
};
/** The application runs in another directory, for as long as the project exists. */
const scripts = {
  status: `quorate status -s ${address}`,
  start: `cd node_modules && node -e "console.log('active'); setInterval(() => fs.existsSync('../package.json') || process.exit(), 50)"`,
};
const COMMAND = join(project.root, 'node_modules/.bin/quorate');
writeFileSync(join(project.root, 'package.json'), JSON.stringify({ scripts }));
mkdirSync(join(project.root, 'node_modules/.bin'));
symlinkSync(PROGRAM, COMMAND);

afterAll(async () => {
  await Program.killAll();
  rmSync(project.root, { recursive: true });
});

const start = (command: readonly string[], variables = {}): Program =>
  new Program(command, { cwd: project.root, env: { ...env, ...variables } });

test("the command neither runs the application's node nor needs its settings", async () => {
  for (const QUORATE_STANDBY of ['1', undefined]) {
    const finished = await start([process.execPath, COMMAND, '--version'], {
      QUORATE_STANDBY,
    }).finish();
    expect(finished).toMatchObject({ code: 0, stderr: '' });
  }
  expect(existsSync(join(project.root, 'data'))).toBe(false);
});

test('the command does not stand by, also through npx and a script, but the application does', async () => {
  const active = start(['npm', 'start', '--silent']);
  await active.says('active');
  expect(existsSync(join(project.root, 'data'))).toBe(true);
  for (const command of [
    [process.execPath, COMMAND, 'status', '-s', address],
    ['npx', '--no', 'quorate', 'status', '-s', address],
    ['npm', 'run', 'status'],
  ]) {
    const { code, stdout, stderr } = await start(command).finish();
    expect([code, stdout], stderr).toEqual([0, expect.stringContaining(address)]);
  }
  const standby = start([process.execPath, '-e', "console.log('active')"]);
  await standby.says('standing by');
  expect(standby.stdout).toBe('');
  await standby.stop('SIGKILL');
  rmSync(join(project.root, 'package.json'));
  expect(await active.finish()).toMatchObject({ code: 0 });
});
