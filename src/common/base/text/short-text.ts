/** Up to this length, JavaScript decodes ASCII faster than a call of Node's decoders does. */
const SHORT_TEXT_BYTES = 48;
/** The same for a text with other characters. */
const BEYOND_ASCII_BYTES = 20;

/** A list of character codes for each length, which is used again and again. */
const CODES = Array.from({ length: SHORT_TEXT_BYTES + 1 }, (_, length) =>
  Array.from({ length }, () => 0),
);

/**
 * Decodes a short UTF-8 text, which most values are. Returns undefined if it is long, is invalid, or has a character of
 * four bytes. The string is made in one call: appending characters would leave a chain of pieces, and a substring would
 * keep its whole source in memory.
 */
export function shortText(bytes: Uint8Array, start: number, length: number): string | undefined {
  if (length > SHORT_TEXT_BYTES) return undefined;
  const codes = CODES[length];
  for (let i = 0; i < length; i++) {
    const code = bytes[start + i];
    if (code > 127) return beyondAscii(bytes, start, start + length);
    codes[i] = code;
  }
  return String.fromCharCode.apply(undefined, codes);
}

function beyondAscii(bytes: Uint8Array, start: number, end: number): string | undefined {
  if (end - start > BEYOND_ASCII_BYTES) return undefined;
  const decoded = CODES[BEYOND_ASCII_BYTES];
  let count = 0;
  for (let at = start; at < end;) {
    let code = bytes[at++];
    if (code > 127) {
      const hasTwoBytes = code < 0xe0;
      const next = at + (hasTwoBytes ? 1 : 2);
      if (code < 0xc2 || code > 0xef || next > end) return undefined;
      for (code &= 0x1f; at < next; at++) {
        if ((bytes[at] & 0xc0) !== 0x80) return undefined;
        code = (code << 6) | (bytes[at] & 0x3f);
      }
      const isOverlong = !hasTwoBytes && code < 0x800;
      const isSurrogate = code >= 0xd800 && code <= 0xdfff;
      if (isOverlong || isSurrogate) return undefined;
    }
    decoded[count++] = code;
  }
  const codes = CODES[count];
  for (let i = 0; i < count; i++) codes[i] = decoded[i];
  return String.fromCharCode.apply(undefined, codes);
}
