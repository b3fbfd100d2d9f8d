import { isUtf8 } from 'node:buffer';
import { TextDecoder } from 'node:util';
import { fileKind } from '../../../backups/index.ts';
import {
  encodingFromBom,
  guessEncoding,
  QuorateError,
  shellCommand,
} from '../../../common/base/index.ts';
import { UsageError } from '../../../settings/index.ts';

/** Length of the longest byte-order mark. */
const BOM_BYTES_MAX = 3;
const SHOWN_LENGTH = 60;

/** Name of a file in messages, and its encoding if the user has named it. */
export interface TextOptions {
  readonly name: string;
  readonly encoding: string | undefined;
}

/** An error whose message begins with the file's name. */
export class UndecodableFile extends QuorateError {
  constructor(message: string) {
    super('TEXT_UNREADABLE', message);
  }
}

/** Returns the canonical name of an encoding. Throws UsageError. */
export function encodingOf(name: string): string {
  try {
    return new TextDecoder(name).encoding;
  } catch {
    throw new UsageError(
      `unknown encoding "${name}"; valid encodings include utf-8, utf-16le, windows-1252, macintosh and shift_jis`,
    );
  }
}

/**
 * Decodes a stream of bytes. The encoding comes from the byte-order mark, else from the user, else it is UTF-16 if
 * there are many zero bytes, else UTF-8. Invalid UTF-8 is refused rather than guessed at, because any bytes are valid
 * in Windows-1252 and similar encodings.
 */
export async function* decodedText(
  chunks: AsyncIterable<Uint8Array>,
  { name, encoding }: TextOptions,
): AsyncGenerator<string, void, undefined> {
  let decoder: TextDecoder | undefined;
  let line = 1;
  /** Number of characters of the current line that are decoded. */
  let column = 0;
  const decode = (bytes: Uint8Array, stream: boolean): string => {
    if (decoder === undefined) refuseOtherFiles(bytes, name);
    decoder ??= new TextDecoder(encodingFromBom(bytes) ?? encoding ?? guessEncoding(bytes), {
      fatal: true,
    });
    try {
      const text = decoder.decode(bytes, { stream });
      const lines = text.split('\n');
      line += lines.length - 1;
      column = (lines.length === 1 ? column : 0) + (lines.at(-1)?.length ?? 0);
      return text;
    } catch {
      if (decoder.encoding === 'utf-8') throw notUtf8(bytes, name, line, column);
      throw new UndecodableFile(`${name} line ${line} is not valid ${decoder.encoding}`);
    }
  };
  // Buffer the first chunks until there are enough bytes to detect the encoding.
  const waiting: Uint8Array[] = [];
  for await (const chunk of chunks) {
    waiting.push(chunk);
    if (decoder === undefined && Buffer.concat(waiting).length <= BOM_BYTES_MAX) continue;
    yield decode(Buffer.concat(waiting.splice(0)), true);
  }
  yield decode(Buffer.concat(waiting), false);
}

/** Builds the error that names the first invalid UTF-8 in `bytes`, which follow `column` characters of line `first`. */
function notUtf8(bytes: Uint8Array, name: string, first: number, column: number): QuorateError {
  const text = Buffer.from(bytes).toString('latin1');
  // The chunk may begin with the rest of a character, which is no fault.
  const lines = (first > 1 || column > 0 ? text.replace(/^[\x80-\xbf]{1,3}/, '') : text).split(
    '\n',
  );
  const at = Math.max(
    0,
    lines.findIndex((line) => !isUtf8(Buffer.from(line, 'latin1'))),
  );
  const bad = Buffer.from(lines[at], 'latin1');
  const character = (at === 0 ? column : 0) + Math.max(0, bad.toString().indexOf('\ufffd')) + 1;
  const shown = new TextDecoder('windows-1252').decode(bad).trim().slice(0, SHOWN_LENGTH);
  return new UndecodableFile(
    `${name} line ${first + at} is not valid UTF-8 at character ${character}. Read as Windows-1252, the line is "${shown}". If that looks right, pass --encoding windows-1252 (or type .encoding windows-1252 in the shell). Otherwise specify the correct encoding, or save the file as UTF-8`,
  );
}

function refuseOtherFiles(head: Uint8Array, name: string): void {
  const kind = fileKind(head);
  if (typeof kind === 'object') {
    const command = shellCommand`${kind.command.split(' ')} ${name} | quorate shell …`;
    const message = `${name} is compressed with ${kind.name}. To load it, run: ${command}`;
    throw new UndecodableFile(message);
  }
  if (kind === 'database') {
    throw new UndecodableFile(
      `${name} is a SQLite database, not a text file. Load it as a whole with quorate restore, or add its tables to this database with: sqlite3 FILE .dump | quorate shell …`,
    );
  }
}
