import process from 'node:process';
import { expect, test } from 'vitest';
import { SeededRandom } from '../../src/common/base/index.ts';
import { IS_FULL_RUN } from '../../test/support/full-run.ts';
import { FIRST_SEED, IS_SEARCH, runsOr } from '../../test/support/seeds.ts';
import { loadSqlite, sha256, turn } from './platform.ts';
import { drawProfile, type Profile } from './profile/profile.ts';
import { Peers } from './world/peers.ts';
import { World } from './world/world.ts';

/* More seeds: QUORATE_SEED=FIRST QUORATE_RUNS=COUNT npx vitest run proof/sim/peers.long.test.ts. PEERS_TRACE=1 prints the events. */
const [first, count] = [FIRST_SEED, runsOr(IS_FULL_RUN ? 40 : 10)];
/** It is odd, so that both kinds of kill occur. */
const CALL_STEP = IS_FULL_RUN ? 1 : 5;
const platform = { module: loadSqlite(), hash: sha256, turn };

function peersOf(seed: number, nodes: number, changes: Partial<Profile> = {}): Peers {
  const drawn = drawProfile(new SeededRandom(seed), 'calm');
  const profile = { ...drawn, nodes, addresses: nodes, ...changes };
  const print = process.env.PEERS_TRACE === undefined ? undefined : console.log;
  return new Peers(new World(platform, seed, profile, print));
}

function failedAt(where: string): (cause: unknown) => never {
  return (cause) => {
    throw new Error(`${where}: ${cause}`, { cause });
  };
}

async function outcomesOf(restores: boolean): Promise<readonly string[]> {
  const outcomes = new Set<string>();
  for (let seed = first; seed < first + count; seed++) {
    const peers = peersOf(seed, [3, 3, 2, 5][seed % 4]);
    outcomes.add(await peers.run(restores).catch(failedAt(`seed ${seed}`)));
  }
  return [...outcomes].sort();
}

test('M27: peers create one cluster and never a second, despite wiped disks and partitions', async () => {
  expect(await outcomesOf(false)).toEqual(['complete', 'damaged', 'refused']);
});

test('M27: of several restored directories, at most one becomes a cluster', async () => {
  expect(await outcomesOf(true)).toEqual(expect.arrayContaining(['complete', 'damaged']));
});

/** Kills the machine `victim` at each of its disk calls in turn. Returns the number of calls. */
async function killAtEachCall(victim: number, restored: number): Promise<number> {
  // The disk is so slow that the peers ask several times while an entry is being written.
  const slow = { diskLatencyMs: { min: 40, max: 80 } };
  let call = 0;
  for (let wasKilled = true; wasKilled; call += CALL_STEP) {
    // A power loss and a kill take turns. The next seed swaps them.
    const kind = (first + call) % 2 === 0 ? 'crash-before' : 'kill-after';
    const run = peersOf(first, 3, slow).runKilling(victim, call, { kind }, restored);
    wasKilled = await run.catch(failedAt(`${kind} at call ${call}`));
  }
  return call;
}

test('the bootstrap completes after a kill at any disk call of an empty founder', async () => {
  expect(await killAtEachCall(0, 0)).toBeGreaterThan(20);
});

test('the bootstrap completes after a kill at any disk call of a restored founder', async () => {
  expect(await killAtEachCall(0, 1)).toBeGreaterThan(20);
});

test('the bootstrap completes after a kill at any disk call of a peer', async () => {
  expect(await killAtEachCall(1, 0)).toBeGreaterThan(20);
  // The peer of a restored founder makes many more calls, since it receives a snapshot.
  if (IS_SEARCH) await killAtEachCall(1, 1);
});
