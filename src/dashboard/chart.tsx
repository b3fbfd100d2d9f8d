import { useEffect, useRef } from 'preact/hooks';
import UPlot from 'uplot';
import { onTheme } from './theme.tsx';

/** CSS colour variables for chart lines. Their number limits how many lines a chart can distinguish. */
export const COLORS = ['accent', 'second', 'third', 'fourth', 'fifth', 'sixth'] as const;

export interface Line {
  readonly label: string;
  readonly color: (typeof COLORS)[number];
  readonly values: readonly (number | undefined)[];
}

interface ChartProps {
  readonly title: string;
  /** Values of the x axis: times in ms since 1970, or plain numbers if `isTime` is false. */
  readonly x: readonly number[];
  readonly lines: readonly Line[];
  readonly text: (value: number | undefined) => string;
  /** Tooltip that explains the title. */
  readonly hint?: string;
  readonly isTime?: boolean;
  readonly isBytes?: boolean;
  readonly height?: number;
}

/** A chart's caption shows a line's newest value only if it is among the last `RECENT` points, and so not stale. */
const RECENT = 5;

export function Chart(props: ChartProps) {
  const { title, hint, lines, text } = props;
  const shape = lines.map(({ label, color }) => `${label} ${color}`).join();
  return (
    <figure class="panel chart">
      <figcaption>
        <span title={hint}>{title}</span>
        {lines.map(({ label, color, values }) => (
          <span key={label}>
            {label !== '' && <small>{label} </small>}
            <b style={{ color: `var(--${color})` }}>
              {text(values.slice(-RECENT).findLast((value) => value !== undefined)) || '–'}
            </b>
          </span>
        ))}
      </figcaption>
      <Canvas key={shape} {...props} />
    </figure>
  );
}

/** Draws a chart with uPlot. New values update it in place, but adding or removing a line requires a remount. */
function Canvas({ x, lines, text, isTime = true, isBytes = false, height = 118 }: ChartProps) {
  const container = useRef<HTMLDivElement>(null);
  const chart = useRef<UPlot | undefined>(undefined);
  const factor = isTime ? 1_000 : 1;
  const data = [
    x.map((value) => value / factor),
    ...lines.map(({ values }) => values.map((value) => value ?? null)),
  ] as UPlot.AlignedData;
  const latest = useRef({ data, lines, text });
  latest.current = { data, lines, text };
  useEffect(() => {
    const box = container.current;
    if (box === null) return;
    const draw = (): void => {
      chart.current?.destroy();
      const options = settings({ ...latest.current, height, isTime, isBytes }, box.clientWidth);
      chart.current = new UPlot(options, latest.current.data, box);
    };
    draw();
    const resized = new ResizeObserver(() => {
      chart.current?.setSize({ width: box.clientWidth, height });
    });
    resized.observe(box);
    const stop = onTheme(draw);
    return () => {
      stop();
      resized.disconnect();
      chart.current?.destroy();
      chart.current = undefined;
    };
  }, [isTime, isBytes, height]);
  useEffect(() => {
    chart.current?.setData(data);
  });
  return <div ref={container} />;
}

/** Tick intervals for an axis in bytes, from one byte to half a pebibyte. */
const POWERS_OF_2 = Array.from({ length: 50 }, (_, power) => 2 ** power);

type ChartSettings = Required<Omit<ChartProps, 'title' | 'hint' | 'x'>>;

function settings(
  { lines, text, isTime, isBytes, height }: ChartSettings,
  width: number,
): UPlot.Options {
  const style = getComputedStyle(document.documentElement);
  const color = (name: string): string => style.getPropertyValue(`--${name}`).trim();
  const axis: UPlot.Axis = {
    stroke: color('quiet'),
    font: '11px system-ui',
    grid: { stroke: color('line'), width: 1 },
    ticks: { show: false },
  };
  return {
    width,
    height,
    padding: [8, 8, 0, 0],
    legend: { show: false },
    cursor: { sync: { key: isTime ? 'time' : 'value' }, y: false, points: { size: 6 } },
    scales: { x: { time: isTime }, y: { range: (_, low, high) => bounds(low, high) } },
    axes: [
      { ...axis, size: 22, grid: { show: false }, space: 70 },
      {
        ...axis,
        size: 56,
        space: 28,
        values: (_, ticks) => ticks.map((tick) => text(tick)),
        ...(isBytes ? { incrs: POWERS_OF_2 } : {}),
      },
    ],
    series: [
      {},
      ...lines.map(
        (line): UPlot.Series => ({
          label: line.label,
          stroke: color(line.color),
          width: 2,
          points: { show: false },
          ...(lines.length === 1 ? { fill: `${color(line.color)}22` } : {}),
        }),
      ),
    ],
  };
}

/** Returns the range of the y axis, which always includes zero and is never empty. */
function bounds(low: number | null, high: number | null): [number, number] {
  const [bottom, top] = [Math.min(0, low ?? 0), Math.max(0, high ?? 0)];
  return [bottom, top === bottom ? bottom + 1 : top + (top - bottom) * 0.1];
}
