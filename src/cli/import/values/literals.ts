import { foldCase } from '../../../common/sql/index.ts';
import { refuse } from './types.ts';

const BOOLEANS = new Map<string, number>([
  ...['t', 'true', '1'].map((word) => [word, 1] as const),
  ...['f', 'false', '0'].map((word) => [word, 0] as const),
]);
const [SPACE, QUOTE, BACKSLASH] = [32, 34, 92];

/** Returns 1 or 0, and undefined for a string that is not a boolean. */
export function parseBoolean(text: string): number | undefined {
  return BOOLEANS.get(text) ?? BOOLEANS.get(foldCase(text));
}

function parseHex(digits: string): Uint8Array | undefined {
  const bytes = Buffer.from(digits, 'hex');
  // Node stops at the first character that is not a digit, but looks only at the low byte of each.
  const isWhole = bytes.length * 2 === digits.length && Buffer.byteLength(digits) === digits.length;
  return isWhole ? bytes : undefined;
}

/** Parses SQLite's notation, `x'00ff'`. */
export function parseBlobLiteral(text: string): Uint8Array | undefined {
  const isLiteral = text[1] === "'" && /^x'.*'$/i.test(text);
  return isLiteral ? parseHex(text.slice(2, -1)) : undefined;
}

/** Parses PostgreSQL's notation, `\x00ff`, or SQLite's. */
export function parseBytes(text: string): Uint8Array {
  return (
    (text.startsWith('\\x') ? parseHex(text.slice(2)) : parseBlobLiteral(text)) ??
    refuse("is not a blob such as \\x00ff or x'00ff'. To store strings, use --store COLUMN=text")
  );
}

/** Removes the spaces that jsonb prints and that no ORM writes. Parsing the JSON would round large numbers. */
export function compactJson(json: string): string {
  let result = '';
  let copied = 0;
  let isInString = false;
  for (let i = 0; i < json.length; i++) {
    const code = json.charCodeAt(i);
    if (code === BACKSLASH) i++;
    else if (code === QUOTE) isInString = !isInString;
    else if (code <= SPACE && !isInString) {
      result += json.slice(copied, i);
      copied = i + 1;
    }
  }
  return result + json.slice(copied);
}

export function checkedJson(text: string): string {
  try {
    JSON.parse(text);
    return text;
  } catch {
    return refuse('is not JSON. To store it unchanged, use --store COLUMN=text');
  }
}
