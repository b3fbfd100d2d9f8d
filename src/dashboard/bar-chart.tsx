import { numberOf, valueText } from './cell.ts';
import { COLORS } from './chart-options.ts';
import { abridged } from './format.ts';
import type { Cell, StatementReport } from './public.ts';
import { unkeyedList } from './unkeyed-list.ts';

const ROWS_MAX = 60;
/** Labels wrap. Only a value that is too long to be a name is shortened. */
const LABEL_MAX = 300;

interface BarChartProps {
  readonly statement: StatementReport;
  /** The indexes of the columns that get bars. The others are labels. */
  readonly measures: readonly number[];
}

/** Shows rows with a bar beside each number. Each column has its own scale, since their units may differ. */
export function BarChart({ statement, measures }: BarChartProps) {
  const rows = statement.rows.slice(0, ROWS_MAX);
  const scales = new Map(
    measures.map((at, index): [number, Scale] => {
      const sizes = rows.map((row) => Math.abs(numberOf(row[at]) ?? 0)).filter(Number.isFinite);
      const color = COLORS[index % COLORS.length] ?? 'accent';
      return [at, { most: Math.max(Number.MIN_VALUE, ...sizes), color }];
    }),
  );
  return (
    <div class="scrolls bars">
      <table>
        <thead>
          <tr>
            {unkeyedList(statement.columns, (name, at) => (
              <th colSpan={scales.has(at) ? 2 : 1}>{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {unkeyedList(rows, (row) => (
            <tr>
              {unkeyedList(row, (cell, at) => (
                <BarCell cell={cell} scale={scales.get(at)} />
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {statement.rows.length > ROWS_MAX && (
        <p class="quiet">Only the first {ROWS_MAX} rows are shown.</p>
      )}
    </div>
  );
}

interface Scale {
  /** The value of a bar that fills its cell. */
  readonly most: number;
  readonly color: (typeof COLORS)[number];
}

function BarCell({ cell, scale }: { readonly cell: Cell; readonly scale: Scale | undefined }) {
  const text = abridged(valueText(cell), LABEL_MAX);
  const kind = cell === null ? 'null' : '';
  if (scale === undefined) return <td class={`label ${kind}`}>{text}</td>;
  const value = numberOf(cell);
  return (
    <>
      <td class={`number ${kind}`}>{text}</td>
      <td class="bar">{value !== undefined && <Bar value={value} {...scale} />}</td>
    </>
  );
}

function Bar({ value, most, color }: Scale & { readonly value: number }) {
  const width = `${Math.min(1, Math.abs(value) / most) * 100}%`;
  return <b style={{ width, background: `var(--${value < 0 ? 'bad' : color})` }} />;
}
