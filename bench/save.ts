import { mkdirSync, writeFileSync } from 'node:fs';
import { arch, cpus, release } from 'node:os';
import process from 'node:process';

import { type Finding, findingsTable, type Scale } from './probes/probe.ts';
import { type Build, OWN_BUILD } from './servers/build.ts';
import { type LatencyLine, latencyChart } from './table/latency-chart.ts';
import { buildsTable, chartOf, type Outcome, settingsTable, tableOf } from './table/report.ts';
import type { Settings } from './table/settings.ts';

/** All results of the run so far. */
export interface Collected {
  /** The other builds of Quorate that take part. */
  readonly builds: readonly Build[];
  readonly outcomes: Outcome[];
  readonly findings: Finding[];
  readonly settings: Settings[];
}

interface SaveOptions {
  readonly output: string;
  readonly quick: boolean;
  readonly rounds: number;
  readonly scale: Scale;
}

const QUICK =
  'A quick run shows that everything works. Its code is not compiled yet, which costs Quorate more than its peers: rates and ratios of this run say nothing.';

/**
 * Writes the results, and returns them as Markdown. Called after every row, so that an interrupted run keeps its
 * results.
 */
export function save(options: SaveOptions, collected: Collected): string {
  const { builds, outcomes, findings, settings } = collected;
  const { output, quick, rounds, scale } = options;
  const machine = machineName();
  const command = `npm run bench -- ${process.argv.slice(2).join(' ')}`.trim();
  const comparisons = builds.map(({ name }) => buildsTable(outcomes, OWN_BUILD.name, name));
  const tables = [
    `${machine}\n${command}\n${rounds} rounds of ${scale.seconds} s`,
    ...(quick ? [QUICK] : []),
    ...(outcomes.length > 0 ? [tableOf(outcomes), ...comparisons] : []),
    ...(findings.length > 0 ? [findingsTable(findings)] : []),
    ...(settings.length > 0 ? [settingsTable(settings)] : []),
  ];
  const rows = outcomes.map(({ row: { id, title }, ...outcome }) => ({ id, title, ...outcome }));
  const probes = findings.map(({ probe: { id, title, unit }, ...found }) => ({
    id,
    title,
    unit,
    ...found,
  }));
  const json = { machine, command, rounds, scale, settings, rows, probes };
  const text = `${tables.join('\n\n')}\n`;
  mkdirSync(output, { recursive: true });
  writeFileSync(`${output}/table.md`, text);
  writeFileSync(`${output}/table.json`, `${JSON.stringify(json, undefined, 2)}\n`);
  if (outcomes.length === 0) return text;
  writeFileSync(`${output}/table.svg`, chartOf(outcomes));
  writeFileSync(`${output}/latencies.svg`, latencyChart(latencyPanels(outcomes)));
  return text;
}

/** Shows the last run of each contestant in every row, since distributions of several runs cannot be combined. */
function latencyPanels(
  outcomes: readonly Outcome[],
): (readonly [string, readonly LatencyLine[]])[] {
  return outcomes.map(({ row, results }) => {
    const lines = results.flatMap(({ name, runs }) => {
      const figures = runs.at(-1)?.figures;
      return figures?.distribution === undefined ? [] : [{ text: name, figures }];
    });
    return [row.title, lines] as const;
  });
}

export function machineName(): string {
  return `${cpus().length} × ${cpus()[0]?.model ?? ''}, ${process.platform} ${release()} ${arch()}, Node ${process.version}`;
}
