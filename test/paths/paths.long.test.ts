// Forces generated statements down every path, ends them at every step, page read and allocation, and compares answers,
// counters, errors and the stored data with plain SQLite.
//
//   QUORATE_SEED=123 QUORATE_RUNS=50 npx vitest run test/paths/paths    every fault, values up to 5 MB
import { beforeEach, expect, test } from 'vitest';
import type { FaultPoint } from '../../src/core/engine/index.ts';
import { IS_SEARCH, seedsOr } from '../support/seeds.ts';
import { settingsLine } from '../support/settings/report-on-failure.ts';
import { Comparison } from './comparison.ts';
import { type Call, CHECKS, Generator, type Program } from './generator.ts';
import { Fault, Stack, stackSettings, TARGET } from './stack.ts';
import { WAYS, type Way } from './ways.ts';

interface Effort {
  /** Programs that run on each path without a fault. */
  readonly programs: number;
  /** Returns the position of the fault that follows the n-th. */
  readonly next: (n: number) => number;
  readonly hugeShare: number;
}

const SHORT: Effort = { programs: 4, next: (n) => n * 1_000, hugeShare: 0 };
const USUAL: Effort = { programs: 10, next: (n) => n * 3 + 1, hugeShare: 0 };
/** Only a statement on a huge value has thousands of positions. There it is enough to try some of them. */
const FULL: Effort = { programs: 60, next: (n) => (n < 400 ? n + 1 : n * 2), hugeShare: 0 };
const HUGE: Effort = { programs: 8, next: (n) => n * 5, hugeShare: 0.03 };
const POINTS: readonly FaultPoint[] = ['step', 'page', 'allocation'];

/** Counts what has really happened, so that the test cannot pass by avoiding a path. */
const counts = new Map<string, number>();
const count = (what: string): void => void counts.set(what, (counts.get(what) ?? 0) + 1);

function programFor({ takes }: Way, generator: Generator): Program {
  const any = (): Call => (generator.chance(0.7) ? generator.write() : generator.query());
  const some = (make: () => Call): Call[] => Array.from({ length: generator.below(3) }, make);
  const write = (): Call => generator.write();
  if (takes === 'queries') return { before: some(write), target: generator.query(), after: [] };
  if (takes === 'writes') return { before: some(write), target: write(), after: [write()] };
  return { before: some(any), target: any(), after: [generator.counters(), ...some(any)] };
}

/** Runs a program, and compares what is stored afterwards. Returns whether its target has reached the path. */
async function run(
  way: Way,
  comparison: Comparison,
  program: Program,
  fault?: Fault,
): Promise<boolean> {
  const { stack, generator } = comparison;
  stack.force(way.forces);
  stack.fault = fault;
  let isOnPath = false;
  stack.onStep = (thread, sql) => {
    isOnPath ||= thread === way.thread && sql.includes(TARGET);
  };
  await way.run(comparison, program);
  stack.onStep = undefined;
  count('programs');
  if (isOnPath) count(way.name);
  if (fault?.thread !== undefined) count(`${fault.point} faults on the ${fault.thread} thread`);
  stack.force([]);
  // A write of somebody else shows whether a pooled connection has kept anything of this program.
  if (generator.chance(0.4)) await comparison.alone(comparison.onLeader, generator.write());
  await comparison.checkStored();
  return isOnPath;
}

function marked(program: Program): Program {
  const { sql, args } = program.target;
  return { ...program, target: { sql: `${sql} ${TARGET}`, args } };
}

async function tryWay(way: Way, comparison: Comparison, effort: Effort): Promise<void> {
  const { generator } = comparison;
  const onPath: Program[] = [];
  for (let i = 0; i < effort.programs; i++) {
    const program = marked(programFor(way, generator));
    if (await run(way, comparison, program)) onPath.push(program);
  }
  for (const point of onPath.length > 0 ? POINTS : []) {
    const program = generator.pick(onPath);
    const { sql } = program.target;
    // SQLite itself lists a failed allocation among the findings of a check.
    if (point === 'allocation' && CHECKS.some((check) => sql.startsWith(check))) continue;
    for (let n = 1; ; n = effort.next(n)) {
      const fault = new Fault(point, n);
      await run(way, comparison, program, fault);
      if (fault.thread === undefined) break;
    }
  }
  const [target, ...before] = generator.repeated(way.takes !== 'queries');
  await run(way, comparison, { before, target, after: [] });
}

/** Tries each way on a schema of its own. */
async function trySeed(seed: number, effort: Effort): Promise<void> {
  const stack = await Stack.startSeeded(seed);
  for (const [i, way] of WAYS.entries()) {
    const generator = new Generator(seed * WAYS.length + i, effort.hugeShare);
    const work = async (): Promise<void> => {
      const comparison = await Comparison.begin(stack, generator, `d${i}`);
      await tryWay(way, comparison, effort);
      stack.fault = undefined;
      await comparison.end();
    };
    await stack.run(work()).catch((error: Error) => {
      const settings = settingsLine(seed, stackSettings(seed));
      throw new Error(`seed ${seed}, ${way.name}: ${error.message}\n${settings}`, { cause: error });
    });
  }
  await stack.close();
  count('seeds');
}

function expectFaultsOnEveryThread(): void {
  for (const thread of ['application', 'consensus', 'reader', 'sql']) {
    for (const point of POINTS) {
      const what = `${point} faults on the ${thread} thread`;
      expect(counts.get(what), what).toBeGreaterThan(0);
    }
  }
}

const effortOf = (seed: number): Effort => (seed % 8 < 2 ? HUGE : FULL);

if (IS_SEARCH) {
  test('further seeds', { timeout: 0 }, async () => {
    for (const seed of seedsOr(0)) await trySeed(seed, effortOf(seed));
    console.log(Object.fromEntries([...counts].sort()));
  });
} else {
  beforeEach(() => counts.clear());

  test('a statement takes effect once, on whichever thread it is ended', async () => {
    await trySeed(1, SHORT);
    expectFaultsOnEveryThread();
  });

  test('a statement takes effect once, on every path and wherever it is ended (M21, M22, M23)', async () => {
    for (const seed of [1, 2]) await trySeed(seed, USUAL);
    for (const { name } of WAYS) expect(counts.get(name), name).toBeGreaterThan(5);
    expectFaultsOnEveryThread();
  });
}
