import { useEffect, useRef } from 'preact/hooks';
import UPlot from 'uplot';
import { chartOptions, type Line, type Plot } from './chart-options.ts';
import { onTheme } from './theme.tsx';

interface ChartProps extends Plot {
  readonly title: string;
  /** Tooltip that explains the title. */
  readonly hint?: string;
}

/** A chart's caption shows a line's newest value only if it is among the last `RECENT` points, and so not stale. */
const RECENT = 5;

/** A chart of measurements over time, with the newest ones in its caption. */
export function Chart({ title, hint, ...plot }: ChartProps) {
  const newest = ({ values }: Line): string => {
    const value = values.slice(-RECENT).findLast((each) => each !== undefined);
    return value === undefined ? '–' : plot.text(value);
  };
  return (
    <figure class="panel chart">
      <figcaption>
        <span title={hint}>{title}</span>
        {plot.lines.map((line) => (
          <Reading key={line.label} label={line.label} color={line.color} text={newest(line)} />
        ))}
      </figcaption>
      <Canvas {...plot} height={118} />
    </figure>
  );
}

/** One value in a chart's caption. */
export function Reading({
  label,
  color,
  text,
}: Readonly<Record<'label' | 'color' | 'text', string>>) {
  return (
    <span>
      {label !== '' && <small>{label} </small>}
      <b style={{ color: `var(--${color})` }}>{text}</b>
    </span>
  );
}

/** Draws a chart with uPlot. New values update it in place; other lines or labels make it start anew. */
export function Canvas({ height, ...plot }: Plot & { readonly height: number }) {
  const { x, labels, lines } = plot;
  const container = useRef<HTMLDivElement>(null);
  const chart = useRef<UPlot | undefined>(undefined);
  const latest = useRef(plot);
  latest.current = plot;
  const shape = lines.map(({ label, color }) => `${label} ${color}`).join();
  useEffect(() => {
    const box = container.current;
    if (box === null) return;
    const draw = (): void => {
      chart.current?.destroy();
      const options = { ...chartOptions(latest.current), width: box.clientWidth, height };
      chart.current = new UPlot(options, dataOf(latest.current), box);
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
  }, [shape, labels, height]);
  useEffect(() => {
    chart.current?.setData(dataOf({ x, lines }));
  }, [x, lines]);
  return <div ref={container} />;
}

function dataOf({ x, lines }: Pick<Plot, 'x' | 'lines'>): UPlot.AlignedData {
  return [[...x], ...lines.map(({ values }) => values.map((value) => value ?? null))];
}
