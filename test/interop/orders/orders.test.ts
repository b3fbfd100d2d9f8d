// Orders through the six real ORMs, on nodes that run on simulated time, so that no count depends on the host's speed.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { copyFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Database, StatementEvent } from '../../../src/client/index.ts';
import { Exchange } from '../../../src/client/links/exchange.ts';
import { retryTransaction } from '../../../src/client/public.ts';
import { QuorateError } from '../../../src/common/base/index.ts';
import { Connection } from '../../../src/core/engine/connections/connection.ts';
import { BatchingPort, Stack, type Thread } from '../../paths/stack.ts';
import {
  generatePrismaClient,
  installPackages,
  ORM_PACKAGES,
} from '../../support/processes/packages.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';
import { SHOPS, type Shop } from './shops.mjs';

type Mode = 'write' | 'concurrent';
type Place = 'embedded' | 'connect()';
/** For one order: requests to nodes, messages between their threads, statements on all threads, and those compiled anew. */
type Cost = readonly [requests: number, messages: number, executions: number, compilations: number];

const WAYS: readonly (readonly [Place, Mode])[] = [
  ['embedded', 'write'],
  ['embedded', 'concurrent'],
  ['connect()', 'write'],
  ['connect()', 'concurrent'],
];
/** The most that a typical order may cost, for each of `WAYS`. On the consensus thread, that includes a private COMMIT between writes. */
const BOUNDS: Record<string, readonly Cost[]> = {
  drizzle: [
    [5, 12, 10, 0],
    [3, 12, 20, 0],
    [9, 13, 13, 0],
    [9, 12, 20, 0],
  ],
  knex: [
    [5, 12, 10, 0],
    [3, 12, 23, 0],
    [9, 13, 13, 0],
    [9, 12, 23, 0],
  ],
  kysely: [
    [5, 12, 10, 0],
    [3, 12, 23, 0],
    [9, 13, 13, 0],
    [9, 12, 23, 0],
  ],
  prisma: [
    [5, 12, 12, 0],
    [3, 12, 23, 0],
    [9, 13, 13, 0],
    [9, 12, 20, 0],
  ],
  sequelize: [
    [5, 12, 12, 2],
    [3, 12, 25, 2],
    [10, 11, 15, 2],
    [10, 12, 25, 2],
  ],
  typeorm: [
    [5, 12, 16, 5],
    [3, 12, 29, 6],
    [11, 12, 19, 5],
    [11, 12, 29, 6],
  ],
};

const KEY = 'id integer primary key autoincrement';
const OTHER_TABLES = Array.from(
  { length: 147 },
  (_, i) =>
    `create table other_${i} (${KEY}, name text unique); insert into other_${i} default values;`,
);
const SCHEMA = `begin; ${OTHER_TABLES.join('')}
  create table article (${KEY}, price integer); insert into article values (1, 10);
  create table sale (${KEY}, total integer, created datetime default current_timestamp);
  create table line (${KEY}, sale integer references sale, price integer); commit`;
