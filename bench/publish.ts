import { readFileSync, writeFileSync } from 'node:fs';
import { median, rateOf } from './load/figures.ts';
import { SILENT_PROBES, WRITERS, writerName } from './probes/silent-failures.ts';
import { type Collected, machineName } from './save.ts';
import { POSTGRES } from './servers/postgres-cluster.ts';
import { medianOf, medianRate, type Result } from './table/contest.ts';
import {
  CALL_ROWS,
  CONCURRENT,
  CONCURRENT_ROWS,
  concurrently,
  HOSTS_CALL_ROWS,
  HOSTS_ROWS,
  ORM_ROWS,
  onFollower,
  PIPELINED,
} from './table/postgres-rows.ts';
import { markdown, type Outcome, short, time } from './table/report.ts';
import type { Row } from './table/row.ts';
import { STANDARD_ROWS } from './table/standard-rows.ts';
import { NATIVE } from './table/standard-systems.ts';

const QUORATE = 'quorate';
const C = 'C dqlite';

export const RATE_ROWS =
  `insert-1 insert-64 select-linearizable select-local transaction-mixed transaction-inserts select-1 select-64
  statements-1000`.split(/\s+/);

/** Each block is made from the run, and may keep parts of the document that another run has measured. */
type Blocks = Record<string, (run: Collected, document: string) => string>;

/** A part of the published figures, which one run measures. */
export interface Publication {
  /** Its rows and probes. */
  readonly ids: readonly string[];
  /** Options in which its run differs from those of the other parts. */
  readonly defaults?: {
    readonly compare: string;
    readonly rounds: number;
    readonly seconds?: number;
    readonly warmUp: number;
  };
  /** Directory of the full output. */
  readonly output: string;
  /** The blocks that it fills in each document, by name. */
  readonly documents: Record<string, Blocks>;
}

export const PUBLICATIONS: ReadonlyMap<string, Publication> = new Map<string, Publication>([
  [
    'standard',
    {
      ids: STANDARD_ROWS.map(({ id }) => id),
      defaults: { compare: `postgresql,${NATIVE}`, rounds: 4, warmUp: 24 },
      output: 'bench/results/standard',
      documents: {
        'README.md': { headline },
        'docs/reference/performance.md': {
          standard: (run) => `${standardTable(run)}\n\n${setup(run, 'standard')}`,
        },
      },
    },
  ],
  [
    'orms',
    {
      ids: ORM_ROWS.map(({ id }) => id).filter((id) => !id.includes('-plain-')),
      defaults: { compare: 'postgresql', rounds: 3, seconds: 1, warmUp: 30 },
      output: 'bench/results/orms',
      documents: {
        'README.md': { headline: headlineWithOrm },
        'docs/reference/performance.md': { orms: ormsTable },
      },
    },
  ],
  [
    'hosts',
    {
      ids: HOSTS_ROWS.map(({ id }) => id),
      output: 'bench/results/hosts',
      documents: {
        'docs/reference/performance.md': {
          'hosts-rates': (run) => `${callsTable(run, HOSTS_CALL_ROWS)}\n\n${concurrentTable(run)}`,
          hosts: (run) => setup(run, 'hosts'),
        },
      },
    },
  ],
  [
    'loopback',
    {
      ids: [...CALL_ROWS.map(({ id }) => id), ...RATE_ROWS, 'failover', 'memory'],
      output: 'bench/results/loopback',
      documents: {
        'README.md': { failover },
        'docs/reference/performance.md': {
          setup: (run) => setup(run, 'loopback'),
          calls: (run) => callsTable(run),
          rates: ratesTable,
          probes: probesTable,
        },
      },
    },
  ],
  [
    'silent',
    {
      ids: SILENT_PROBES.map(({ id }) => id),
      output: 'bench/results/silent',
      documents: { 'docs/reference/performance.md': { silent: silentTable } },
    },
  ],
]);

