/** Up to this length, JavaScript decodes ASCII faster than a call of Node's decoders does. */
const SHORT_TEXT_BYTES = 48;

/** A list of character codes for each length, which is used again and again. */
const CODES = Array.from({ length: SHORT_TEXT_BYTES + 1 }, (_, length) =>
  Array.from({ length }, () => 0),
);

/**
 * Decodes a short ASCII text, which most values are. Returns undefined for any other text. The string is made in one
 * call: appending characters would leave a chain of pieces, and a substring would keep its whole source in memory.
 */
export function shortAscii(bytes: Uint8Array, start: number, length: number): string | undefined {
  if (length > SHORT_TEXT_BYTES) return undefined;
  const codes = CODES[length];
  for (let i = 0; i < length; i++) {
    const code = bytes[start + i];
    if (code > 127) return undefined;
    codes[i] = code;
  }
  return String.fromCharCode.apply(undefined, codes);
}
