import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type QuorateNode, startNode } from '../../dist/index.js';
import {
  type BankRequest,
  type BankState,
  drawRequests,
  stateAfter,
} from '../support/adapters/bank-requests.ts';
import { copyPackage } from '../support/launch/copy-package.js';
import { freeAddresses } from '../support/launch/free-port.js';
import { startNodeProcess } from '../support/launch/program.js';
import { caughtUp, votersAmong } from '../support/processes/members.ts';
import {
  generatePrismaClient,
  installPackages,
  ORM_PACKAGES,
  TOOLS_ON_POSTGRES,
} from '../support/processes/packages.ts';
import { freePort } from '../support/processes/processes.ts';
import { Program } from '../support/processes/program.ts';
import { PATIENT } from '../support/processes/three-nodes.ts';
import { seedsOr } from '../support/seeds.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { interoperabilityRequired } from './peers.ts';
import { postgresProblem, startPostgres } from './postgres.ts';

/* A transaction through an ORM is all or nothing, in both modes. The oracle is the same ORM on PostgreSQL. */

const PACKAGES = [
  ...ORM_PACKAGES,
  ...TOOLS_ON_POSTGRES,
  '@mikro-orm/core@7.3.1',
  '@mikro-orm/postgresql@7.2.16',
  '@mikro-orm/sql@7.3.1',
  'cls-hooked@4.2.2',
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

const SET_UPS = ['drizzle', 'knex', 'kysely', 'prisma', 'sequelize', 'typeorm'];

interface BankReport {
  readonly failed: readonly (BankRequest & { readonly error: string })[];
  readonly stored: BankState;
  /** After the requests that a failover has failed were sent again. */
  readonly final: BankState;
}

const checkout = fileURLToPath(new URL('../..', import.meta.url));
const root = directoryForFile('all-or-nothing');
const postgresData = directoryForFile('postgres');

async function installationProblem(): Promise<string | undefined> {
  const options = ['--ignore-scripts', '--legacy-peer-deps'];
  const { code, output } = await installPackages(root, [...options, ...PACKAGES]);
  return code === 0 ? undefined : output.trim();
}

/** A Prisma client is generated for one kind of database. */
async function generatePrismaClients(): Promise<void> {
  const schema = readFileSync(join(root, 'schema.prisma'), 'utf8');
  for (const provider of ['sqlite', 'postgresql']) {
    const file = join(provider, 'schema.prisma');
    if (existsSync(join(root, provider))) continue;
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
    const command = [process.execPath, 'main.mjs', orm, postgres.url, node.address];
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

  test.for([...SET_UPS, 'mikroorm'])('%s cannot write for a lock that is lost', async (orm) => {
    if (orm === 'prisma') await generatePrismaClients();
    const command = [process.execPath, 'lost-lock.mjs', orm, node.address];
    const { code, stderr } = await new Program(command, { cwd: root }).finish(240_000);
    expect(code, stderr).toBe(0);
  });

  test.for(SET_UPS)('jobs commit and roll back with a transaction of %s (ADDED)', async (orm) => {
    if (orm === 'prisma') await generatePrismaClients();
    const command = [process.execPath, 'queue.mjs', orm, node.address];
    const { code, stderr } = await new Program(command, { cwd: root }).finish(240_000);
    expect(code, stderr).toBe(0);
  });

  describe('a bank on the shortest set-up', () => {
    const members = new Map<string, Awaited<ReturnType<typeof startNodeProcess>>>();
    let servers: string;

    async function start(address: string): Promise<void> {
      const directory = join(root, `member-${address.split(':')[1]}`);
      const flags = ['--dir', directory, '--address', address, '--peers', servers];
      members.set(address, await startNodeProcess(flags));
    }

    async function killLeader(): Promise<void> {
      const [{ address }] = (await votersAmong(servers, 3)).filter(({ leader }) => leader);
      await members.get(address)?.stop('SIGKILL');
      await start(address);
      await caughtUp(address);
    }

    beforeAll(async () => {
      const addresses = await freeAddresses(3);
      servers = addresses.join();
      await Promise.all(addresses.map(start));
      await votersAmong(servers, 3);
    });

    afterAll(async () => {
      await Promise.all([...members.values()].map((member) => member.stop('SIGKILL')));
    });

    const runs = seedsOr(1).flatMap((seed) => SET_UPS.map((orm) => [orm, seed] as const));

    test.for(runs)('%s stores what it has acknowledged, seed %i', async ([orm, seed]) => {
      if (orm === 'prisma') await generatePrismaClients();
      const requests = drawRequests(seed);
      const args = [orm, postgres.url, `bank-${orm}-${seed}`, JSON.stringify(requests)];
      const kills: Promise<void>[] = [];
      const bank: Program = new Program([process.execPath, 'bank.mjs', ...args], {
        cwd: root,
        env: { QUORATE_SERVERS: servers },
        onOutput(text) {
          if (text.includes('kill the leader'))
            kills.push(killLeader().finally(() => bank.signal('SIGUSR2')));
        },
      });
      const { code, stderr } = await bank.finish(240_000);
      expect(code, stderr).toBe(0);
      expect(await Promise.all(kills)).toHaveLength(2);
      const report: Record<'postgres' | 'quorate', BankReport> = JSON.parse(
        readFileSync(join(root, 'bank.json'), 'utf8'),
      );
      const { failed, stored, final } = report.quorate;
      const isAcknowledged = ({ text }: BankRequest) => !failed.some((each) => each.text === text);
      expect(stored).toEqual(stateAfter(requests.filter(isAcknowledged)));
      expect(failed.filter(({ end, isRetried }) => end === 'commit' && isRetried)).toEqual([]);
      expect(final).toEqual(report.postgres.final);
      expect(final).toEqual(stateAfter(requests.filter(({ end }) => end === 'commit')));
    });
  });
});
