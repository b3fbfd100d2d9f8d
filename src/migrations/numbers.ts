/** Matches a date at the start of a migration's name, such as `2026-01-31-093000`, but not the 2 of `…-31-2fa`. */
const DATE = /^(?:19|20)\d\d([-_.])\d\d\1\d\d(?!\d)(?:[-_.T]\d{1,20}(?![\p{L}\d]))*/u;

/** Returns the number at the beginning of a name, or the parts of a date; undefined if there is none. */
export function numberOf(name: string): bigint[] | undefined {
  const digits = DATE.exec(name)?.[0] ?? /^\d{1,20}(?!\d)/.exec(name)?.[0];
  return digits?.split(/\D/).map(BigInt);
}

/** Compares two multi-part version numbers. Missing parts count as 0, so versions 1 and 1.0 are equal. */
export function compareNumbers(a: readonly bigint[], b: readonly bigint[]): number {
  for (let at = 0; at < Math.max(a.length, b.length); at++) {
    const [left, right] = [a[at] ?? 0n, b[at] ?? 0n];
    if (left !== right) return left < right ? -1 : 1;
  }
  return 0;
}
