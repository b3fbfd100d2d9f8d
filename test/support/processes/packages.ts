import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { cachedFolder } from '../launch/cache.ts';
import { type CommandResult, runCommand } from './processes.ts';

const NPM = ['npm', 'install', '--silent', '--no-audit', '--no-fund', '--prefer-offline'];
const { INSTALL_CA_CERTS, NODE_EXTRA_CA_CERTS = INSTALL_CA_CERTS } = process.env;

/** Options for a command that installs. `limitMs` is for a busy machine. */
export const INSTALLING = { limitMs: 600_000, env: { NODE_EXTRA_CA_CERTS } };

/** The ORMs that are no dependencies of the checkout. */
export const ORM_PACKAGES = [
  'typeorm@1.1.4',
  'reflect-metadata@0.2.2',
  'sequelize@6.37.8',
  'prisma@7.10.1',
  '@prisma/client@7.10.1',
];

/** With `ORM_PACKAGES`, these let an application use each of the six tools on PostgreSQL too. */
export const TOOLS_ON_POSTGRES = [
  '@prisma/adapter-pg@7.10.1',
  'drizzle-orm@0.45.4',
  'knex@3.3.0',
  'kysely@0.29.10',
  'pg@8.23.1',
];

/** Keeps `prisma generate` from contacting Prisma's servers. It does not run this binary. */
export const PRISMA_OFFLINE = {
  PRISMA_SCHEMA_ENGINE_BINARY: process.execPath,
  CHECKPOINT_DISABLE: '1',
};

/** The part of a package.json that installs the WebAssembly build of Prisma's schema engine, with a driver. */
export const PRISMA_SCHEMA_ENGINE = {
  dependencies: {
    '@prisma/adapter-better-sqlite3': '7.10.1',
    '@prisma/schema-engine-wasm': '8.1.0-2.59be4fda12412a79eeb9c2ae727b6aa723593323',
    'better-sqlite3': '13.3.0',
  },
  // Prisma's adapter asks for a version that would have to be compiled.
  overrides: { 'better-sqlite3': '13.3.0' },
};

/** Runs `prisma generate` for a schema in a directory in which Prisma is installed. */
export function generatePrismaClient(
  directory: string,
  file = 'schema.prisma',
): Promise<CommandResult> {
  const prisma = join(directory, 'node_modules/prisma/build/index.js');
  const schema = join(directory, file);
  return runCommand([process.execPath, prisma, 'generate', '--schema', schema], {
    env: PRISMA_OFFLINE,
  });
}

/** Runs `npm install` in `directory`. `args` are the packages and further options. */
export function npmInstall(directory: string, args: readonly string[]): Promise<CommandResult> {
  return runCommand([...NPM, '--prefix', directory, ...args], INSTALLING);
}

/**
 * Like `npmInstall`, but copies the result of an earlier installation with the same `args` and package.json. So they must
 * name exact versions, and no files. `compile` builds what the packages lack, and is part of that result.
 */
export async function installPackages(
  directory: string,
  args: readonly string[],
  compile?: (installation: string) => Promise<CommandResult>,
): Promise<CommandResult> {
  const file = join(directory, 'package.json');
  const manifest = existsSync(file) ? readFileSync(file, 'utf8') : '{}';
  let result: CommandResult = { code: 0, output: '' };
  try {
    const inputs = [manifest, ...args, String(compile)];
    const installation = await cachedFolder('packages', inputs, async (staged) => {
      writeFileSync(join(staged, 'package.json'), manifest);
      result = await npmInstall(staged, args);
      if (result.code === 0 && compile !== undefined) result = await compile(staged);
      if (result.code !== 0) throw new Error(result.output);
    });
    cpSync(installation, directory, { recursive: true, verbatimSymlinks: true });
  } catch (error) {
    if (result.code === 0) throw error;
  }
  return result;
}
