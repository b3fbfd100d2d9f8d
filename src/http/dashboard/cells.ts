import { beginningOf, type Value } from '../../common/base/index.ts';
import type { Cell } from '../../dashboard/public.ts';

/** Maximum length shown: UTF-16 units of a text, or bytes of a blob. */
const TEXT_SHOWN = 16 * 1024;
const BLOB_SHOWN = 64;

/** Converts a value to a table cell for the page. Long texts and blobs are truncated and carry their full length. */
export function cellOf(value: Value): Cell {
  if (typeof value === 'string') {
    if (value.length <= TEXT_SHOWN) return value;
    return { kind: 'text', text: beginningOf(value, TEXT_SHOWN), length: charactersIn(value) };
  }
  if (typeof value === 'bigint') {
    const number = Number(value);
    return Number.isSafeInteger(number) ? number : { kind: 'integer', text: String(value) };
  }
  if (typeof value === 'number') {
    // Whole and infinite floats are sent as text, because JSON turns 2.0 into 2 and has no infinity.
    if (Number.isFinite(value) && !Number.isInteger(value)) return value;
    return { kind: 'real', text: Number.isInteger(value) ? value.toFixed(1) : String(value) };
  }
  if (value === null) return null;
  const text = Buffer.from(value.subarray(0, BLOB_SHOWN)).toString('hex');
  return { kind: 'blob', text, length: value.length > BLOB_SHOWN ? value.length : undefined };
}

/** Counts code points, as SQLite's `length()` does, by leaving out the second half of each surrogate pair. */
function charactersIn(text: string): number {
  return text.replace(/[\udc00-\udfff]/g, '').length;
}

/** Estimates the length of a cell in JSON. */
export function sizeOf(cell: Cell): number {
  if (typeof cell === 'string') return cell.length + 3;
  return cell !== null && typeof cell === 'object' ? cell.text.length + 40 : 12;
}
