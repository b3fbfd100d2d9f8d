import { Chart, COLORS, type Line } from './chart.tsx';
import { numberText, textOf } from './format.ts';
import type { Cell, StatementReport } from './public.ts';
import { unkeyedList } from './unkeyed-list.ts';

const BARS_MAX = 60;

function numberOf(cell: Cell | undefined): number | undefined {
  if (typeof cell === 'number') return cell;
  const isNumber = typeof cell === 'object' && cell !== null && /integer|real/.test(cell.kind);
  return isNumber ? Number(cell.text) : undefined;
}

/** Returns the indexes of the columns whose non-NULL values are all numbers. */
function numericColumns({ columns, rows }: StatementReport): readonly number[] {
  return columns.flatMap((_, at) => {
    const values = rows.map((row) => row[at] ?? null).filter((cell) => cell !== null);
    return values.length > 0 && values.every((cell) => numberOf(cell) !== undefined) ? [at] : [];
  });
}

export function canChart(statement: StatementReport): boolean {
  return statement.rows.length > 1 && numericColumns(statement).length > 0;
}

/** Draws a line chart if the first column holds increasing numbers or dates; otherwise a bar for each row. */
export function ResultChart({ statement }: { readonly statement: StatementReport }) {
  const { columns, rows } = statement;
  const numeric = numericColumns(statement);
  const first = rows.map(([cell]) => numberOf(cell) ?? dateOf(cell));
  const x = first.filter((value) => value !== undefined);
  const others = numeric.filter((at) => at !== 0);
  const grows =
    x.length === rows.length && x.every((value, at) => value > (x[at - 1] ?? -Infinity));
  if (grows && others.length > 0) {
    const lines = others.slice(0, COLORS.length).map(
      (at, index): Line => ({
        label: columns[at] ?? '',
        color: COLORS[index] ?? 'accent',
        values: rows.map((row) => numberOf(row[at])),
      }),
    );
    const isTime = typeof rows[0]?.[0] === 'string';
    const title = `by ${columns[0]}`;
    return (
      <Chart title={title} x={x} lines={lines} text={numberText} isTime={isTime} height={260} />
    );
  }
  const column = others[0] ?? numeric[0] ?? 0;
  const values = rows.slice(0, BARS_MAX).map((row) => numberOf(row[column]) ?? 0);
  const most = Math.max(...values.map(Math.abs), 1e-300);
  return (
    <div class="bars">
      {unkeyedList(values, (value, index) => (
        <div>
          <span>{column === 0 ? index + 1 : textOf(rows[index]?.[0])}</span>
          <i>
            <b
              class={value < 0 ? 'negative' : ''}
              style={{ width: `${(Math.abs(value) / most) * 100}%` }}
            />
          </i>
          <span class="number">{numberText(value)}</span>
        </div>
      ))}
      {rows.length > BARS_MAX && <p class="quiet">Only the first {BARS_MAX} rows are shown.</p>}
    </div>
  );
}

/** Parses a date in SQLite's text format into ms since 1970; undefined for any other value. */
function dateOf(cell: Cell | undefined): number | undefined {
  if (typeof cell !== 'string' || !/^\d{4}-\d\d(-\d\d([T ]\d\d:\d\d.*)?)?$/.test(cell))
    return undefined;
  const time = Date.parse(cell);
  return Number.isNaN(time) ? undefined : time;
}
