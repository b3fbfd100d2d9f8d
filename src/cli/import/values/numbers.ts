import { refuse } from './types.ts';

/** A number as SQLite reads it, which allows spaces around it. */
const NUMBER = /^[\t-\r ]*([-+]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([-+]?\d+))?[\t-\r ]*$/i;
const INFINITY = /^([-+]?)inf(?:inity)?$/i;
/** A double holds every decimal number of so many digits. */
const EXACT_DIGITS = 15;
const INT64_DIGITS = 19;
const [MINUS, POINT, ZERO, NINE] = [45, 46, 48, 57];

/** The number `digits` × 10 ^ `power`. Without zeros at either end of `digits`, equal numbers have equal parts. */
interface Decimal {
  readonly sign: string;
  readonly digits: string;
  readonly power: number;
}

export function looksLikeNumber(text: string): boolean {
  return NUMBER.test(text);
}

function parseDecimal(text: string): Decimal {
  const [, sign, whole = '', fraction = '', exponent = '0'] =
    NUMBER.exec(text) ?? refuse('is not a number');
  const all = (whole + fraction).replace(/^0+/, '');
  let end = all.length;
  while (all[end - 1] === '0') end--;
  if (end === 0) return { sign: '', digits: '0', power: 0 };
  const power = Number(exponent) - fraction.length + all.length - end;
  return { sign: sign === '-' ? sign : '', digits: all.slice(0, end), power };
}

export function hasFraction(text: string): boolean {
  return placesIfShort(text) !== 0 && parseDecimal(text).power < 0;
}

/** Returns the decimal places of a short, plain number such as -19.90, and -1 for every other string. */
function placesIfShort(text: string): number {
  const { length } = text;
  const start = text.charCodeAt(0) === MINUS ? 1 : 0;
  if (length === start || length > EXACT_DIGITS) return -1;
  let places = 0;
  for (let i = start; i < length; i++) {
    const code = text.charCodeAt(i);
    if (code >= ZERO && code <= NINE) continue;
    if (code !== POINT || places > 0 || i === length - 1) return -1;
    places = length - 1 - i;
  }
  return places;
}

/** Whether a number is short and plain, apart from zeros after its last decimal. Prisma's decimals have 30 places. */
function hasFewDigits(text: string): boolean {
  if (text.length <= EXACT_DIGITS || !text.includes('.')) return placesIfShort(text) >= 0;
  let end = text.length;
  while (text.charCodeAt(end - 1) === ZERO && text.charCodeAt(end - 2) !== POINT) end--;
  return placesIfShort(text.slice(0, end)) >= 0;
}

function asInt64({ sign, digits, power }: Decimal): number | bigint | undefined {
  if (power < 0 || digits.length + power > INT64_DIGITS) return undefined;
  const value = BigInt(sign + digits + '0'.repeat(power));
  if (Number.isSafeInteger(Number(value))) return Number(value);
  return BigInt.asIntN(64, value) === value ? value : undefined;
}

/** Returns the number × 10 ^ `places` as an integer. */
export function scaledInteger(text: string, places: number): number | bigint {
  const given = placesIfShort(text);
  if (given === places) {
    // Adding 0 turns -0 into 0.
    return Number(places === 0 ? text : text.replace('.', '')) + 0;
  }
  const decimal = parseDecimal(text);
  const power = decimal.power + places;
  if (power < 0) {
    refuse(
      `has more decimal places than the column stores. To store it as an integer, use --store COLUMN=x1${'0'.repeat(Math.min(-decimal.power, INT64_DIGITS - 1))}`,
    );
  }
  return asInt64({ ...decimal, power }) ?? refuse('does not fit into 64 bits. Use a TEXT column');
}

/** Returns the double that prints as the same number. */
export function exactReal(text: string): number {
  const value = Number(text);
  if (hasFewDigits(text)) return value;
  const { digits, power } = parseDecimal(text);
  const printed = Number.isFinite(value) ? parseDecimal(String(value)) : undefined;
  if (printed?.digits === digits && printed.power === power) return value;
  return refuse(
    'has more digits than a double holds. Use a TEXT column, or accept the loss with --store COLUMN=rounded',
  );
}

/** Returns an integer if 64 bits hold the number, and otherwise the double that prints as it. */
export function exactNumber(text: string): number | bigint {
  if (hasFewDigits(text)) return Number(text) + 0;
  return asInt64(parseDecimal(text)) ?? exactReal(text);
}

export function nearestReal(text: string): number {
  if (placesIfShort(text) >= 0 || looksLikeNumber(text)) return Number(text);
  const [, sign] = INFINITY.exec(text) ?? refuse('is not a number');
  return sign === '-' ? -Infinity : Infinity;
}
