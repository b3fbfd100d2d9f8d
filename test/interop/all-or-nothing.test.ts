import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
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
import { freePort, runCommand } from '../support/processes/processes.ts';
import { Program } from '../support/processes/program.ts';
import { PATIENT } from '../support/processes/three-nodes.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { interoperabilityRequired } from './peers.ts';
import { postgresProblem, startPostgres } from './postgres.ts';

/* A transaction through an ORM is all or nothing, in both modes. The oracle is the same ORM on PostgreSQL. */

const PACKAGES = [
  ...ORM_PACKAGES,
  '@mikro-orm/core@7.2.5',
  '@mikro-orm/postgresql@7.2.5',
  '@mikro-orm/sql@7.2.5',
  '@prisma/adapter-pg@7.10.1',
  'cls-hooked@4.2.2',
  'drizzle-orm@0.45.4',
  'knex@3.3.0',
  'kysely@0.29.10',
  'pg@8.23.1',
];

const UNCHANGED = { balances: [100, 100], notes: [] };
const DOUBLED_WRITE = {
  situation: 'a branch writes after the rollback',
  wrong: { seen: 'succeeded', balances: [90, 120], notes: [] },
  right: { seen: 'failed', balances: [90, 110], notes: [] },
};
const LOST_INSERT = {
  situation: 'a retry saves the same object',
  wrong: { ...UNCHANGED, notes: ['other'] },
  right: { ...UNCHANGED, notes: ['mine', 'other'] },
};

/** Each ORM, with what it gets wrong on PostgreSQL. Quorate must not copy that. */
const ORMS = {
  drizzle: [DOUBLED_WRITE],
  knex: [],
  kysely: [],
  mikroorm: [],
  prisma: [],
  sequelize: [LOST_INSERT],
  'sequelize-cls': [DOUBLED_WRITE, LOST_INSERT],
  typeorm: [],
};

const checkout = fileURLToPath(new URL('../..', import.meta.url));
const NODE_24 = [join(checkout, '.ci/node'), '24', 'node'];
const root = directoryForFile('all-or-nothing');
const postgresData = directoryForFile('postgres');

async function installationProblem(): Promise<string | undefined> {
  const installed = await Promise.all([
    runCommand([...NODE_24, '--version'], INSTALLING),
    installPackages(root, ['--ignore-scripts', '--legacy-peer-deps', ...PACKAGES]),
  ]);
  return installed.find(({ code }) => code !== 0)?.output.trim();
}

/** A Prisma client is generated for one kind of database. */
async function generatePrismaClients(): Promise<void> {
  const schema = readFileSync(join(root, 'schema.prisma'), 'utf8');
  for (const provider of ['sqlite', 'postgresql']) {
    const file = join(provider, 'schema.prisma');
    mkdirSync(join(root, provider));
    writeFileSync(join(root, file), schema.replace('sqlite', provider));
    expect(await generatePrismaClient(root, file)).toMatchObject({ code: 0 });
  }
}

const missing = postgresProblem ?? (await installationProblem());

test('PostgreSQL and the ORMs are installed where they are required', () => {
  if (interoperabilityRequired) expect(missing).toBe(undefined);
});

describe.skipIf(missing !== undefined)(`beside PostgreSQL (${missing ?? 'installed'})`, () => {
  let node: QuorateNode;
  let postgres: Awaited<ReturnType<typeof startPostgres>>;

  beforeAll(async () => {
    cpSync(join(checkout, 'test/interop/all-or-nothing'), root, { recursive: true });
    copyPackage(join(root, 'node_modules/quorate'));
    postgres = await startPostgres(postgresData);
    const address = `127.0.0.1:${await freePort()}`;
    node = await startNode({ dir: join(root, 'node'), address, ...PATIENT });
    await node.ready();
  });

  afterAll(async () => {
    await Promise.all([node?.close(), postgres?.stop()]);
    await Program.killAll();
  });

  test.for(Object.entries(ORMS))('%s', async ([orm, faults]) => {
    if (orm === 'prisma') await generatePrismaClients();
    const command = [...NODE_24, 'main.mjs', orm, postgres.url, node.address];
    const { code, stderr } = await new Program(command, { cwd: root }).finish(240_000);
    expect(code, stderr).toBe(0);
    const report = JSON.parse(readFileSync(join(root, `${orm}.json`), 'utf8'));
    const expected = report.postgres.compared;
    // Both engines would also agree if a situation itself were broken.
    expect(JSON.stringify(expected)).not.toContain('"error"');
    for (const { situation, wrong, right } of faults) {
      expect(expected[situation]).toEqual(wrong);
      expected[situation] = right;
    }
    for (const mode of ['write', 'concurrent']) {
      const { compared, withoutTrace } = report[mode];
      expect.soft(compared, mode).toEqual(expected);
      for (const [situation, result] of Object.entries(withoutTrace))
        expect.soft(result, `${mode}: ${situation}`).toEqual(UNCHANGED);
    }
  });
});
