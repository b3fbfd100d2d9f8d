import process from 'node:process';
import { rateOf } from './load/figures.ts';
import { type BenchOptions, benchOptions } from './options.ts';
import { probed, type Sample } from './probes/probe.ts';
import { callsTable, concurrentTable, publish, standardTable } from './publish.ts';
import { type Collected, save } from './save.ts';
import { contest, type Run } from './table/contest.ts';
import { CALL_ROWS, CONCURRENT_ROWS, HOSTS_CALL_ROWS, ORM_ROWS } from './table/postgres-rows.ts';
import type { Outcome } from './table/report.ts';
import { short } from './table/report.ts';
import type { Row } from './table/row.ts';
import { Stage } from './table/stage.ts';
import { STANDARD_ROWS } from './table/standard-rows.ts';

function told(text: string): void {
  process.stderr.write(`${text}\n`);
}

async function measured(row: Row, stage: Stage, options: BenchOptions): Promise<Outcome> {
  const { seconds } = options.scale;
  const failed = new Map<string, string>();
  const who = new Set(row.who);
  let results: Outcome['results'] = [];
  try {
    const contestants = await row.contestants(stage);
    for (const { name } of contestants) who.add(name);
    const ran = (name: string, run: Run): void =>
      told(`  ${row.id} ${name}: ${short(rateOf(run.figures))} each second`);
    const fell = (name: string, reason: string): void => {
      failed.set(name, reason.trim().replaceAll('\n', '; '));
      told(`  ${row.id} ${name} failed: ${reason}`);
    };
    const plan = { rounds: options.rounds, seconds, disk: stage.directory };
    const unverified = await contest(contestants, plan, ran, fell);
    await row.verify?.(stage);
    results = unverified;
  } catch (error) {
    const text = error instanceof Error ? error.message : String(error);
    for (const name of who) failed.set(name, text);
    told(`  ${row.id} failed: ${text}`);
  }
  const absent = stage.absences(
    [...who].filter((name) => failed.has(name) || !results.some((result) => result.name === name)),
    failed,
  );
  return { row, results, absent };
}

async function everything(
  stage: Stage,
  options: BenchOptions,
  collected: Collected,
  within: <T>(work: Promise<T>) => Promise<T>,
): Promise<void> {
  for (const [at, row] of options.rows.entries()) {
    collected.outcomes.push(await within(measured(row, stage, options)));
    save(options, collected);
    const needed = options.rows.slice(at + 1).flatMap(({ purposes = [] }) => purposes);
    for (const purpose of row.purposes ?? []) {
      if (!needed.includes(purpose)) await within(stage.endOf(purpose));
    }
  }
  for (const probe of options.probes) {
    const ran = (name: string, { value }: Sample): void =>
      told(`  ${probe.id} ${name}: ${short(value)} ${probe.unit}`);
    const finding = probed(probe, stage, options.scale, options.rounds, ran);
    collected.findings.push(await within(finding));
    save(options, collected);
  }
}

async function main(): Promise<void> {
  const options = benchOptions();
  if (options === undefined) return;
  const stage = new Stage(options, told);
  const interrupted = new Promise<never>((_, reject) => {
    for (const signal of ['SIGINT', 'SIGTERM'] as const) {
      process.on(signal, () => reject(new Error(`ended by ${signal}`)));
    }
  });
  interrupted.catch(() => undefined);
  const within = async <T>(work: Promise<T>): Promise<T> => {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<never>((_, reject) => {
      const ends = (): void => reject(new Error(`a row took over ${options.limitSeconds} s`));
      timer = setTimeout(ends, options.limitSeconds * 1_000);
    });
    return await Promise.race([work, interrupted, late]).finally(() => clearTimeout(timer));
  };
  const collected: Collected = {
    builds: options.given.builds,
    outcomes: [],
    findings: [],
    settings: [],
  };
  try {
    await everything(stage, options, collected, within);
  } finally {
    const settings = await within(stage.settings()).catch(() => []);
    collected.settings.push(...settings);
    process.stdout.write(save(options, collected));
    await stage.close();
  }
  const summaries = [
    [HOSTS_CALL_ROWS, callsTable(collected, HOSTS_CALL_ROWS)],
    [CONCURRENT_ROWS, concurrentTable(collected)],
    [ORM_ROWS, concurrentTable(collected, ORM_ROWS)],
    [CALL_ROWS, callsTable(collected)],
    [STANDARD_ROWS, standardTable(collected)],
  ] as const;
  for (const [rows, table] of summaries) {
    if (rows.some((row) => options.rows.includes(row))) process.stdout.write(`\n${table}\n`);
  }
  if (options.publication !== undefined) publish(options.publication, collected);
}

main().then(
  () => process.exit(0),
  (error: unknown) => {
    told(error instanceof Error ? error.message : String(error));
    process.exit(1);
  },
);
