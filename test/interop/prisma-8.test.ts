import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { startNode } from '../../dist/index.js';
import { DropInProject } from '../support/processes/drop-in-project.ts';
import { installPackages } from '../support/processes/packages.ts';
import { freePort } from '../support/processes/processes.ts';
import { Program } from '../support/processes/program.ts';
import { PATIENT } from '../support/processes/three-nodes.ts';
import { interoperabilityRequired } from './peers.ts';

/* Prisma 8 opens SQLite through node:sqlite, which quorate/register replaces. The oracle is the same program on a file. */

const project = new DropInProject();
const { root } = project;
const installed = await installPackages(root, [
  '--ignore-scripts',
  '@prisma/orm-sqlite@8.0.0-rc.13',
]);

afterAll(() => rmSync(root, { recursive: true, force: true }));

test.skipIf(installed.code !== 0 && !interoperabilityRequired)(
  'Prisma 8 has the same results and errors under quorate/register',
  async () => {
    expect(installed).toMatchObject({ code: 0 });
    project.link();
    cpSync(fileURLToPath(new URL('prisma-8', import.meta.url)), root, { recursive: true });
    const address = `127.0.0.1:${await freePort()}`;
    const node = await startNode({ dir: join(root, 'node'), address, ...PATIENT });
    onTestFinished(() => node.close());
    await node.ready();
    const env = {
      QUORATE_SERVERS: address,
      QUORATE_STANDBY: '0',
      DO_NOT_TRACK: '1',
    };
    const run = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await new Program([process.execPath, ...args], {
        cwd: root,
        env,
      }).finish(140_000);
      expect(code, stderr).toBe(0);
      return stdout;
    };
    const onFile = await run('app.mjs', 'file.db');
    expect(onFile.match(/^failed: \w+/gm)).toEqual([
      'failed: UNIQUE',
      'failed: FOREIGN',
      'failed: UNIQUE',
    ]);
    expect(await run('--import', 'quorate/register', 'app.mjs', 'app.db')).toBe(onFile);
    const notes = await node.database('app.db').query('select text from Note order by id');
    expect(notes.map(({ text }) => text)).toEqual(['first', 'with Grace']);
  },
);
