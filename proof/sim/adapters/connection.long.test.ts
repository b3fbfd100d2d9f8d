import { beforeAll, expect, test } from 'vitest';
import { loadSqlite as loadModel } from '../../../test/apis/sqlite.ts';
import { LibraryWorkload } from '../../../test/support/adapters/library-workload.ts';
import { IS_SEARCH, seedsOr } from '../../../test/support/seeds.ts';
import { loadSqlite, sha256, turn } from '../platform.ts';
import { runSeed } from '../run.ts';

/* The adapters' emulated connection under all faults. QUORATE_RUNS sets the number of seeds, QUORATE_SEED the first. */

const platform = { module: loadSqlite(), hash: sha256, turn };
const SEEDS = seedsOr(5);

beforeAll(loadModel);

test.each(SEEDS)('an emulated connection does what plain SQLite does, seed %i', async (seed) => {
  const workload = new LibraryWorkload();
  await runSeed({
    ...platform,
    seed,
    hours: 0.005,
    workload,
    profile: { thinkMs: 60, clients: 4, faultEveryMs: 1500 },
  });
  if (IS_SEARCH) console.log(seed, JSON.stringify(workload.counts));
  expect(workload.counts.statements).toBeGreaterThan(0);
});
