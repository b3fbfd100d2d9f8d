/**
 * Returns the float that a write binds for a parameter. In JavaScript, `-amount` or `Math.round(-0.2)` gives -0 where a
 * program means 0. SQLite 3.55.0 does not convert -0.0 to an integer, so an INTEGER column would store it as a float,
 * and that of a STRICT table would refuse it.
 */
export function withoutNegativeZero(value: number): number {
  return value === 0 ? 0 : value;
}
