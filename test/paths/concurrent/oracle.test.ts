import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { expect, test } from 'vitest';
import type { StatementEvent } from '../../../src/client/index.ts';
import { SeededRandom } from '../../../src/common/base/index.ts';
import type { FastPath } from '../../../src/common/paths/index.ts';
import { seedsOr } from '../../support/seeds.ts';
import { reportIfTestFails } from '../../support/settings/report-on-failure.ts';
import { Stack, stackSettings } from '../stack.ts';
import { History } from './history.ts';
import { generateSchema } from './programs.ts';

const SEEDS = seedsOr(9, 1);

/** Where drafts run: on the application's thread, on the consensus thread, or only on readers. */
const PATHS: FastPath[][] = [
  ['application-transaction', 'consensus-transaction'],
  ['consensus-transaction'],
  [],
];

test.each(SEEDS)('M35: plain SQLite explains overlapping transactions, seed %i', async (seed) => {
  const random = new SeededRandom(seed);
  const schema = generateSchema(random);
  reportIfTestFails(seed, stackSettings(seed));
  const stack = await Stack.startSeeded(seed);
  stack.force(PATHS[seed % PATHS.length]);
  const history = new History(random, schema, (ms) => stack.sleep(ms));
  const locked: string[] = [];
  const noteLock = (event: unknown): void => {
    const { lockReason, sql } = event as StatementEvent;
    if (lockReason !== undefined && !sql.startsWith('create index'))
      locked.push(`${lockReason}: ${sql}`);
  };
  subscribe('quorate:statement', noteLock);
  const work = async (): Promise<void> => {
    const db = stack.clients[0].database('app');
    for (const sql of schema.statements) await db.execute(sql);
    const runMany = async (at: number): Promise<void> => {
      for (let i = 0; i < 15; i++) await history.run(stack.clients[at % 2]);
    };
    await Promise.all([0, 1, 2, 3, 4, 5].map(runMany));
    await history.check(db);
  };
  try {
    await stack.run(work());
  } finally {
    unsubscribe('quorate:statement', noteLock);
  }
  await stack.close();
  expect(locked).toEqual([]);
  const drafts = history.attempts.filter(({ kind }) => kind === 'concurrent' || kind === 'sql');
  expect(drafts.filter(({ isCommitted }) => isCommitted).length).toBeGreaterThan(5);
  expect(drafts.some(({ isConflict }) => isConflict)).toBe(true);
});
