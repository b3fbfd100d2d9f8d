import { rateOf } from '../load/figures.ts';
import { medianOf, medianRate, type Result, type Use } from './contest.ts';
import type { Row } from './row.ts';
import type { Settings } from './settings.ts';

/** A row with its results. */
export interface Outcome {
  readonly row: Row;
  readonly results: readonly Result[];
  /** Contestants that could not take part, with the reason. */
  readonly absent: readonly string[];
}

const COLUMNS = ['work', 'who', 'each s', 'spread', 'p50', 'p99', 'p99.9', 'busy'];
const USED = ['log bytes', 'disk bytes', 'disk writes', 'cpu us'];

/**
 * Returns the table as Markdown with medians. The spread is that of the rates. Busy, bytes, disk writes and processor
 * time are per operation, for all nodes together.
 */
export function tableOf(outcomes: readonly Outcome[]): string {
  const head = [...COLUMNS, ...USED, 'ratio'];
  const lines = outcomes.flatMap(({ row, results, absent }) => {
    const [own] = results;
    const ran = results.map((result, i) => {
      const ratio = own === undefined ? Number.NaN : medianRate(own) / medianRate(result);
      const rates = result.runs.map(({ figures }) => rateOf(figures));
      return [
        i === 0 ? row.title : '',
        result.name,
        short(medianRate(result)),
        `${short(Math.min(...rates))}–${short(Math.max(...rates))}`,
        ...(['p50', 'p99', 'p999'] as const).map((at) =>
          time(medianOf(result, ({ figures }) => figures[at])),
        ),
        ...used(result),
        i === 0 ? '' : `${ratio.toPrecision(3)}×`,
      ];
    });
    return [...ran, ...absent.map((reason, i) => [ran.length + i === 0 ? row.title : '', reason])];
  });
  return markdown(head, lines);
}

/** Compares each contestant of the build `own` with the same one of the build `other`, the lowest ratio first. */
export function buildsTable(outcomes: readonly Outcome[], own: string, other: string): string {
  const p99 = (result: Result): string => time(medianOf(result, ({ figures }) => figures.p99));
  const pairs = outcomes.flatMap(({ row, results }) =>
    results.flatMap((ours) => {
      const [build, ...variant] = ours.name.split(', ');
      const theirs = results.find(({ name }) => name === [other, ...variant].join(', '));
      if (build !== own || theirs === undefined) return [];
      const ratio = medianRate(ours) / medianRate(theirs);
      return [
        {
          ratio,
          cells: [[row.id, ...variant].join(', '), ratio.toFixed(2), p99(ours), p99(theirs)],
        },
      ];
    }),
  );
  const lines = pairs.toSorted((a, b) => a.ratio - b.ratio).map(({ cells }) => cells);
  return markdown(['row', `rate ÷ that of ${other}`, 'p99', "the other's p99"], lines);
}

/** Returns a Markdown table; short lines are filled with empty cells. */
export function markdown(head: readonly string[], lines: readonly (readonly string[])[]): string {
  const full = lines.map((cells) => [
    ...cells,
    ...Array.from({ length: head.length - cells.length }, () => ''),
  ]);
  return [head, head.map(() => '---'), ...full]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n');
}

export function settingsTable(settings: readonly Settings[]): string {
  const head = ['who', 'version', 'TCP_NODELAY', 'busy', 'how a commit reaches the disk'];
  const lines = settings.map((s) => [
    s.name,
    s.version,
    s.tcpNoDelay,
    s.busy,
    s.delays ?? s.synchronous,
  ]);
  return markdown(head, lines);
}

function used(result: Result): string[] {
  const each = (figure: keyof Use): number =>
    medianOf(result, ({ use, figures }) => use[figure] / figures.operations);
  const busy = medianOf(result, ({ figures }) => figures.busy / figures.operations);
  return [
    busy === 0 ? '' : short(busy),
    short(each('logBytes')),
    short(each('deviceBytes')),
    short(each('deviceWrites')),
    short(each('cpuSeconds') * 1e6),
  ];
}

export function short(value: number): string {
  if (!Number.isFinite(value)) return '';
  return value >= 100
    ? Math.round(value).toLocaleString('en')
    : String(Number(value.toPrecision(3)));
}

/** Formats microseconds. */
export function time(us: number): string {
  if (!Number.isFinite(us)) return '';
  return us >= 1_000 ? `${short(us / 1_000)} ms` : `${Math.round(us)} µs`;
}

/** Draws the ratios to all peers as bars on a logarithmic scale. */
export function chartOf(outcomes: readonly Outcome[]): string {
  const bars = outcomes.flatMap(({ row, results }) => {
    const [own, ...others] = results;
    if (own === undefined) return [];
    return others.map((other) => ({
      text: `${row.title} / ${other.name}`,
      ratio: medianRate(own) / medianRate(other),
    }));
  });
  const height = 24;
  const left = 420;
  const longest = 400;
  const scale = (ratio: number): number =>
    Math.max(0, Math.min(longest, (Math.log10(Math.max(ratio, 0.01)) + 2) * 80));
  const lines = bars.map(({ text, ratio }, i) => {
    const y = 30 + i * height;
    return `<text x="${left - 8}" y="${y + 10}" text-anchor="end">${escaped(text)}</text>
<rect x="${left}" y="${y}" width="${scale(ratio).toFixed(1)}" height="12" fill="#47a"/>
<text x="${left + longest + 8}" y="${y + 10}">${ratio.toPrecision(3)}×</text>`;
  });
  const one = left + scale(1);
  const bottom = 40 + bars.length * height;
  return `<svg xmlns="http://www.w3.org/2000/svg" width="900" height="${bottom}" font-family="sans-serif" font-size="11">
<title>Rates of Quorate beside its peers</title>
<text x="${left}" y="16">rate of Quorate / rate of the peer, logarithmic</text>
<line x1="${one}" y1="22" x2="${one}" y2="${bottom - 8}" stroke="#999"/>
${lines.join('\n')}
</svg>
`;
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}
