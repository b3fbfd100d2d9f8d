import { expect, test } from 'vitest';
import { RandomRun } from '../../../test/support/raft/random-run.ts';
import { FIRST_SEED, runsOr } from '../../../test/support/seeds.ts';
import { assert, randomBelow, SeededRandom } from '../../common/base/index.ts';

const SEEDS = runsOr(200);
const STEPS = 3000;

test(`no invariant breaks and every healed cluster makes progress, ${SEEDS} seeds (R1, R4, R8, R10, ES, LIVE)`, {
  timeout: 60_000 + SEEDS * 200,
}, () => {
  const totals = {
    commits: 0,
    elections: 0,
    reads: 0,
    installs: 0,
    fetches: 0,
    changes: 0,
    transfers: 0,
  };
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    const run = new RandomRun(seed);
    try {
      run.shake(STEPS);
      run.heal();
    } catch (error) {
      throw new Error(`seed ${seed}: ${error instanceof Error ? error.stack : error}`);
    }
    for (const name of [
      'commits',
      'elections',
      'reads',
      'installs',
      'fetches',
      'changes',
      'transfers',
    ] as const)
      totals[name] += run.counts[name];
  }
  // The faults must not be so heavy that nothing happens.
  for (const count of Object.values(totals)) expect(count).toBeGreaterThan(SEEDS / 50);
  if (process.env.RAFT_VERBOSE) console.log(totals);
});

test('the same seed gives the same run', () => {
  const seed = 1 + randomBelow(new SeededRandom(7), 1000);
  const runs = [new RandomRun(seed), new RandomRun(seed)];
  for (const run of runs) run.shake(800);
  assert(runs[0].trace() === runs[1].trace(), 'two runs of one seed differ');
});
