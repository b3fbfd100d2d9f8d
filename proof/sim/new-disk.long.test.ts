import process from 'node:process';
import { expect, test } from 'vitest';
import { SeededRandom } from '../../src/common/base/index.ts';
import { timersOf } from '../../src/core/node/index.ts';
import { FIRST_SEED, runsOr } from '../../test/support/seeds.ts';
import { loadSqlite, sha256, turn } from './platform.ts';
import { drawProfile } from './profile/profile.ts';
import { NewDisk, WAYS, type Way } from './world/new-disk.ts';
import { World } from './world/world.ts';

/* More seeds: QUORATE_SEED=FIRST QUORATE_RUNS=COUNT npx vitest run proof/sim/new-disk.long.test.ts. NEW_DISK_TRACE=1 prints the events. */
const count = runsOr(6);
const platform = { module: loadSqlite(), hash: sha256, turn };

function run(way: Way, seed: number): Promise<boolean> {
  const nodes = [3, 4, 2][seed % 3];
  const profile = {
    ...drawProfile(new SeededRandom(seed), 'calm'),
    // With the longer timeout, no election calls the node while it listens.
    ...timersOf({ electionTimeoutMs: seed % 2 === 0 ? 1_000 : 4_000 }),
    nodes,
    addresses: nodes,
  };
  const print = process.env.NEW_DISK_TRACE === undefined ? undefined : console.log;
  return new NewDisk(new World(platform, seed, profile, print), way).run().catch((cause) => {
    throw new Error(`seed ${seed}: ${cause}`, { cause });
  });
}

test.each(Object.keys(WAYS) as Way[])(
  'ACK: a member with a new disk and its old settings loses no write: %s',
  async (way) => {
    const refusals: boolean[] = [];
    for (let seed = FIRST_SEED; seed < FIRST_SEED + count; seed++)
      refusals.push(await run(way, seed));
    expect(refusals.includes(true)).toBe(way !== 'all with the same peers');
  },
);
