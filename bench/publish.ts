import { readFileSync, writeFileSync } from 'node:fs';
import { median } from './load/figures.ts';
import { type Collected, machineName } from './save.ts';
import { POSTGRES } from './servers/postgres-cluster.ts';
import { medianOf, medianRate, type Result } from './table/contest.ts';
import { markdown, type Outcome, short, time } from './table/report.ts';
import { CALL_ROWS, onFollower } from './table/rows.ts';

const QUORATE = 'quorate';
const C = 'C dqlite';

const RATE_ROWS =
  `insert-1 insert-64 select-linearizable select-local transaction-orm transaction-inserts select-1 select-64
  statements-1000`.split(/\s+/);

/** The rows and probes from which every figure in the blocks of the manual comes. */
export const PUBLISHED_ROWS: readonly string[] = [
  ...CALL_ROWS.map(({ id }) => id),
  ...RATE_ROWS,
  'failover',
  'memory',
];

/** The blocks of each document, by name. */
const DOCUMENTS: Record<string, Record<string, (run: Collected) => string>> = {
  'README.md': { headline },
  'docs/performance.md': { setup, calls: callsTable, rates: ratesTable, probes: probesTable },
};

/** Writes the figures of a run into the manual. Throws before it writes anything if a contestant is missing. */
export function publish(run: Collected): void {
  const missing = [...run.outcomes, ...run.findings]
    .flatMap(({ absent }) => absent)
    .filter((reason) => [QUORATE, POSTGRES, C, 'release'].some((name) => reason.startsWith(name)));
  if (missing.length > 0) throw new Error(`the manual was not changed: ${missing[0]}`);
  const texts = Object.entries(DOCUMENTS).map(([file, blocks]) => {
    let text = readFileSync(file, 'utf8');
    for (const [name, block] of Object.entries(blocks)) text = withBlock(text, name, block(run));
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

function probeIn({ findings }: Collected, id: string, name: string): number {
  const results = findings.find(({ probe }) => probe.id === id)?.results;
  return median(
    results?.find((result) => result.name === name)?.samples.map(({ value }) => value) ?? [],
  );
}

function times(ratio: number): string {
  return Number.isFinite(ratio) ? `${ratio >= 10 ? Math.round(ratio) : ratio.toPrecision(2)}×` : '';
}

function calls({ outcomes }: Collected): Outcome[] {
  return outcomes.filter(({ row }) => CALL_ROWS.includes(row));
}

/** Returns the names of the other builds of Quorate. */
function otherBuilds({ outcomes: [first] }: Collected): string[] {
  const names = first?.results.map(({ name }) => name) ?? [];
  return names.filter((name) => name !== QUORATE && names.includes(onFollower(name)));
}

/** Returns the mean time of each call, and Quorate's rate as a multiple of PostgreSQL's. */
export function callsTable(run: Collected, builds = otherBuilds(run)): string {
  const head = ['one call after another', POSTGRES, 'Quorate, leader', 'Quorate, follower'];
  const lines = calls(run).map((outcome) => {
    const mean = (name: string): string => time(1e6 / rateIn(outcome, name));
    const compared = (name: string): string => {
      const ratio = times(rateIn(outcome, name) / rateIn(outcome, POSTGRES));
      return ratio === '' ? mean(name) : `${mean(name)} (${ratio})`;
    };
    return [
      outcome.row.title,
      mean(POSTGRES),
      compared(QUORATE),
      compared(onFollower(QUORATE)),
      ...builds.map((name) => `${mean(name)}; ${mean(onFollower(name))}`),
    ];
  });
  return markdown([...head, ...builds.map((name) => `${name}: leader; follower`)], lines);
}

/** Names every row in which the leader or the follower is behind PostgreSQL. */
export function verdict({ outcomes }: Collected): string {
  const lost = outcomes.flatMap((outcome) => {
    const rates = [QUORATE, onFollower(QUORATE)].map((name) => rateIn(outcome, name));
    const ratio = Math.min(...rates.filter(Number.isFinite)) / rateIn(outcome, POSTGRES);
    const title = CALL_ROWS.includes(outcome.row)
      ? `a single ${outcome.row.title}`
      : outcome.row.title;
    return ratio < 1 ? [`${title} (${times(Math.min(ratio, 0.99))} its rate)`] : [];
  });
  if (lost.length === 0) return 'Quorate is at least as fast as PostgreSQL in every row.';
  return `**Quorate is slower than PostgreSQL** for ${new Intl.ListFormat('en').format(lost)}.`;
}

function headline(run: Collected): string {
  const inserts = run.outcomes.find(({ row }) => row.id === 'insert-64');
  const own = rateIn(inserts, QUORATE);
  const failover = (probeIn(run, 'failover', QUORATE) / 1_000).toFixed(1);
  return `${callsTable(run, [])}

${verdict(run)}
With 64 clients it inserts ${short(Number(own.toPrecision(3)))} rows a second, ${times(own / rateIn(inserts, POSTGRES))} the rate of PostgreSQL.
After the leader is killed, writes resume in ${failover} s.`;
}

function setup({ settings }: Collected): string {
  const versions = settings.map(({ name, version }) => `* ${name}: ${version}`);
  return `Measured on ${machineName()} ([full output](../bench/results/table.md)):\n\n${versions.join('\n')}`;
}

function ratesTable(run: Collected): string {
  const peers = [POSTGRES, C, ...otherBuilds(run)];
  const lines = run.outcomes
    .filter(({ row }) => RATE_ROWS.includes(row.id))
    .map((outcome) => {
      const own = resultOf(outcome, QUORATE);
      const latency = (at: 'p50' | 'p99'): string =>
        own === undefined ? '' : time(medianOf(own, ({ figures }) => figures[at]));
      const rate = rateIn(outcome, QUORATE);
      return [
        `${outcome.row.title} (\`${outcome.row.id}\`)`,
        short(Number(rate.toPrecision(3))),
        `${latency('p50')}, ${latency('p99')}`,
        ...peers.map((name) => times(rate / rateIn(outcome, name))),
      ];
    });
  return markdown(
    ['work', 'per second', 'median, p99', ...peers.map((name) => `beside ${name}`)],
    lines,
  );
}

function probesTable(run: Collected): string {
  const peers = [C, ...otherBuilds(run)];
  const lines = run.findings.map(({ probe: { id, title, unit } }) => [
    title,
    ...[QUORATE, ...peers].map((name) => `${short(probeIn(run, id, name))} ${unit}`),
  ]);
  return markdown(['', 'Quorate', ...peers], lines);
}
