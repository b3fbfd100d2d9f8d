/** Matches `2026-01-31-093000`, `2026.01.31T09.30.00`. Digits directly before a letter belong to the name. */
const DATE = /^(?:19|20)\d\d([-_.])\d\d\1\d\d(?!\d)(?:[-_.T]\d{1,20}(?![\p{L}\d]))*/u;

/** Returns the number at the beginning of a name, or the parts of a date; undefined if there is none. */
export function numberOf(name: string): bigint[] | undefined {
  const digits = DATE.exec(name)?.[0] ?? /^\d{1,20}(?!\d)/.exec(name)?.[0];
  return digits?.split(/\D/).map(BigInt);
}

/** Missing parts count as 0, so versions 1 and 1.0 are the same. */
export function compareNumbers(a: readonly bigint[], b: readonly bigint[]): number {
  for (let at = 0; at < Math.max(a.length, b.length); at++) {
    const [left, right] = [a[at] ?? 0n, b[at] ?? 0n];
    if (left !== right) return left < right ? -1 : 1;
  }
  return 0;
}
