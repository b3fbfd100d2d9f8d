import process from 'node:process';
import { test } from 'vitest';
import { SeededRandom } from '../../../src/common/base/index.ts';
import {
  deepStatement,
  drawDeepStatement,
  SHAPE_NAMES,
  SHAPES,
} from '../../support/deep-statements.ts';
import {
  expectAnswersOrErrors,
  OVERFLOW,
  TIMED_WAYS,
  type Trial,
} from '../../support/processes/deep-trials.ts';
import { seedsOr } from '../../support/seeds.ts';

/* Statements that are deep, wide or slow to compile, on every thread of a real node (E15, E16, M40). */

const REFUSALS = ['STATEMENT_TOO_DEEP', 'SQLITE_ERROR', 'SQLITE_NOMEM', 'TIMEOUT'];

test('each kind is answered at a size that SQLite accepts, and an overflow is an error', async () => {
  const trials = SHAPE_NAMES.map((shape): Trial => {
    const statement = deepStatement(shape, SHAPES[shape].sizes[0]);
    return { statement, ways: TIMED_WAYS, timeoutMs: 120_000, refusals: [] };
  });
  await expectAnswersOrErrors([process.execPath], [OVERFLOW, ...trials]);
});

test.each(seedsOr(1))(
  'at any size, each kind gets its answer or an error: seed %i',
  async (seed) => {
    const random = new SeededRandom(seed);
    const trials = SHAPE_NAMES.map((shape): Trial => {
      const way = TIMED_WAYS[Math.floor(random.float() * TIMED_WAYS.length)];
      return {
        statement: drawDeepStatement(shape, random),
        ways: [way],
        timeoutMs: 1_000,
        refusals: REFUSALS,
      };
    });
    await expectAnswersOrErrors([process.execPath], trials);
  },
);