const ORDER_TABLE = /[`"](article|sale|line)[`"]/;

const root = directoryForFile('orders');
let stack: Stack;
let other: Database;
let locks: string[] = [];

function noteLock(event: unknown): void {
  const { lockReason } = event as StatementEvent;
  if (lockReason !== undefined) locks.push(lockReason);
}

beforeAll(async () => {
  expect(await installPackages(root, ['--ignore-scripts', ...ORM_PACKAGES])).toMatchObject({
    code: 0,
  });
  copyFileSync(new URL('schema.prisma', import.meta.url), join(root, 'schema.prisma'));
  expect(await generatePrismaClient(root)).toMatchObject({ code: 0 });
  stack = await Stack.start(1, false);
  stack.force(['application-transaction', 'consensus-transaction']);
  other = stack.clients[0].database('shop');
  await stack.run(other.executeMultiple(SCHEMA));
  subscribe('quorate:statement', noteLock);
  // Sequelize prints a warning after each failed commit.
  vi.spyOn(console, 'warn').mockReturnValue();
});

afterAll(async () => {
  vi.restoreAllMocks();
  unsubscribe('quorate:statement', noteLock);
  await stack.close();
});

async function openShop(orm: string, place: Place, mode: Mode): Promise<Shop> {
  const client = place === 'embedded' ? stack.clients[1] : stack.connect();
  const options = {
    database: client.database('shop'),
    settleOutcomes: true,
    transaction: { mode },
  };
  const shop = await stack.run(SHOPS[orm](options, createRequire(`${root}/`)));
  onTestFinished(() => stack.run(shop.close()));
  await stack.run(other.executeMultiple('delete from line; delete from sale'));
  locks = [];
  return shop;
}

async function sales(): Promise<number> {
  return (await stack.run(other.query('select id from sale'))).length;
}

/**
 * Places orders, and returns their median cost, since one that meets the end of a second runs twice. For compilations it
 * returns the minimum: SQL with values in its text evicts other statements, depending on how full earlier tests have left
 * the cache.
 */
async function costOf(order: () => Promise<unknown>): Promise<Cost> {
  using prepare = vi.spyOn(Connection.prototype, 'prepareAsIs');
  using answer = vi.spyOn(Exchange.prototype, 'end');
  using post = vi.spyOn(BatchingPort.prototype, 'post');
  const compiled = new Set<unknown>();
  const costs: Cost[] = [];
  for (let i = 0; i < 11; i++) {
    const known = compiled.size;
    vi.clearAllMocks();
    await stack.run(order());
    for (const { value } of prepare.mock.results) compiled.add(value);
    const [requests, messages, executions] = [answer, post, prepare].map(
      ({ mock }) => mock.calls.length,
    );
    costs.push([requests, messages, executions, compiled.size - known]);
  }
  const sorted = (at: number): number[] => costs.map((cost) => cost[at]).sort((a, b) => a - b);
  const median = (at: number): number => sorted(at)[Math.floor(costs.length / 2)];
  return [median(0), median(1), median(2), sorted(3)[0]];
}

describe.for(Object.keys(SHOPS))('an order through %s', (orm) => {
  test.for(WAYS)('stays on its fast path: %s, %s', async (way) => {
    const [place, mode] = way;
    const shop = await openShop(orm, place, mode);
    // The first order creates the table that settles outcomes.
    await stack.run(retryTransaction(() => shop.order({})));
    const threads = new Set<Thread>();
    stack.onStep = (thread, sql) => void (ORDER_TABLE.test(sql) && threads.add(thread));
    onTestFinished(() => {
      stack.onStep = undefined;
    });
    const cost = await costOf(() => retryTransaction(() => shop.order({})));
    const own = place === 'embedded' ? 'application' : 'consensus';
    expect([...threads]).toEqual(mode === 'write' ? [own] : [own, 'sql']);
    expect([await sales(), locks]).toEqual([12, []]);
    for (const [at, bound] of BOUNDS[orm][WAYS.indexOf(way)].entries())
      expect(cost[at], `requests, messages, executions, compilations: ${cost}`).toBeLessThanOrEqual(
        bound,
      );
  });

  test('takes the write lock in its last attempt only', async () => {
    const shop = await openShop(orm, 'connect()', 'concurrent');
    let runs = 0;
    const meanwhile = () => ++runs < 4 && other.execute('update article set price = price + 1');
    await stack.run(retryTransaction(() => shop.order({ meanwhile }), { retries: 3 }));
    expect([runs, await sales(), locks]).toEqual([4, 1, ['last-retry']]);
  });

  test.for(['write', 'concurrent'] as const)(
    'is not repeated after its commit: %s',
    async (mode) => {
      const shop = await openShop(orm, 'embedded', mode);
      const error = new QuorateError('TX_ABORTED', 'a later write', {
        outcome: 'rolled-back',
        retryable: true,
      });
      const afterCommit = () => Promise.reject(error);
      await expect(
        stack.run(retryTransaction(() => shop.order({ afterCommit }))),
      ).rejects.toMatchObject({ code: 'TX_ABORTED', outcome: 'unknown', retryable: false });
      expect(await sales()).toBe(1);
    },
  );

  test.for(['write', 'concurrent'] as const)(
    'commits once wherever its connection breaks: %s',
    async (mode) => {
      const shop = await openShop(orm, 'embedded', mode);
      const STEPS = 16;
      for (let at = 0; at < STEPS; at++) {
        let steps: number | undefined;
        const meanwhile = (): void => {
          steps ??= 0;
        };
        await stack.run(
          retryTransaction(() => shop.order({ meanwhile })),
          () => {
            if (steps !== undefined && steps++ === at) stack.disconnectApplication(1);
          },
        );
      }
      expect(await sales()).toBe(STEPS);
    },
  );
});
