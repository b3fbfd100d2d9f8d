import { useState } from 'preact/hooks';
import { bytesText, numberText, textOf } from './format.ts';
import type { Cell, StatementReport } from './public.ts';
import { unkeyedList } from './unkeyed-list.ts';

export function ResultTable({
  statement: { columns, rows },
}: {
  readonly statement: StatementReport;
}) {
  const [opened, setOpened] = useState<Cell>();
  const alignments = columns.map((_, at) => alignmentOf(rows.map((row) => row[at] ?? null)));
  return (
    <>
      <div class="scrolls rows">
        <table>
          <thead>
            <tr>
              {unkeyedList([...columns.entries()], ([at, name]) => (
                <th class={alignments[at]}>{name}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {unkeyedList(rows, (row) => (
              <tr>
                {unkeyedList([...row.entries()], ([at, cell]) => (
                  <CellView cell={cell} alignment={alignments[at]} open={setOpened} />
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {opened !== undefined && (
        <div class="opened">
          <button type="button" onClick={() => setOpened(undefined)}>
            Close
          </button>
          <pre>{textOf(opened)}</pre>
          {noteOf(opened) !== '' && <p class="quiet">{noteOf(opened)}</p>}
        </div>
      )}
    </>
  );
}

/** Returns the class of a column's heading and cells. They align to the right if all values but NULL are numbers. */
function alignmentOf(cells: readonly Cell[]): string {
  const values = cells.filter((cell) => cell !== null);
  const areNumbers = values.every(
    (cell) => typeof cell === 'number' || (typeof cell === 'object' && cell.length === undefined),
  );
  return areNumbers && values.length > 0 ? 'number' : '';
}

interface CellProps {
  readonly cell: Cell;
  readonly alignment: string | undefined;
  readonly open: (cell: Cell) => void;
}

/** Texts with more characters than this are shortened in the table. A click shows them in full. */
const SHORT = 60;

function CellView({ cell, alignment, open }: CellProps) {
  if (cell === null) return <td class={`null ${alignment}`}>NULL</td>;
  const text = textOf(cell);
  const note = noteOf(cell);
  if (text.length <= SHORT && !text.includes('\n') && note === '')
    return <td class={alignment}>{text}</td>;
  return (
    <td>
      <button type="button" class="plain long" onClick={() => open(cell)} title="Expand this value">
        {text.slice(0, SHORT)}… {note !== '' && <small>{note}</small>}
      </button>
    </td>
  );
}

/** Returns a note with the full size of a blob or a truncated text; '' for other values. */
function noteOf(cell: Cell): string {
  if (cell === null || typeof cell !== 'object' || cell.length === undefined) return '';
  if (cell.kind === 'blob') return `blob of ${bytesText(cell.length)}`;
  return `truncated; the full value has ${numberText(cell.length)} characters`;
}
