import type { LatencyHistogram } from './public.ts';

type Labels = Readonly<Record<string, string>>;

export interface Sample {
  readonly labels?: Labels;
  readonly value: number;
}

/** The value of a metric: one number, a histogram, or several labelled samples. Undefined = unknown. */
type MetricValue = number | boolean | LatencyHistogram | readonly Sample[] | undefined;

/** Prometheus metrics by name. Names of counters end in `_total`, and units are seconds and bytes. */
export type Metrics = Readonly<Record<string, readonly [help: string, value: MetricValue]>>;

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

/** Writes metrics as text. Unknown values are left out, because a zero would look like a real value. */
export function exposition(metrics: Metrics, format: Format): string {
  const lines: string[] = [];
  for (const [name, [help, value]] of Object.entries(metrics)) {
    const samples = sampleLines(name, value);
    if (samples.length === 0) continue;
    const family = format === 'openmetrics' ? name.replace(/_total$/, '') : name;
    lines.push(`# HELP ${family} ${escaped(help)}`, `# TYPE ${family} ${typeOf(name, value)}`);
    lines.push(...samples);
  }
  if (format === 'openmetrics') lines.push('# EOF');
  return `${lines.join('\n')}\n`;
}

function typeOf(name: string, value: MetricValue): string {
  if (typeof value === 'object' && 'boundsMs' in value) return 'histogram';
  return name.endsWith('_total') ? 'counter' : 'gauge';
}

function sampleLines(name: string, value: MetricValue): string[] {
  if (value === undefined) return [];
  if (typeof value !== 'object') return [`${name} ${Number(value)}`];
  if ('boundsMs' in value) return histogramLines(name, value);
  return value.map((sample) => `${name}${labelText(sample.labels)} ${sample.value}`);
}

function histogramLines(name: string, { boundsMs, counts, totalMs }: LatencyHistogram): string[] {
  let count = 0;
  const buckets = counts.map((each, i) => {
    count += each;
    const le = i < boundsMs.length ? boundText(boundsMs[i] / 1_000) : '+Inf';
    return `${name}_bucket${labelText({ le })} ${count}`;
  });
  return [...buckets, `${name}_sum ${totalMs / 1_000}`, `${name}_count ${count}`];
}

/** Formats a bucket bound with a decimal point, which OpenMetrics requires and Prometheus' format allows. */
function boundText(seconds: number): string {
  return Number.isInteger(seconds) ? `${seconds}.0` : `${seconds}`;
}

function labelText(labels: Labels = {}): string {
  const pairs = Object.entries(labels).map(
    ([name, value]) => `${name}="${escaped(value).replaceAll('"', '\\"')}"`,
  );
  return pairs.length === 0 ? '' : `{${pairs.join(',')}}`;
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}
