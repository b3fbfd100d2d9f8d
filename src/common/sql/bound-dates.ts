const ISO_STRING = /^(?:[+-]\d\d)?\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}(?:Z|[+-]\d\d:\d\d)$/;
const DAY = /^\d{4}-\d\d-\d\d$/;

/**
 * Whether a value may be a `Date` in the default format. The protocol says only that a statement has one, so each of its
 * values that looks like one is taken for one. Subclasses of `Date` may write an offset in place of the Z.
 */
export function isBoundDate(value: unknown): value is string {
  return typeof value === 'string' && ISO_STRING.test(value);
}

/** Whether a value may be a `Temporal.PlainDate`, in the same sense. */
export function isBoundDay(value: unknown): value is string {
  return typeof value === 'string' && DAY.test(value);
}

/** Whether a bound date has a year outside of 0 to 9999, for which SQLite's date functions give NULL. */
export function hasExpandedYear(date: string): boolean {
  return date.startsWith('+') || date.startsWith('-');
}
