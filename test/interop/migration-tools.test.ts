import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { IS_FULL_RUN } from '../support/full-run.ts';
import { copyPackage } from '../support/launch/copy-package.js';
import {
  INSTALLING,
  installPackages,
  PRISMA_SCHEMA_ENGINE,
} from '../support/processes/packages.ts';
import { freePort, runCommand } from '../support/processes/processes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { interoperabilityRequired } from './peers.ts';

/*
 * Migrations that real tools write must do on filled tables what they do in the tool (`migration-tools/compare.mjs`).
 * QUORATE_SEED and QUORATE_RUNS choose the histories. QUORATE_CHECKOUT names another built checkout to test.
 */

const checkout = fileURLToPath(new URL('../..', import.meta.url));
const {
  QUORATE_SEED = '1',
  QUORATE_RUNS = IS_FULL_RUN ? '20' : '3',
  QUORATE_CHECKOUT = checkout,
} = process.env;
const NODE = [process.execPath, '--no-warnings'];
const MIGRATIONS_PER_HISTORY = 5;
/** For a busy machine. A history needs less than a second of CPU. */
const LIMIT_MS = 240_000 + 10_000 * Number(QUORATE_RUNS);
const PACKAGE = {
  ...PRISMA_SCHEMA_ENGINE,
  dependencies: {
    ...PRISMA_SCHEMA_ENGINE.dependencies,
    'drizzle-kit': '0.31.11',
    'drizzle-orm': '0.45.4',
    knex: '3.3.0',
    kysely: '0.29.10',
    sequelize: '6.37.8',
    typeorm: '1.1.4',
    typescript: '7.1.2',
    ws: '8.23.4',
  },
};

const root = directoryForFile('migration-tools');
writeFileSync(join(root, 'package.json'), JSON.stringify(PACKAGE));
const installed = await installPackages(root, ['--ignore-scripts', '--legacy-peer-deps']);
cpSync(fileURLToPath(new URL('migration-tools', import.meta.url)), root, { recursive: true });
copyPackage(join(root, 'node_modules/quorate'), { checkout: QUORATE_CHECKOUT });

test
  .skipIf(installed.code !== 0 && !interoperabilityRequired)
  .each(['typeorm', 'typeorm-classes', 'drizzle', 'prisma', 'knex', 'kysely', 'sequelize'])(
  'the histories of %s end as on plain SQLite',
  async (tool) => {
    expect(installed).toMatchObject({ code: 0 });
    const program = [...NODE, join(root, 'compare.mjs')];
    const args = [
      `127.0.0.1:${await freePort()}`,
      join(checkout, 'dist'),
      QUORATE_SEED,
      QUORATE_RUNS,
      tool,
    ];
    const { code, output } = await runCommand([...program, ...args], {
      ...INSTALLING,
      limitMs: LIMIT_MS,
    });
    expect(code, output).toBe(0);
    const reports: { fault?: unknown }[] = output
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    expect(reports.filter(({ fault }) => fault)).toEqual([]);
    expect(reports).toHaveLength(MIGRATIONS_PER_HISTORY * Number(QUORATE_RUNS));
  },
  LIMIT_MS,
);

test.skipIf(installed.code !== 0 && !interoperabilityRequired)(
  "TypeORM's generated and hand-written files run as they are, and end as on plain SQLite",
  async () => {
    const program = join(root, 'typeorm-folders.mjs');
    const { code, output } = await runCommand(
      [...NODE, program, `127.0.0.1:${await freePort()}`, join(checkout, 'bin/quorate.js')],
      INSTALLING,
    );
    expect(code, output).toBe(0);
    expect(output).toContain('kept');
  },
  LIMIT_MS,
);

test.skipIf(installed.code !== 0 && !interoperabilityRequired)(
  "the manual's schemas survive a rebuild by TypeORM and by drizzle-kit",
  async () => {
    const program = [join(root, 'recipes.mjs'), join(checkout, 'docs')];
    const { code, output } = await runCommand([...NODE, ...program], INSTALLING);
    expect(code, output).toBe(0);
    expect(output).toContain('all are rebuilt');
  },
  LIMIT_MS,
);

test.skipIf(installed.code !== 0 && !interoperabilityRequired)(
  "the advice on Prisma's JSON defaults and rebuilds gives the rows and the schema that Prisma expects",
  async () => {
    const program = [join(root, 'prisma-advice.mjs'), join(checkout, 'bin/quorate.js')];
    const { code, output } = await runCommand([...NODE, ...program], INSTALLING);
    expect(code, output).toBe(0);
    expect(output).toContain('all advice holds');
  },
  LIMIT_MS,
);
