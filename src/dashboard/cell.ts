import { countText, textOf } from './format.ts';
import type { Cell, SpecialCell, StatementReport } from './public.ts';

function specialOf(cell: Cell): SpecialCell | undefined {
  return typeof cell === 'object' && cell !== null ? cell : undefined;
}

/** Returns the nearest JavaScript number, which is good for drawing but not for a label; undefined = not a number. */
export function numberOf(cell: Cell = null): number | undefined {
  if (typeof cell === 'number') return cell;
  const special = specialOf(cell);
  return special?.kind === 'integer' || special?.kind === 'real' ? Number(special.text) : undefined;
}

/** Returns the indexes of the columns whose non-NULL values are all numbers. */
export function numericColumns({ columns, rows }: StatementReport): readonly number[] {
  return columns.flatMap((_, at) => {
    const values = rows.map((row) => row[at] ?? null).filter((cell) => cell !== null);
    return values.length > 0 && values.every((cell) => numberOf(cell) !== undefined) ? [at] : [];
  });
}

export function isBlob(cell: Cell): boolean {
  return specialOf(cell)?.kind === 'blob';
}

/** Whether the node has sent only the beginning of the value. */
export function isTruncated(cell: Cell): boolean {
  return specialOf(cell)?.length !== undefined;
}

/** Returns all that the page knows of a value. A blob is written as its SQL literal; a truncated value ends in '…'. */
export function valueText(cell: Cell = null): string {
  const text = textOf(cell);
  if (isBlob(cell)) return `x'${text}${isTruncated(cell) ? '…' : "'"}`;
  return isTruncated(cell) ? `${text}…` : text;
}

/** Returns the length of a whole text or blob, such as '3,000 bytes'. */
export function lengthText(cell: Cell): string {
  const length = specialOf(cell)?.length;
  if (isBlob(cell)) return countText(length ?? textOf(cell).length / 2, 'byte');
  return countText(length ?? [...textOf(cell)].length, 'character');
}
