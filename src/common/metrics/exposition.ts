import type { LatencyHistogram } from './public.ts';

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  readonly labels?: Labels;
  readonly value: number | LatencyHistogram;
}

/** All samples of one Prometheus metric. Names of counters end in `_total`, and units are seconds and bytes. */
export interface MetricFamily {
  readonly name: string;
  readonly type: 'gauge' | 'counter' | 'histogram';
  readonly help: string;
  readonly samples: readonly Sample[];
}

/** Prometheus' text format 0.0.4, or OpenMetrics 1.0. */
export type Format = 'prometheus' | 'openmetrics';

export const CONTENT_TYPES: Readonly<Record<Format, string>> = {
  prometheus: 'text/plain; version=0.0.4; charset=utf-8',
  openmetrics: 'application/openmetrics-text; version=1.0.0; charset=utf-8',
};

/** Returns the format that the header `accept` asks for. */
export function formatFor(accept: string): Format {
  const ranges = accept.toLowerCase().split(',');
  const named = ranges.find((range) => range.trim().startsWith('application/openmetrics-text'));
  return named === undefined || /;\s*q=0(\.0*)?\s*$/.test(named) ? 'prometheus' : 'openmetrics';
}

/** Writes metrics as text. Families without samples are left out. */
export function exposition(families: readonly MetricFamily[], format: Format): string {
  const lines: string[] = [];
  for (const { name, type, help, samples } of families) {
    if (samples.length === 0) continue;
    const family = format === 'openmetrics' ? name.replace(/_total$/, '') : name;
    lines.push(`# HELP ${family} ${escaped(help)}`, `# TYPE ${family} ${type}`);
    for (const { labels = {}, value } of samples) {
      if (typeof value === 'number') lines.push(`${name}${labelText(labels)} ${value}`);
      else lines.push(...histogramLines(name, labels, value));
    }
  }
  if (format === 'openmetrics') lines.push('# EOF');
  return `${lines.join('\n')}\n`;
}

function histogramLines(name: string, labels: Labels, histogram: LatencyHistogram): string[] {
  const { boundsMs, counts, totalMs } = histogram;
  let count = 0;
  const buckets = counts.map((each, i) => {
    count += each;
    const le = i < boundsMs.length ? boundText(boundsMs[i] / 1_000) : '+Inf';
    return `${name}_bucket${labelText({ ...labels, le })} ${count}`;
  });
  const text = labelText(labels);
  return [...buckets, `${name}_sum${text} ${totalMs / 1_000}`, `${name}_count${text} ${count}`];
}

/** Formats a bucket bound with a decimal point, which OpenMetrics requires and Prometheus' format allows. */
function boundText(seconds: number): string {
  return Number.isInteger(seconds) ? `${seconds}.0` : `${seconds}`;
}

function labelText(labels: Labels): string {
  const pairs = Object.entries(labels).map(
    ([name, value]) => `${name}="${escaped(value).replaceAll('"', '\\"')}"`,
  );
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}
