import { decodeText } from './text-decoding.ts';

/** A comment begins with `#`, at the start of a line or after a space. */
const COMMENT = /(?:^|\s)#.*/s;

/**
 * Returns the text of a file with keys, tokens or certificates, with LF as line ends. These are ASCII, but a comment may
 * have any bytes: `openssl pkcs12` writes names in Latin-1. Throws like `decodeText`.
 */
export function settingsText(bytes: Uint8Array): string {
  return decodeText(bytes, 'replace').replace(/\r\n?/g, '\n');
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
