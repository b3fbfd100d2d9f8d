// A node in a process with limits, with another user's files, or with an application that takes what both need.
import { chmodSync, chownSync, mkdtempSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, describe, expect, test } from 'vitest';
import { freePort } from '../../support/processes/processes.ts';
import { type Finished, PROGRAM, Program, startProgram } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const APPLICATION = fileURLToPath(new URL('application.mjs', import.meta.url));
const KIB_PER_GIB = 2 ** 20;
const NOBODY = 65_534;
const IS_ROOT = process.getuid?.() === 0;

const root = directoryForFile('shared');
afterAll(async () => {
  await Program.killAll();
});

const newDirectory = (): string => mkdtempSync(join(root, 'node-'));
const newAddress = async (): Promise<string> => `127.0.0.1:${await freePort()}`;

/** Runs Node through a shell, whose `script` must end by running "$@". */
function nodeIn(script: string, args: readonly string[]): Program {
  return new Program(['sh', '-c', script, 'sh', process.execPath, ...args]);
}

async function application(trouble: string, limit = 'true'): Promise<Finished> {
  const args = [APPLICATION, trouble, newDirectory(), await newAddress()];
  return await nodeIn(`${limit}; exec "$@"`, args).finish();
}

describe.runIf(process.platform === 'linux')('an embedded node', () => {
  test('says that the file descriptors are used up, and goes on afterwards', async () => {
    const { stdout, stderr } = await application('descriptors', 'ulimit -n 512');
    expect(stdout, stderr).toMatch(/^done\ndone\n.*short of file descriptors/s);
  });

  test('reads its page file without a free descriptor, also without threads', async () => {
    const { stdout, stderr } = await application('inline', 'ulimit -n 512');
    expect(stdout, stderr).toBe('done\n');
  });

  test('commits and closes while the thread pool does nothing', async () => {
    const { stdout, stderr } = await application('pool');
    expect(stdout, stderr).toBe('done\n');
  });

  test('does not start if ulimit -v would end it at its first query', async () => {
    const { code, stderr } = await application('none', `ulimit -v ${26 * KIB_PER_GIB}`);
    expect(code).toBe(1);
    expect(stderr).toContain('ulimit -v unlimited');
  });

  test('works under a ulimit -v that leaves it enough', async () => {
    const { stdout, stderr } = await application('none', `ulimit -v ${100 * KIB_PER_GIB}`);
    expect(stdout, stderr).toBe('done\n'.repeat(4));
  });
});

describe.runIf(process.platform === 'linux')('quorate start', () => {
  test('drops and counts the lines that its log cannot take', async () => {
    const [address, http] = [await newAddress(), await newAddress()];
    const args = [PROGRAM, 'start', '--dir', newDirectory(), '--address', address, '--http', http];
    const program = nodeIn('exec "$@" >/dev/full 2>&1', args);
    const metrics = async (): Promise<string> => (await fetch(`http://${http}/metrics`)).text();
    await expect.poll(metrics).toMatch(/^quorate_is_leader 1/m);
    await expect.poll(metrics).toMatch(/^quorate_log_messages_dropped_total [1-9]/m);
    expect((await program.stop()).code).toBe(0);
  });

  test.each(['the directory', 'its files', 'its log'])(
    'names the remedy if it may not use %s, as after a start with sudo',
    async (what) => {
      const directory = newDirectory();
      const { program, address } = await startProgram(directory);
      await program.stop();
      const names = readdirSync(directory).filter((name) => what !== 'its log' || /^\d/.test(name));
      const paths =
        what === 'the directory' ? [directory] : names.map((name) => join(directory, name));
      // Another user may be unable to read this checkout. So root gives the files away, and gives up its privileges.
      for (const path of paths) {
        if (IS_ROOT) chownSync(path, NOBODY, NOBODY);
        else chmodSync(path, 0);
      }
      const unprivileged = IS_ROOT ? 'setpriv --bounding-set=-all --inh-caps=-all' : '';
      const args = [PROGRAM, 'start', '--dir', directory, '--address', address];
      const { code, stderr } = await nodeIn(`exec ${unprivileged} "$@"`, args).finish();
      chmodSync(directory, 0o700);
      expect(code).toBe(1);
      expect(stderr).toMatch(/EACCES.*chown -R/);
    },
  );
});