/** Writes the figures of a run into the manual. Throws before it writes anything if a contestant is missing. */
export function publish({ documents }: Publication, run: Collected): void {
  const missing = [...run.outcomes, ...run.findings]
    .flatMap(({ absent }) => absent)
    .filter((reason) => [QUORATE, POSTGRES, C, NATIVE].some((name) => reason.startsWith(name)));
  if (missing.length > 0) throw new Error(`the manual was not changed: ${missing[0]}`);
  const texts = Object.entries(documents).map(([file, blocks]) => {
    let text = readFileSync(file, 'utf8');
    for (const [name, block] of Object.entries(blocks))
      text = withBlock(text, name, block(run, text));
    return { file, text };
  });
  for (const { file, text } of texts) writeFileSync(file, text);
}

/** Replaces what stands between `<!-- figures: NAME -->` and the next `<!-- end of figures -->`. */
export function withBlock(text: string, name: string, content: string): string {
  const opening = `<!-- figures: ${name} -->`;
  const from = text.indexOf(opening);
  const to = text.indexOf('<!-- end of figures -->', from);
  if (from < 0 || to < 0) throw new Error(`a document has lost its block ${opening}`);
  return `${text.slice(0, from)}${opening}\n\n${content}\n\n${text.slice(to)}`;
}

function resultOf(outcome: Outcome | undefined, name: string): Result | undefined {
  return outcome?.results.find((result) => result.name === name);
}

/** Returns NaN for a contestant that did not take part. */
function rateIn(outcome: Outcome | undefined, name: string): number {
  const result = resultOf(outcome, name);
  return result === undefined ? Number.NaN : medianRate(result);
}

function samplesIn({ findings }: Collected, id: string, name: string): number[] {
  const results = findings.find(({ probe }) => probe.id === id)?.results;
  return results?.find((result) => result.name === name)?.samples.map(({ value }) => value) ?? [];
}

function probeIn(run: Collected, id: string, name: string): number {
  return median(samplesIn(run, id, name));
}

/** Rates that differ by less than this share are shown as 1.0×, since runs vary by more. */
const NOISE = 0.05;

function times(ratio: number): string {
  if (!Number.isFinite(ratio)) return '';
  if (ratio >= 1 - NOISE && ratio <= 1 + NOISE) return '1.0×';
  return `${ratio >= 10 ? Math.round(ratio) : ratio.toPrecision(2)}×`;
}

function rounded(rate: number): string {
  return short(Number(rate.toPrecision(3)));
}

/** Formats a contestant's rate, followed by its multiple of PostgreSQL's. */
function compared(outcome: Outcome, name: string, format: (rate: number) => string): string {
  const rate = rateIn(outcome, name);
  const ratio = times(rate / rateIn(outcome, POSTGRES));
  return ratio === '' || name === POSTGRES ? format(rate) : `${format(rate)} (${ratio})`;
}

function outcomesOf({ outcomes }: Collected, rows: readonly Row[]): Outcome[] {
  return outcomes.filter(({ row }) => rows.includes(row));
}

/** Returns the mean time of each call, and Quorate's rate as a multiple of PostgreSQL's. */
export function callsTable(run: Collected, rows = CALL_ROWS): string {
  const lines = outcomesOf(run, rows).map((outcome) => [
    outcome.row.title,
    ...[POSTGRES, QUORATE, onFollower(QUORATE)].map((name) =>
      compared(outcome, name, (rate) => time(1e6 / rate)),
    ),
  ]);
  return markdown(
    ['one call after another', POSTGRES, 'Quorate, leader', 'Quorate, follower'],
    lines,
  );
}

/** Returns the rates of concurrent clients, with each kind of transaction. */
export function concurrentTable(run: Collected, rows = CONCURRENT_ROWS): string {
  const lines = outcomesOf(run, rows).map((outcome) => [
    outcome.row.title,
    ...[POSTGRES, QUORATE, PIPELINED, CONCURRENT].map((name) => compared(outcome, name, rounded)),
  ]);
  return markdown(
    [
      'at once, per second',
      POSTGRES,
      'Quorate',
      'Quorate with `pipelined`',
      'Quorate with `concurrent`',
    ],
    lines,
  );
}

