/*
 * Temporal values as parameters. They are recognised by their tags, which are the same in every realm and in the
 * polyfills, so nothing here needs a global Temporal.
 */

/** A `Temporal.Instant`, also of a polyfill. This type does not need TypeScript's library for Temporal. */
export interface TemporalInstant {
  readonly [Symbol.toStringTag]: 'Temporal.Instant';
  readonly epochMilliseconds: number;
}

/** A `Temporal.PlainDate`, also of a polyfill. This type does not need TypeScript's library for Temporal. */
export interface TemporalPlainDate {
  readonly [Symbol.toStringTag]: 'Temporal.PlainDate';
  toString(options?: { readonly calendarName?: 'never' }): string;
}

const PREFIX = 'Temporal.';
/** SQLite knows only the years from 0 to 9999. Others begin with a sign, and so would sort before all of these. */
const FOUR_DIGIT_YEAR = /^\d{4}-/;

const IN_RANGE = 'one with a year from 0 to 9999';
/** What to pass in place of a value that is refused, by its tag. */
const REPLACEMENTS: Readonly<Record<string, string>> = {
  'Temporal.Instant': IN_RANGE,
  'Temporal.PlainDate': IN_RANGE,
  'Temporal.ZonedDateTime': 'value.toInstant()',
  'Temporal.PlainDateTime': 'value.toZonedDateTime(timeZone).toInstant()',
  'Temporal.PlainTime': "value.toString({ smallestUnit: 'millisecond' })",
  'Temporal.Duration': "value.total('seconds')",
};

function tagOf(value: unknown): unknown {
  return typeof value === 'object' && value !== null
    ? Reflect.get(value, Symbol.toStringTag)
    : undefined;
}

/** Whether a value has any of Temporal's types. */
export function isTemporal(value: unknown): boolean {
  const tag = tagOf(value);
  return typeof tag === 'string' && tag.startsWith(PREFIX);
}

function isInstant(value: unknown): value is TemporalInstant {
  return tagOf(value) === 'Temporal.Instant';
}

function isPlainDate(value: unknown): value is TemporalPlainDate {
  return tagOf(value) === 'Temporal.PlainDate';
}

/**
 * Returns an Instant as a `Date`, rounded down to the millisecond, and a PlainDate as `2027-03-01`, in the ISO calendar.
 * Any other value stays as it is, as does one with a year outside of 0 to 9999.
 */
export function fromTemporal<T>(value: T): T | Date | string {
  if (isInstant(value)) {
    const date = new Date(value.epochMilliseconds);
    const year = date.getUTCFullYear();
    return year >= 0 && year <= 9999 ? date : value;
  }
  if (!isPlainDate(value)) return value;
  const day = value.toString({ calendarName: 'never' });
  return FOUR_DIGIT_YEAR.test(day) ? day : value;
}

/** Says why a Temporal value that `fromTemporal` has left is refused. The text follows the name of a parameter. */
export function temporalRefusal(value: unknown): string {
  const tag = String(tagOf(value));
  return `is a ${tag} that SQLite cannot store; pass ${REPLACEMENTS[tag] ?? 'value.toString()'}`;
}
