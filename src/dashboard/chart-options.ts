import type UPlot from 'uplot';

/** CSS colour variables for chart lines. Their number limits how many lines a chart can distinguish. */
export const COLORS = ['accent', 'second', 'third', 'fourth', 'fifth', 'sixth'] as const;

export interface Line {
  readonly label: string;
  readonly color: (typeof COLORS)[number];
  readonly values: readonly (number | undefined)[];
}

export interface Plot {
  /** Values of the x axis: times in ms since 1970, unless there are `labels`. */
  readonly x: readonly number[];
  /** A name for each value of `x`. The axis shows as many of them as fit. */
  readonly labels?: readonly string[];
  readonly lines: readonly Line[];
  /** Formats a label of the y axis. */
  readonly text: (value: number) => string;
  readonly isBytes?: boolean;
  /** Called with the index of the point under the pointer; undefined = the pointer has left. */
  readonly onPoint?: (index: number | undefined) => void;
}

/** Tick intervals for an axis in bytes, from one byte to half a pebibyte. */
const POWERS_OF_2 = Array.from({ length: 50 }, (_, power) => 2 ** power);
/** Tick intervals for other axes. With uPlot's own, such as 2.5, ticks have a digit that their labels would round. */
const ROUND_STEPS = Array.from({ length: 32 }, (_, at) =>
  [1, 2, 5].map((digit) => Number(`${digit}e${at - 15}`)),
).flat();

const FONT = '11px system-ui';
/** Pixels between a label and its neighbour. */
const GAP = 16;
/** The least width of the y axis, so that charts side by side are aligned. */
const Y_AXIS_MIN = 56;

/** Returns uPlot's options for the current theme. */
export function chartOptions(plot: Plot): Omit<UPlot.Options, 'width' | 'height'> {
  const { x, labels, lines, text, isBytes = false, onPoint } = plot;
  const style = getComputedStyle(document.documentElement);
  const color = (name: string): string => style.getPropertyValue(`--${name}`).trim();
  const axis: UPlot.Axis = {
    stroke: color('quiet'),
    font: FONT,
    grid: { stroke: color('line'), width: 1 },
    ticks: { show: false },
  };
  const labelWidth = widest(labels ?? []);
  // A label is centred below its point, so half of it may lie beside the plot.
  const margin = Math.ceil((labelWidth + GAP) / 2);
  return {
    ms: 1,
    padding: [8, margin, 0, 0],
    legend: { show: false },
    cursor: { y: false, points: { size: 6 }, ...(labels ? {} : { sync: { key: 'time' } }) },
    hooks: { setCursor: [({ cursor }) => onPoint?.(cursor.idx ?? undefined)] },
    scales: {
      x: { time: labels === undefined },
      y: { range: (_, low, high) => bounds(low, high) },
    },
    axes: [
      {
        ...axis,
        size: 22,
        grid: { show: false },
        space: 70,
        ...(labels && labelledTicks(x, labels, labelWidth + GAP)),
      },
      {
        ...axis,
        size: (_, texts) => Math.max(Y_AXIS_MIN, margin, widest(texts ?? []) + GAP / 2),
        space: 28,
        incrs: isBytes ? POWERS_OF_2 : ROUND_STEPS,
        values: (_, ticks) => ticks.map((tick) => text(tick)),
      },
    ],
    series: [
      {},
      ...lines.map(
        (line): UPlot.Series => ({
          label: line.label,
          stroke: color(line.color),
          width: 2,
          points: { show: false, fill: color(line.color), filter: isolatedPoints },
          ...(lines.length === 1 ? { fill: `${color(line.color)}22` } : {}),
        }),
      ),
    ],
  };
}

/** Puts the ticks of the x axis on points that are at least `space` pixels apart, and gives them those points' labels. */
function labelledTicks(x: readonly number[], labels: readonly string[], space: number): UPlot.Axis {
  return {
    splits: (chart, _axis, low, high) => {
      const distance = ((high - low) * space * devicePixelRatio) / chart.bbox.width;
      const ticks: number[] = [];
      for (const value of x) {
        const next = Math.max(low, (ticks.at(-1) ?? -Infinity) + distance);
        if (value >= next && value <= high) ticks.push(value);
      }
      return ticks;
    },
    values: (_, ticks) => ticks.map((tick) => labels[x.indexOf(tick)] ?? ''),
  };
}

/** Returns the indexes of the values that have no neighbour. No line passes through them, so they are drawn as dots. */
function isolatedPoints({ data }: UPlot, series: number): number[] {
  const has = (at: number): boolean => typeof data[series]?.[at] === 'number';
  return [...data[0].keys()].filter((at) => has(at) && !has(at - 1) && !has(at + 1));
}

const ruler = document.createElement('canvas').getContext('2d');

/** Returns the width of the widest label, in pixels. */
function widest(labels: readonly string[]): number {
  if (ruler === null) return 0;
  ruler.font = FONT;
  return Math.ceil(Math.max(0, ...labels.map((label) => ruler.measureText(label).width)));
}

/** Returns the range of the y axis, which always includes zero and is never empty. */
function bounds(low: number | null, high: number | null): [number, number] {
  const [bottom, top] = [Math.min(0, low ?? 0), Math.max(0, high ?? 0)];
  return [bottom, top === bottom ? bottom + 1 : top + (top - bottom) * 0.1];
}