/** Returns the rates of the standard workloads, with a line for each mode, and the 99th percentiles of their latencies. */
export function standardTable(run: Collected): string {
  const builds = [QUORATE, ...run.builds.map(({ name }) => name)];
  const line = (outcome: Outcome, title: string, names: readonly string[]): string[] => [
    title,
    ...[POSTGRES, ...names].map((name) => compared(outcome, name, rounded)),
    rounded(rateIn(outcome, NATIVE)),
    [POSTGRES, names[0]].map((name) => latencies(outcome, name, ['p99'])).join(', '),
  ];
  const lines = outcomesOf(run, STANDARD_ROWS).flatMap((outcome) => {
    const first = line(outcome, outcome.row.title, builds);
    if (resultOf(outcome, CONCURRENT) === undefined) return [first];
    return [first, line(outcome, 'the same with `concurrent`', builds.map(concurrently))];
  });
  const others = run.builds.map(({ version }) => `release ${version}`);
  return markdown(
    ['per second', POSTGRES, 'Quorate', ...others, 'native SQLite', 'p99 of PostgreSQL, Quorate'],
    lines,
  );
}

/** The README's rows of the standard workloads: the id and a title. */
const HEADLINE: readonly (readonly [string, string])[] = [
  ['northwind-24', 'Northwind requests through Drizzle, 24 clients'],
  ['northwind-remote', 'the same through `connect()`'],
  ['tpcc-12', 'transactions of the TPC-C mix, 12 clients'],
  ['tpcc-remote', 'the same through `connect()`'],
];

/** The README's last row, which the run of the ORMs measures. */
const ORM_HEADLINE = {
  id: 'hosts-drizzle-16',
  title: 'transactions that place an order through Drizzle, 16 clients',
};

const MODES = ['per second', POSTGRES, 'Quorate, default mode', 'Quorate, `concurrent`'];

/** Returns whether a contestant is ahead of PostgreSQL in the median, but not in all rounds. */
function leadsWithinNoise(outcome: Outcome, name: string): boolean {
  const rates = (who: string): number[] =>
    resultOf(outcome, who)?.runs.map(({ figures }) => rateOf(figures)) ?? [];
  const leads = rateIn(outcome, name) > rateIn(outcome, POSTGRES);
  return leads && Math.min(...rates(name)) <= Math.max(...rates(POSTGRES));
}

/** Returns a title and the rates under the headings MODES. */
function modesLine(outcome: Outcome, title: string): string[] {
  const rates = [POSTGRES, QUORATE, CONCURRENT].map((name) =>
    leadsWithinNoise(outcome, name)
      ? `${rounded(rateIn(outcome, name))} (within noise)`
      : compared(outcome, name, rounded),
  );
  return [title, ...rates];
}

