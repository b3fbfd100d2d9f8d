import { useEffect, useRef, useState } from 'preact/hooks';
import { isBlob, isTruncated, lengthText, numericColumns, valueText } from './cell.ts';
import { abridged } from './format.ts';
import type { Cell, StatementReport } from './public.ts';
import { unkeyedList } from './unkeyed-list.ts';

export function ResultTable({ statement }: { readonly statement: StatementReport }) {
  const [expanded, setExpanded] = useState<Cell>();
  const numeric = new Set(numericColumns(statement));
  const alignment = (at: number): string => (numeric.has(at) ? 'number' : '');
  return (
    <>
      <div class="scrolls rows">
        <table>
          <thead>
            <tr>
              {unkeyedList(statement.columns, (name, at) => (
                <th class={alignment(at)}>{name}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {unkeyedList(statement.rows, (row) => (
              <tr>
                {unkeyedList(row, (cell, at) => (
                  <CellView cell={cell} alignment={alignment(at)} expand={setExpanded} />
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {expanded !== undefined && (
        <ExpandedValue cell={expanded} onClose={() => setExpanded(undefined)} />
      )}
    </>
  );
}

interface CellProps {
  readonly cell: Cell;
  readonly alignment: string;
  readonly expand: (cell: Cell) => void;
}

/** Longer values are shortened in the table. A click expands them. */
const TEXT_SHOWN = 60;
/** Enough for the literal of a UUID. */
const BLOB_SHOWN = 36;

function CellView({ cell, alignment, expand }: CellProps) {
  if (cell === null) return <td class={`null ${alignment}`}>NULL</td>;
  const text = valueText(cell);
  const line = abridged(text, isBlob(cell) ? BLOB_SHOWN : TEXT_SHOWN)
    .replace(/\r\n?|\n/g, '↵')
    .replaceAll('\t', '⇥');
  if (line === text) return <td class={alignment}>{text}</td>;
  return (
    <td>
      <button
        type="button"
        class="plain long"
        onClick={() => expand(cell)}
        title="Expand this value"
      >
        {line}
        {(isBlob(cell) || isTruncated(cell)) && <small> {lengthText(cell)}</small>}
      </button>
    </td>
  );
}

function ExpandedValue({ cell, onClose }: { readonly cell: Cell; readonly onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} class="panel expanded" aria-label="Value" onClose={onClose}>
      <header>
        <span class="quiet">
          {isTruncated(cell) && 'Truncated: the whole value has '}
          {lengthText(cell)}
        </span>
        <button type="button" class="end" onClick={() => dialog.current?.close()}>
          Close
        </button>
      </header>
      <pre>{valueText(cell)}</pre>
    </dialog>
  );
}
