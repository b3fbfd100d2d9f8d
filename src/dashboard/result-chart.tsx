import { useMemo } from 'preact/hooks';
import { BarChart } from './bar-chart.tsx';
import { numberOf, numericColumns } from './cell.ts';
import { LineChart } from './line-chart.tsx';
import type { Cell, StatementReport } from './public.ts';

export function canChart(statement: StatementReport): boolean {
  return statement.rows.length > 1 && numericColumns(statement).length > 0;
}

/** Draws a line chart if the first column holds increasing numbers or dates; otherwise bars for each row. */
export function ResultChart({ statement }: { readonly statement: StatementReport }) {
  return useMemo(() => {
    const { rows } = statement;
    const measures = numericColumns(statement).filter((at) => at !== 0);
    if (measures.length === 0) return <BarChart statement={statement} measures={[0]} />;
    const x = rows.map(([cell]) => numberOf(cell) ?? timeOf(cell));
    const grows = x.every(
      (value, at) => Number.isFinite(value) && value > (x[at - 1] ?? -Infinity),
    );
    if (grows && rows.every((row) => measures.every((at) => fitsOnAxis(row[at]))))
      return <LineChart statement={statement} measures={measures} x={x} />;
    return <BarChart statement={statement} measures={measures} />;
  }, [statement]);
}

/** uPlot leaves out an axis whose labels would need more digits than a number has. */
function fitsOnAxis(cell: Cell | undefined): boolean {
  return Math.abs(numberOf(cell) ?? 0) <= Number.MAX_SAFE_INTEGER;
}

const DATE = /^(\d{4}-\d\d(?:-\d\d)?)(?:[T ](\d\d:\d\d(?::[\d.]+)?) ?(Z|[+-]\d\d:\d\d)?)?$/;

/** Parses a date into ms since 1970; NaN for any other value. As in SQLite, a time without a zone is in UTC. */
function timeOf(cell: Cell | undefined): number {
  const [, day, time = '00:00', zone = 'Z'] = (typeof cell === 'string' && DATE.exec(cell)) || [];
  return day === undefined ? Number.NaN : Date.parse(`${day}T${time}${zone}`);
}
