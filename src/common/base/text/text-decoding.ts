/*
 * The one place where the bytes of a user's file become text. A byte-order mark chooses the encoding, or else the user
 * does, or else it is UTF-8. Nothing is guessed, because any bytes are valid in Windows-1252 and similar encodings.
 */

/** Length of the longest byte-order mark. */
export const BOM_BYTES_MAX = 3;

/** 'replace' puts U+FFFD in their place. That is only for formats whose values are ASCII, and which ignore all other text. */
type InvalidBytes = 'refuse' | 'replace';

/** The message names the place, and never quotes the text, which may be a secret. The caller adds file name and remedy. */
export class InvalidText extends Error {
  /** Where the invalid bytes were noticed in the chunk; undefined = the fault is a NUL character. */
  readonly offset: number | undefined;

  constructor(message: string, offset?: number) {
    super(message);
    this.offset = offset;
  }
}

/** Returns the text of a file for which no option names an encoding. Throws an Error with the place and the remedy. */
export function decodeText(bytes: Uint8Array, invalid: InvalidBytes = 'refuse'): string {
  try {
    return new ChunkDecoder(bytes, undefined, invalid).decode(bytes, true);
  } catch (cause) {
    if (!(cause instanceof InvalidText)) throw cause;
    throw new Error(`${cause.message}; save the file as text in UTF-8`, { cause });
  }
}

/** Decodes a file that arrives in chunks. */
export class ChunkDecoder {
  readonly #decoder: InstanceType<typeof TextDecoder>;
  /** Stays one chunk behind, to find the place of a fault. A TextDecoder does not tell it, and cannot go back. */
  readonly #follower: InstanceType<typeof TextDecoder>;
  readonly #isNamed: boolean;
  /** The place of the next character, from 1. */
  #line = 1;
  #character = 1;

  /** `head` has at least the first BOM_BYTES_MAX bytes of the file, or all. `encoding` is the one that the user has named. */
  constructor(head: Uint8Array, encoding?: string, invalid: InvalidBytes = 'refuse') {
    const chosen = encodingFromBom(head) ?? encoding ?? 'utf-8';
    const options = { fatal: invalid === 'refuse' };
    this.#decoder = new TextDecoder(chosen, options);
    this.#follower = new TextDecoder(chosen, options);
    this.#isNamed = encoding !== undefined;
  }

  get encoding(): string {
    return this.#decoder.encoding;
  }

  /** Returns the characters that this chunk completes. Throws InvalidText. */
  decode(chunk: Uint8Array, isLast: boolean): string {
    let text: string;
    try {
      text = this.#decoder.decode(chunk, { stream: !isLast });
    } catch {
      throw this.#faultIn(chunk);
    }
    if (!isLast) this.#follower.decode(chunk, { stream: true });
    this.#advance(text);
    return text;
  }

  #faultIn(chunk: Uint8Array): InvalidText {
    let offset = 0;
    let valid = '';
    try {
      for (; offset < chunk.length; offset++)
        valid += this.#follower.decode(chunk.subarray(offset, offset + 1), { stream: true });
    } catch {
      // `offset` is at the fault. If nothing throws, the file ends within a character.
    }
    this.#advance(valid);
    const what = `is not valid ${this.encoding.toUpperCase()}`;
    return new InvalidText(`line ${this.#line} ${what} at character ${this.#character}`, offset);
  }

  #advance(text: string): void {
    const nul = this.#isNamed ? -1 : text.indexOf('\0');
    if (nul >= 0) {
      this.#count(text.slice(0, nul));
      this.#refuseEarlyNul();
    }
    this.#count(text.slice(Math.max(0, nul)));
  }

  /**
   * UTF-16 without a mark can be valid UTF-8, and would be read as garbage. It has a zero byte in its first line or right
   * behind it, since the line feed has one. A later NUL may be data.
   */
  #refuseEarlyNul(): void {
    if (this.#line > 2 || (this.#line === 2 && this.#character > 1)) return;
    throw new InvalidText('line 1 has a NUL character, as in UTF-16 without a byte-order mark');
  }

  #count(text: string): void {
    for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) this.#line++;
    const last = text.lastIndexOf('\n');
    this.#character = last < 0 ? this.#character + text.length : text.length - last;
  }
}

/** Returns the encoding that a byte-order mark names; undefined = there is none. */
function encodingFromBom([first, second, third]: Uint8Array): string | undefined {
  if (first === 0xef && second === 0xbb && third === 0xbf) return 'utf-8';
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : undefined;
}
