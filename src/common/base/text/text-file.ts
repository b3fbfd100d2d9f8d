/** Share of zero bytes above which a file without a byte-order mark counts as UTF-16. ASCII in UTF-16 has 50%. */
const ZERO_SHARE = 0.35;
const SAMPLE_BYTES = 1024;
/** A comment begins with `#`, at the start of a line or after a space. */
const COMMENT = /(?:^|\s)#.*/s;

/** Returns the encoding that a byte-order mark names; undefined = there is none. */
export function encodingFromBom([first, second, third]: Uint8Array): string | undefined {
  if (first === 0xef && second === 0xbb && third === 0xbf) return 'utf-8';
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : undefined;
}

/** Guesses the encoding without a byte-order mark. In UTF-16, the first or second byte of ASCII letters is 0. */
export function guessEncoding(head: Uint8Array): string {
  const bytes = head.subarray(0, SAMPLE_BYTES);
  const zeros = [0, 0];
  for (const [i, byte] of bytes.entries()) if (byte === 0) zeros[i % 2]++;
  if (zeros[1] > bytes.length * ZERO_SHARE) return 'utf-16le';
  return zeros[0] > bytes.length * ZERO_SHARE ? 'utf-16be' : 'utf-8';
}

/**
 * Returns the text of a file with settings, such as keys or tokens, without a byte-order mark and with LF as line ends.
 * It may be in UTF-16, which PowerShell's `>` writes. Invalid bytes are tolerated, since they may be in a comment.
 */
export function settingsText(bytes: Uint8Array): string {
  const decoder = new TextDecoder(encodingFromBom(bytes) ?? guessEncoding(bytes));
  return decoder.decode(bytes).replace(/\r\n?/g, '\n');
}

/** A line of a file that has one value per line. */
export interface ValueLine {
  /** Number of the line, from 1. */
  readonly line: number;
  readonly value: string;
}

/** Returns the values of a text that has one per line, without comments, blank lines and surrounding spaces. */
export function valueLines(text: string): ValueLine[] {
  return text
    .split(/\r\n?|\n/)
    .map((content, at) => ({ line: at + 1, value: content.replace(COMMENT, '').trim() }))
    .filter(({ value }) => value !== '');
}
