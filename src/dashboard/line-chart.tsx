import { useMemo, useState } from 'preact/hooks';
import { numberOf, valueText } from './cell.ts';
import { Canvas, Reading } from './chart.tsx';
import { COLORS, type Line } from './chart-options.ts';
import type { StatementReport } from './public.ts';
import { unkeyedList } from './unkeyed-list.ts';

const TICK = new Intl.NumberFormat('en', { maximumSignificantDigits: 15 });

interface LineChartProps {
  readonly statement: StatementReport;
  /** The indexes of the columns to draw. */
  readonly measures: readonly number[];
  /** The first column as increasing numbers. */
  readonly x: readonly number[];
}

/** Draws columns as lines. The caption shows the values of the row under the pointer, or else of the last row. */
export function LineChart({ statement: { columns, rows }, measures, x }: LineChartProps) {
  const [pointed, setPointed] = useState<number>();
  const plot = useMemo(() => {
    // The axis runs from 0 to 1, because uPlot cannot lay out one of large numbers, such as times in nanoseconds.
    const [first = 0, last = 1] = [x[0], x.at(-1)];
    return {
      x: x.map((value) => (value - first) / (last - first)),
      labels: rows.map(([cell]) => valueText(cell)),
      lines: measures.slice(0, COLORS.length).map(
        (at, index): Line => ({
          label: columns[at] ?? '',
          color: COLORS[index] ?? 'accent',
          values: rows.map((row) => numberOf(row[at])),
        }),
      ),
    };
  }, [columns, rows, measures, x]);
  const row = rows.at(pointed ?? -1) ?? [];
  const values = measures.map((at) => valueText(row[at]));
  const omitted = measures.slice(COLORS.length).map((at) => columns[at]);
  return (
    <>
      <figure class="chart">
        <figcaption>
          <Reading label={columns[0] ?? ''} color="ink" text={valueText(row[0])} />
          {unkeyedList(plot.lines, ({ label, color }, index) => (
            <Reading label={label} color={color} text={values[index] ?? ''} />
          ))}
        </figcaption>
        <Canvas {...plot} text={TICK.format} height={260} onPoint={setPointed} />
      </figure>
      {omitted.length > 0 && (
        <p class="quiet">
          A chart has at most {COLORS.length} lines. Not drawn: {omitted.join(', ')}.
        </p>
      )}
    </>
  );
}
