import { cpSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type QuorateNode, startNode } from '../../dist/index.js';
import { copyPackage } from '../support/launch/copy-package.js';
import {
  generatePrismaClient,
  INSTALLING,
  installPackages,
  ORM_PACKAGES,
} from '../support/processes/packages.ts';
import { type CommandResult, freePort, runCommand } from '../support/processes/processes.ts';
import { Program } from '../support/processes/program.ts';
import { PATIENT } from '../support/processes/three-nodes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { interoperabilityRequired } from './peers.ts';

/* Programs that others wrote, as their registries have them. */

const root = directoryForFile('programs');
cpSync(fileURLToPath(new URL('programs', import.meta.url)), root, { recursive: true });

const PACKAGES = [
  ...ORM_PACKAGES,
  'kysely@0.29.10',
  '@mikro-orm/sql@7.3.1',
  '@libsql/client@0.18.0',
  'knex@3.3.0',
  'objection@4.4.6',
];
const PIP = ['python3', '-m', 'pip', 'install', '--quiet', '--disable-pip-version-check'];
const installed = await Promise.all([
  installPackages(root, ['--ignore-scripts', ...PACKAGES]),
  runCommand([...PIP, '--target', join(root, 'python'), 'turso-serverless==0.1.0'], INSTALLING),
]);
const missing = installed.find(({ code }) => code !== 0)?.output.trim();

let generated: Promise<CommandResult> | undefined;

function generatePrisma(): Promise<CommandResult> {
  generated ??= generatePrismaClient(root);
  return generated;
}

test('their packages can be installed where they are required', () => {
  if (interoperabilityRequired) expect(missing).toBe(undefined);
});

describe.skipIf(missing !== undefined)(`beside a node (${missing ?? 'installed'})`, () => {
  let node: QuorateNode;
  let url: string;

  beforeAll(async () => {
    const http = `127.0.0.1:${await freePort()}`;
    const address = `127.0.0.1:${await freePort()}`;
    node = await startNode({
      dir: join(root, 'node'),
      address,
      http: { address: http },
      ...PATIENT,
    });
    await node.ready();
    url = `http://${http}`;
    copyPackage(join(root, 'node_modules/quorate'), { folders: ['dist'] });
  });

  afterAll(async () => {
    await node.close();
    await Program.killAll();
  });

  const succeeded: CommandResult = { code: 0, output: '' };

  test('the client of libSQL for Python', async () => {
    const env = { PYTHONPATH: join(root, 'python') };
    expect(await runCommand(['python3', join(root, 'turso.py'), url], { env })).toEqual(succeeded);
  });

  test.for(['default', 'explicit'])('TypeORM loses no rows with %s isolation', async (kind) => {
    const command = [process.execPath, join(root, 'typeorm.mjs'), node.address, kind];
    expect(await runCommand(command)).toEqual(succeeded);
  });

  test.concurrent.for(['prisma', 'sequelize', 'mikroorm'])(
    'with %s, half a transfer never commits',
    async (orm, { expect }) => {
      if (orm === 'prisma') expect(await generatePrisma()).toMatchObject({ code: 0 });
      const command = [process.execPath, join(root, 'stray-writes.mjs'), node.address, orm];
      expect(await runCommand(command)).toEqual(succeeded);
    },
  );

  test.concurrent.for(['prisma', 'sequelize', 'sequelize-defaults', 'typeorm'])(
    'with %s, concurrent transactions overlap and report their conflicts',
    async (orm, { expect }) => {
      if (orm === 'prisma') expect(await generatePrisma()).toMatchObject({ code: 0 });
      const command = [process.execPath, join(root, 'concurrent.mjs'), node.address, orm];
      expect(await runCommand(command)).toEqual(succeeded);
    },
  );

  test.for(['http', 'ws'])("BEGIN CONCURRENT with libSQL's clients over %s", async (scheme) => {
    const command = [process.execPath, join(root, 'hrana.mjs'), new URL(url).host, scheme];
    expect(await runCommand(command)).toEqual(succeeded);
  });

  test('Objection recognises each violated constraint', async () => {
    const command = [process.execPath, join(root, 'objection.mjs'), node.address];
    expect(await runCommand(command)).toEqual(succeeded);
  });

  test('Kysely learns that an error has ended its transaction', async () => {
    const command = [process.execPath, join(root, 'kysely.mjs'), node.address];
    expect(await runCommand(command)).toEqual(succeeded);
  });

  test.for(['0.28.18', '0.29.9'])('Kysely %s is refused at the import', async (version) => {
    const project = join(root, `kysely-${version}`);
    expect(await installPackages(project, [`kysely@${version}`])).toMatchObject({ code: 0 });
    copyPackage(join(project, 'node_modules/quorate'));
    for (const file of ['quorate-kysely.js', 'quorate-kysely.cjs']) {
      const entry = join(project, 'node_modules/quorate/dist/app', file);
      expect(await runCommand([process.execPath, entry])).toMatchObject({
        code: 1,
        output: expect.stringContaining('needs Kysely 0.29.10 or newer'),
      });
    }
  });
});
