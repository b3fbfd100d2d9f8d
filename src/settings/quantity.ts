import { durationMs, durationText, PAGE_SIZE_BYTES, SIZE_UNITS } from '../common/base/index.ts';

/** Declares an option whose value is a duration or a size. Its help text, parsing and errors all follow from this. */
export interface Quantity {
  readonly kind: keyof typeof KINDS;
  readonly help: string;
  /** The unit of a number that has none. If unset, a unit is required. Scripts rely on it, so it must never change. */
  readonly bareUnit?: keyof typeof BARE_UNITS | undefined;
  /** A word that the option takes as well. Its reader looks for that first. */
  readonly word?: string;
  /** Bounds, in milliseconds or bytes. */
  readonly min: number;
  readonly max?: number;
}

interface Kind {
  /** Stands for the value in the help. */
  readonly placeholder: string;
  readonly examples: string;
  /** Converts a number with a lower-case unit to milliseconds or bytes; undefined if it is invalid. */
  parse(text: string): number | undefined;
  /** The inverse of `parse`. Uses the largest unit that gives a whole number. */
  format(value: number): string;
}

export const KINDS: Readonly<Record<'duration' | 'size', Kind>> = {
  duration: {
    placeholder: 'DURATION',
    examples: '500ms, 30s, 5m, 1h or 7d',
    parse: durationMs,
    format: durationText,
  },
  size: {
    placeholder: 'SIZE',
    examples: '64KiB, 512MiB or 2GiB',
    parse: sizeBytes,
    format: exactSizeText,
  },
};

/** A bare number is read as if it had `unit`, and then multiplied by `factor`. */
const BARE_UNITS = {
  milliseconds: { name: 'milliseconds', factor: 1, unit: 'ms' },
  seconds: { name: 'seconds', factor: 1, unit: 's' },
  bytes: { name: 'bytes', factor: 1, unit: 'b' },
  pages: { name: 'pages of 4KiB', factor: PAGE_SIZE_BYTES, unit: 'b' },
} as const;

/** Parses a size such as `512mib`. All units are powers of 1024, whether they are written `m`, `mb` or `mib`. */
function sizeBytes(text: string): number | undefined {
  const [, count, prefix] = /^(\d+(?:\.\d+)?)(?:([kmgt])(?:i?b)?|b)$/.exec(text) ?? [];
  if (count === undefined) return undefined;
  const power = prefix === undefined ? 0 : 'kmgt'.indexOf(prefix) + 1;
  return Math.floor(Number(count) * 1024 ** power);
}

function exactSizeText(bytes: number): string {
  const power = SIZE_UNITS.findLastIndex((_, each) => bytes % 1024 ** each === 0);
  return `${bytes / 1024 ** power}${SIZE_UNITS[power]}`;
}

/** Converts an option's value to milliseconds or bytes; undefined if it is invalid or out of bounds. */
export function parseQuantity(quantity: Quantity, text: string): number | undefined {
  const bare = quantity.bareUnit && BARE_UNITS[quantity.bareUnit];
  const [, count, unit] = /^([\d.]+) ?([a-z]*)$/.exec(text.trim().toLowerCase()) ?? [];
  if (count === undefined) return undefined;
  const amount = KINDS[quantity.kind].parse(`${count}${unit || (bare?.unit ?? '')}`);
  if (amount === undefined) return undefined;
  const value = unit === '' ? amount * (bare?.factor ?? 1) : amount;
  const { min, max = Number.MAX_SAFE_INTEGER * (bare?.factor ?? 1) } = quantity;
  return value >= min && value <= max ? value : undefined;
}

/** Formats milliseconds or bytes in the largest unit that divides them, in a form that `parseQuantity` accepts. */
export function formatQuantity(kind: Quantity['kind'], value: number): string {
  return KINDS[kind].format(value);
}

/** Says what a number without a unit means. */
export function bareUnitNote({ bareUnit }: Quantity): string {
  if (bareUnit === undefined) return 'the unit is required';
  return `a number without a unit means ${BARE_UNITS[bareUnit].name}`;
}

/** Returns the error message for an invalid value of `option`. It shows the bounds and the valid forms. */
export function invalidQuantity(quantity: Quantity, option: string, text: string): string {
  const { kind, bareUnit, word, min, max } = quantity;
  const bare = bareUnit === undefined ? '' : `a whole number of ${BARE_UNITS[bareUnit].name} or `;
  const forms = `${bare}a ${kind} with a unit (such as ${KINDS[kind].examples})`;
  const lowest = formatQuantity(kind, min);
  const range =
    max === undefined ? `at least ${lowest}` : `between ${lowest} and ${formatQuantity(kind, max)}`;
  const other = word === undefined ? '' : `, or ${word}`;
  return `${option} must be ${forms}, and ${range}${other}, not "${text}"`;
}
