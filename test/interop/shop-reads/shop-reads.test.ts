// A shop's reads through real ORMs, on nodes that run on simulated time, so that no count depends on the host's speed.
import { copyFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { drizzle } from '../../../src/adapters/drizzle/index.ts';
import { QuorateDialect } from '../../../src/adapters/kysely/index.ts';
import { PrismaQuorate } from '../../../src/adapters/prisma/index.ts';
import { typeormDriver } from '../../../src/adapters/typeorm/index.ts';
import { type Database, ExactValues } from '../../../src/client/index.ts';
import { Statement } from '../../../src/core/engine/statements/statement.ts';
import { Stack, type Thread } from '../../paths/stack.ts';
import {
  generatePrismaClient,
  installPackages,
  ORM_PACKAGES,
} from '../../support/processes/packages.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';
import * as shop from './shop.mjs';

const root = directoryForFile('shop-reads');
const load = createRequire(`${root}/`);
const SHOP_TABLE = /\b(supplier|product|sale|line)\b/;
/** Sales have 1 to 12 lines, and Prisma has a statement for each number. */
const ROUND = 12;

const SHOPS: Record<string, (database: Database) => shop.Requests | Promise<shop.Requests>> = {
  drizzle: (database) => shop.throughDrizzle((schema) => drizzle({ database, schema })),
  kysely: (database) => shop.throughKysely(new QuorateDialect({ database })),
  prisma: (database) =>
    shop.throughPrisma(
      new (load('./generated').PrismaClient)({ adapter: new PrismaQuorate({ database }) }),
    ),
  typeorm: (database) =>
    shop.throughTypeorm(load('typeorm'), {
      type: 'expo',
      database: 'shop',
      driver: typeormDriver({ database }),
    }),
  'SQL that binds floats, as better-sqlite3 does': (database) =>
    shop.throughSql(
      (sql) =>
        (...args) =>
          database.query(sql, ExactValues.from(args)),
    ),
};

/** SQLite chooses the plan for LIKE by its pattern, which each of these requests changes. */
const COMPILED = { like: 1 };
/** TypeORM also writes numbers into its SQL. */
const COMPILED_BY_TYPEORM = { ...COMPILED, supplier: 1, product: 2, sale: 2, sums: 1 };

let stack: Stack;

beforeAll(async () => {
  expect(await installPackages(root, ['--ignore-scripts', ...ORM_PACKAGES])).toMatchObject({
    code: 0,
  });
  copyFileSync(new URL('schema.prisma', import.meta.url), join(root, 'schema.prisma'));
  expect(await generatePrismaClient(root)).toMatchObject({ code: 0 });
  stack = await Stack.start(1, false);
});

afterAll(() => stack.close());

async function round(request: shop.Requests[string], first: number): Promise<unknown[]> {
  const answers = [];
  for (let n = first; n < first + ROUND; n++) answers.push(await request(n));
  return answers;
}

/** Runs a request with new values after a warm-up. Returns its answers, its threads, and its mean number of compilations. */
async function measure(request: shop.Requests[string]) {
  const compilations = new Map<Statement, number>();
  const { release } = Statement.prototype;
  using spy = vi.spyOn(Statement.prototype, 'release');
  spy.mockImplementation(function counted(this: Statement) {
    if (SHOP_TABLE.test(this.sql)) compilations.set(this, 1 + this.compilation);
    release.call(this);
  });
  const total = (): number => [...compilations.values()].reduce((sum, each) => sum + each, 0);
  for (const first of [20, 40, 60]) await stack.run(round(request, first));
  const before = total();
  const threads = new Set<Thread>();
  stack.onStep = (thread, sql) => void (SHOP_TABLE.test(sql) && threads.add(thread));
  const answers = await stack.run(round(request, 100));
  stack.onStep = undefined;
  return { answers, threads: [...threads], compiled: (total() - before) / ROUND };
}

describe.for([
  ['plain', ''],
  ['partial-index', shop.PARTIAL_INDEX],
])('the %s shop', ([name, index]) => {
  beforeAll(() =>
    stack.run(stack.clients[0].database(name).executeMultiple(`${shop.schemaOf(300)}; ${index}`)),
  );

  test.for(Object.keys(SHOPS))('stays on the fast path and compiled, through %s', async (orm) => {
    const requests = await stack.run(Promise.resolve(SHOPS[orm](stack.clients[1].database(name))));
    const bounds: Record<string, number> = orm === 'typeorm' ? COMPILED_BY_TYPEORM : COMPILED;
    for (const [what, request] of Object.entries(requests)) {
      stack.force(['application-read']);
      const here = await measure(request);
      stack.force([]);
      const onReader = await measure(request);
      expect([here.threads, onReader.threads], what).toEqual([['application'], ['reader']]);
      expect(here.answers, what).toEqual(onReader.answers);
      expect
        .soft(Math.max(here.compiled, onReader.compiled), what)
        .toBeLessThanOrEqual(bounds[what] ?? 0);
    }
  });
});
