// A call that has ended takes no memory on any thread, however long its connection, transaction or feed lives.
//
//   QUORATE_RUNS=250 npm run test:interop -- retained-memory   runs more turns, and so finds smaller leaks
//   USES='Knex|lock' npm run test:interop -- retained-memory   runs only some uses, to find the one that leaks
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, test } from 'vitest';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { freePort } from '../../support/processes/processes.ts';
import { Program } from '../../support/processes/program.ts';
import { IS_SEARCH, runsOr } from '../../support/seeds.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const APPLICATION = fileURLToPath(new URL('retained-memory/application.mjs', import.meta.url));
/** The first round is a warm-up. A turn of all uses makes about 100 calls. */
const ROUNDS = 4;
const TURNS = runsOr(25);
/** A single use exceeds this in a round if it retains its row of 8 KB in each turn. */
const GROWTH_BYTES_MAX = 128 * 1024;
const LIMIT_MS = IS_SEARCH ? 1_800_000 : 280_000;
/** V8 would otherwise go on adding compiled code and its feedback to the heap, which looks like a leak. */
const V8_FLAGS = [
  '--expose-gc',
  '--no-opt',
  '--no-maglev',
  '--no-sparkplug',
  '--no-flush-bytecode',
  '--no-lazy-feedback-allocation',
  '--single-threaded-gc',
];

const cwd = directoryForFile('retained');
afterAll(async () => {
  await Program.killAll();
});

test.runIf(IS_FULL_RUN)(
  'retained memory is flat over thousands of calls',
  { timeout: LIMIT_MS },
  async () => {
    const ports = [await freePort(), await freePort(), await freePort()];
    const addresses = ports.map((port) => `127.0.0.1:${port}`);
    const settings = { addresses, rounds: ROUNDS, turns: TURNS, only: process.env.USES ?? '' };
    const command = [process.execPath, ...V8_FLAGS, APPLICATION, JSON.stringify(settings)];
    const { code, stdout, stderr } = await new Program(command, { cwd }).finish(LIMIT_MS);
    expect(code, stderr).toBe(0);
    const rounds = stdout
      .trim()
      .split('\n')
      .map((line): Record<string, NodeJS.MemoryUsage> => JSON.parse(line));
    const threads = Object.keys(rounds[0]).filter((name) => rounds.every((round) => name in round));
    expect(threads.join()).toMatch(/main.*consensus-thread.*sql-thread/);
    for (const thread of threads) {
      const bytes = rounds.map((round) => round[thread].heapUsed + round[thread].arrayBuffers);
      const growths = bytes.slice(1).map((after, i) => after - bytes[i]);
      // A leak shows in every round, unlike a cache that fills or a table that doubles.
      expect
        .soft(Math.min(...growths), `${thread} grew by ${growths.join(', ')} bytes`)
        .toBeLessThan(GROWTH_BYTES_MAX);
    }
  },
);