/** Returns the cells of each row in the README's table of rates. */
function headlineIn(readme: string): string[][] {
  const [, , ...rows] = readme
    .slice(readme.indexOf(`| ${MODES[0]} |`))
    .split('\n\n')[0]
    .split('\n');
  return rows.map((row) =>
    row
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

/**
 * Returns the rates of a run's typical rows, and of its row in which Quorate is furthest behind PostgreSQL. The ORM's row
 * stays as it is in the README.
 */
export function headline({ outcomes }: Collected, readme: string): string {
  const ratio = (outcome: Outcome): number => rateIn(outcome, QUORATE) / rateIn(outcome, POSTGRES);
  const worst = outcomes.reduce((a, b) => (ratio(b) < ratio(a) ? b : a));
  const line = (outcome: Outcome, title: string): string[] =>
    modesLine(outcome, outcome === worst ? `${title} (worst row)` : title);
  const lines = HEADLINE.flatMap(([id, title]) =>
    outcomes.filter(({ row }) => row.id === id).map((outcome) => line(outcome, title)),
  );
  if (!HEADLINE.some(([id]) => id === worst.row.id)) lines.push(line(worst, worst.row.title));
  const kept = headlineIn(readme).filter(([title]) => title === ORM_HEADLINE.title);
  return markdown(MODES, [...lines, ...kept]);
}

/** Returns the README's table with the ORM's row of this run. */
export function headlineWithOrm({ outcomes }: Collected, readme: string): string {
  const kept = headlineIn(readme).filter(([title]) => title !== ORM_HEADLINE.title);
  const measured = outcomes
    .filter(({ row }) => row.id === ORM_HEADLINE.id)
    .map((outcome) => modesLine(outcome, ORM_HEADLINE.title));
  return markdown(MODES, [...kept, ...measured]);
}

function ormsTable({ outcomes }: Collected): string {
  const lines = outcomes.map((outcome) => modesLine(outcome, outcome.row.title));
  return `${markdown(MODES, lines)}\n\n${measuredOn('orms')}.`;
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

function failover(run: Collected): string {
  const pause = seconds(probeIn(run, 'failover', QUORATE));
  return `After the leader is killed, writes resume in ${pause}, or [later if its host dies silently](docs/reference/performance.md#silent-failures).`;
}

function silentTable(run: Collected): string {
  const lines = SILENT_PROBES.map(({ id, title }) => [
    `${title} (\`${id}\`)`,
    ...WRITERS.map((writer) => {
      const samples = samplesIn(run, id, writerName(QUORATE, writer));
      return `${seconds(median(samples))}, ${seconds(Math.max(...samples))}`;
    }),
  ]);
  return `${markdown(['median, longest', ...WRITERS], lines)}\n\n${measuredOn('silent')}.`;
}

function measuredOn(part: string): string {
  return `Measured on ${machineName()} ([full output](../../bench/results/${part}/table.md))`;
}

/** Returns percentiles of a contestant's latencies. */
function latencies(
  outcome: Outcome,
  name: string,
  percentiles: readonly ('p50' | 'p99')[],
): string {
  const result = resultOf(outcome, name);
  if (result === undefined) return '';
  return percentiles.map((at) => time(medianOf(result, ({ figures }) => figures[at]))).join(', ');
}

function setup({ builds, settings }: Collected, part: string): string {
  // The manual names no commits. The full output has those of Quorate's builds.
  const lines = settings.flatMap(({ name, version, delays }) => {
    if (builds.some((build) => name.startsWith(build.name))) return [];
    const facts = [name.startsWith(QUORATE) ? undefined : version, delays].filter(Boolean);
    return facts.length === 0 ? [] : [`* ${name}: ${facts.join('; ')}`];
  });
  return `${measuredOn(part)}:\n\n${lines.join('\n')}`;
}

function ratesTable(run: Collected): string {
  const peers = [POSTGRES, C];
  const lines = run.outcomes
    .filter(({ row }) => RATE_ROWS.includes(row.id))
    .map((outcome) => {
      const rate = rateIn(outcome, QUORATE);
      return [
        `${outcome.row.title} (\`${outcome.row.id}\`)`,
        rounded(rate),
        latencies(outcome, QUORATE, ['p50', 'p99']),
        ...peers.map((name) => times(rate / rateIn(outcome, name))),
      ];
    });
  return markdown(
    ['work', 'per second', 'median, p99', ...peers.map((name) => `beside ${name}`)],
    lines,
  );
}

function probesTable(run: Collected): string {
  const lines = run.findings.map(({ probe: { id, title, unit } }) => [
    title,
    ...[QUORATE, C].map((name) => `${short(probeIn(run, id, name))} ${unit}`),
  ]);
  return markdown(['', 'Quorate', C], lines);
}
