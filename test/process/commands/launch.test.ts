import fs from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import manifest from '../../../package.json' with { type: 'json' };
import { PROGRAM, Program } from '../../support/processes/program.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* What happens before a command or an application runs: the check of Node's version, and the compile cache. */

const CHECKOUT = fileURLToPath(new URL('../../..', import.meta.url));
const root = directoryForFile('launch');

describe('on an older Node', () => {
  const oldest = Number(manifest.engines.node.replace('>=', ''));
  const older = `${oldest - 1}.9.0`;
  const sentence = `Quorate needs Node ${oldest} or newer, but this is Node ${older}.`;
  const entries = Object.keys(manifest.exports)
    .filter((path) => path !== './package.json')
    .map((path) => `quorate${path.slice(1)}`);

  /** Runs Node with other values in `process.versions`. */
  function run(versions: object, ...args: string[]) {
    const value = JSON.stringify({ ...process.versions, ...versions });
    const setUp = `data:text/javascript,Object.defineProperty(process, 'versions', { value: ${value} })`;
    return new Program([process.execPath, '--import', setUp, ...args], { cwd: CHECKOUT }).finish();
  }

  test('the command prints one sentence', async () => {
    const ended = await run({ node: older }, PROGRAM, '--version');
    expect(ended).toMatchObject({ code: 1, stdout: '', stderr: `quorate: ${sentence}\n` });
  });

  test.each(entries)('loading %s throws that sentence', async (entry) => {
    for (const load of ['require', 'import']) {
      const ended = await run({ node: older }, '--eval', `${load}('${entry}')`);
      expect(ended).toMatchObject({
        code: 1,
        stderr: expect.stringContaining(`Error: ${sentence}`),
      });
    }
  });

  test.each(['bun', 'deno'])('%s may report any version of Node', async (runtime) => {
    const ended = await run({ node: older, [runtime]: '9.0.0' }, PROGRAM, '--version');
    expect(ended).toMatchObject({ code: 0, stdout: expect.stringContaining(manifest.version) });
  });
});

describe.runIf(process.platform !== 'win32')('the compile cache', () => {
  /** Runs the command with a cache directory that `prepare` has changed. Returns the files that it has then. */
  async function cachedFiles(prepare: (cache: string) => void): Promise<string[]> {
    const cache = fs.mkdtempSync(join(root, 'cache-'));
    prepare(cache);
    const env = { XDG_CACHE_HOME: cache, NODE_COMPILE_CACHE: undefined };
    const ended = await new Program([process.execPath, PROGRAM, '--version'], { env }).finish();
    expect(ended).toMatchObject({ code: 0, stderr: '' });
    const entries = fs.readdirSync(cache, { recursive: true, withFileTypes: true });
    return entries.filter((entry) => entry.isFile()).map(({ name }) => name);
  }

  test('is filled in a private directory', async () => {
    expect(await cachedFiles(() => undefined)).not.toEqual([]);
  });

  test('is not used where others could replace it or write to it', async () => {
    expect(await cachedFiles((cache) => fs.chmodSync(cache, 0o777))).toEqual([]);
    const open = (cache: string): void => {
      fs.mkdirSync(join(cache, 'quorate'));
      fs.chmodSync(join(cache, 'quorate'), 0o1777);
    };
    expect(await cachedFiles(open)).toEqual([]);
  });

  test.runIf(process.getuid?.() === 0)("is not used in another account's directory", async () => {
    expect(await cachedFiles((cache) => fs.chownSync(cache, 65534, 65534))).toEqual([]);
  });
});
