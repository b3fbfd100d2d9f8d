import type { Value } from '../../../common/base/index.ts';
import { looksLikeNumber } from './numbers.ts';
import { type Converter, refuse, unchanged } from './types.ts';

export type Affinity = 'integer' | 'text' | 'blob' | 'real' | 'numeric';

/**
 * https://www.sqlite.org/datatype3.html#determination_of_column_affinity
 * ANY is taken for the type of a STRICT table, which converts nothing.
 */
export function affinityOf(declaredType: string): Affinity {
  if (/int/i.test(declaredType)) return 'integer';
  if (/char|clob|text/i.test(declaredType)) return 'text';
  if (/blob|^$|^any$/i.test(declaredType)) return 'blob';
  return /real|floa|doub/i.test(declaredType) ? 'real' : 'numeric';
}

/** Whether a column of this affinity turns a string that looks like a number into one. */
export function makesNumbers(affinity: Affinity): boolean {
  return affinity !== 'text' && affinity !== 'blob';
}

/** Whether the number that SQLite makes of a string prints as that string: true of 7, but not of 007. */
function printsTheSame(text: string, affinity: Affinity): boolean {
  if (affinity === 'real' || !/^-?[1-9]\d*$/.test(text)) return String(Number(text)) === text;
  return BigInt.asIntN(64, BigInt(text)).toString() === text;
}

/** Returns the converter for strings, which refuses those that the column's affinity would change. */
export function stringConverter(declaredType: string): Converter {
  const affinity = affinityOf(declaredType);
  if (!makesNumbers(affinity)) return unchanged;
  return (text) => {
    if (!looksLikeNumber(text) || printsTheSame(text, affinity)) return text;
    return refuse(
      `would become the number ${Number(text)}, because SQLite gives the type ${declaredType} ${affinity} affinity. Use a TEXT column instead`,
    );
  };
}

/** Whether `stored`, which was read back from SQLite, is the value that was `sent`. */
export function isKept(sent: Value, stored: Value): boolean {
  if (sent === stored) return true;
  if (sent === null || stored === null) return false;
  if (typeof sent === 'object' || typeof stored === 'object') {
    return (
      typeof sent === 'object' && typeof stored === 'object' && Buffer.compare(sent, stored) === 0
    );
  }
  if (typeof sent === 'string') return String(stored) === sent;
  // Unlike ===, these operators compare a bigint with a number, and do so exactly.
  return typeof stored !== 'string' && sent <= stored && sent >= stored;
}
