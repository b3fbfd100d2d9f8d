import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { bench, do_not_optimize, run } from 'mitata';
import type { MicroBenchmark } from './benchmark.ts';
import { MICRO_BENCHMARKS } from './benchmarks.ts';

const USAGE = `usage: npm run bench -- micro [options]

Takes the time of single operations that the speed of a node hangs on, one after the other in this process.
  --filter TEXT     only those with TEXT in their name, in any case
  --json FILE       writes the figures there too

They are called:
${MICRO_BENCHMARKS.map(({ name }) => `  ${name}\n`).join('')}`;

function benchmarksWith(text: string): readonly MicroBenchmark[] {
  const wanted = text.toLowerCase();
  const chosen = MICRO_BENCHMARKS.filter(({ name }) => name.toLowerCase().includes(wanted));
  if (chosen.length > 0) return chosen;
  throw new Error(`no benchmark has "${text}" in its name; --help lists them`);
}

function register({ name, prepare }: MicroBenchmark): void {
  bench(name, function* () {
    const operation = prepare();
    yield () => do_not_optimize(operation());
  }).compact();
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      filter: { type: 'string', default: '' },
      json: { type: 'string' },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) {
    process.stdout.write(USAGE);
    return;
  }
  for (const benchmark of benchmarksWith(values.filter)) register(benchmark);
  // The directory is created before the run, which takes half a minute, since most wrong paths fail here.
  if (values.json !== undefined) mkdirSync(dirname(values.json), { recursive: true });
  const colors = process.stdout.isTTY && process.stdout.hasColors();
  const { benchmarks, context } = await run({ colors: colors === true });
  const runs = benchmarks.flatMap((benchmark) => benchmark.runs);
  const nanoseconds = runs.flatMap(({ name, stats }) => {
    if (stats === undefined) return [];
    const { avg: mean, min, p50, p99 } = stats;
    return [{ name, min, p50, mean, p99 }];
  });
  if (values.json !== undefined) {
    const machine = { processor: context.cpu.name, node: process.version };
    writeFileSync(values.json, `${JSON.stringify({ ...machine, nanoseconds }, undefined, 2)}\n`);
  }
  if (nanoseconds.length < runs.length) throw new Error('some benchmarks failed, see above');
}

main().catch((error: unknown) => {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
});
