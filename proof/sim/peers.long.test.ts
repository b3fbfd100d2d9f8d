import process from 'node:process';
import { expect, test } from 'vitest';
import { SeededRandom } from '../../src/common/base/index.ts';
import { loadSqlite, sha256, turn } from './platform.ts';
import { drawProfile } from './profile/profile.ts';
import { Peers } from './world/peers.ts';
import { World } from './world/world.ts';

/* More seeds: PEERS_SEEDS=FIRST,COUNT npx vitest run proof/sim/peers.long.test.ts */
const [first, count] = (process.env.PEERS_SEEDS ?? '1,40').split(',').map(Number);

test('M27: peers create one cluster and never a second, despite wiped disks and partitions', async () => {
  const platform = { module: loadSqlite(), hash: sha256, turn };
  const outcomes = new Set<string>();
  for (let seed = first; seed < first + count; seed++) {
    const nodes = [3, 3, 2, 5][seed % 4];
    const profile = { ...drawProfile(new SeededRandom(seed), 'calm'), nodes, addresses: nodes };
    const outcome = await new Peers(new World(platform, seed, profile)).run().catch((cause) => {
      throw new Error(`seed ${seed}: ${cause}`, { cause });
    });
    outcomes.add(outcome);
  }
  expect([...outcomes].sort()).toEqual(['created', 'refused']);
});
