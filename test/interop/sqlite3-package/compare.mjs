// Runs the same seeded steps on the package sqlite3 and on quorate/sqlite3. Arguments of every program in this
// directory: the address of a node, the directory of Quorate's build, the number of seeds.
import { deepStrictEqual } from 'node:assert';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import real from 'sqlite3';

const [address, build, seeds] = process.argv.slice(2);
const { connect } = await import(`${build}/index.js`);
const { sqlite3 } = await import(`${build}/adapters/sqlite3/index.js`);
const { SeededRandom, randomBelow } = await import(`${build}/common/base/index.js`);

/** Returns the random choices of a seed. */
function choicesOf(seed) {
  const random = new SeededRandom(seed);
  const below = (limit) => randomBelow(random, limit);
  return {
    below,
    pick: (list) => list[below(list.length)],
    flip: () => below(2) === 0,
    some: (most, make) => Array.from({ length: 1 + below(most) }, make),
  };
}

/** Calls `run(module, storage)` for both packages, each on an empty database. Returns `{ theirs, ours }`. */
export async function onBoth(name, run, driverDefaults = false) {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-sqlite3-'));
  const storage = join(directory, 'real.sqlite');
  const database = connect({ servers: [address], database: name });
  try {
    return {
      theirs: await run(real, storage),
      ours: await run(sqlite3({ database, driverDefaults }), storage),
    };
  } finally {
    await database.close();
    rmSync(directory, { recursive: true });
  }
}

/**
 * Compares the transcripts that `run(module, storage, choices, driverDefaults)` returns: lists of `{ step, outcome }`, in which a failed
 * step has an `outcome.error`. Throws at the first difference. Prints the numbers of steps.
 */
export async function compare(name, run) {
  const counts = { steps: 0, failed: 0 };
  for (let seed = 1; seed <= 2 * Number(seeds); seed++) {
    const driverDefaults = seed > Number(seeds);
    const { theirs, ours } = await onBoth(
      `${name}-${seed}`,
      (module, storage) => run(module, storage, choicesOf(seed), driverDefaults),
      driverDefaults,
    );
    for (const [index, step] of theirs.entries()) {
      deepStrictEqual({ seed, index, ...ours[index] }, { seed, index, ...step });
      counts.steps++;
      if (step.outcome?.error !== undefined) counts.failed++;
    }
  }
  console.log(JSON.stringify(counts));
}
