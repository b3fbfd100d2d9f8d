import { fileKind } from '../../backups/index.ts';
import {
  BOM_BYTES_MAX,
  ChunkDecoder,
  InvalidText,
  QuorateError,
  shellCommand,
} from '../../common/base/index.ts';
import { PG_DUMP_ADVICE } from '../../common/sql/index.ts';
import { UsageError } from '../../settings/index.ts';

const LINE_FEED = 0x0a;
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

/** Decodes a stream of bytes. Throws UndecodableFile. */
export async function* decodedText(
  chunks: AsyncIterable<Uint8Array>,
  { name, encoding }: TextOptions,
): AsyncGenerator<string, void, undefined> {
  let decoder: ChunkDecoder | undefined;
  const decode = (bytes: Uint8Array, isLast: boolean): string => {
    if (decoder === undefined) refuseOtherFiles(bytes, name);
    decoder ??= new ChunkDecoder(bytes, encoding);
    try {
      return decoder.decode(bytes, isLast);
    } catch (error) {
      if (!(error instanceof InvalidText)) throw error;
      const remedy = remedyFor(error, bytes, decoder.encoding);
      throw new UndecodableFile(`${name} ${error.message}. ${remedy}`);
    }
  };
  // Buffer the first chunks until there are enough bytes for a byte-order mark.
  const waiting: Uint8Array[] = [];
  for await (const chunk of chunks) {
    waiting.push(chunk);
    if (decoder === undefined && Buffer.concat(waiting).length <= BOM_BYTES_MAX) continue;
    yield decode(Buffer.concat(waiting.splice(0)), false);
  }
  yield decode(Buffer.concat(waiting), true);
}

function remedyFor({ offset }: InvalidText, chunk: Uint8Array, encoding: string): string {
  const pass = (name: string): string =>
    `pass --encoding ${name} (or type .encoding ${name} in the shell)`;
  const general = 'specify the correct encoding with --encoding, or save the file as UTF-8';
  if (offset === undefined)
    return `If that is its encoding, ${pass('utf-16le')} for a file from Windows, or utf-16be if its first byte is 0. Otherwise ${general}`;
  if (encoding !== 'utf-8') return `Check that the file is complete, and ${general}`;
  const shown = new TextDecoder('windows-1252').decode(lineAt(chunk, offset));
  return `Read as Windows-1252, the line is "${shown.trim().slice(0, SHOWN_LENGTH)}". If that looks right, ${pass('windows-1252')}. Otherwise ${general}`;
}

/** Returns the line in which a fault was noticed at `offset`. That may be the line feed behind an incomplete character. */
function lineAt(chunk: Uint8Array, offset: number): Uint8Array {
  const start = chunk.subarray(0, offset).lastIndexOf(LINE_FEED) + 1;
  const end = chunk.indexOf(LINE_FEED, offset);
  return chunk.subarray(start, end < 0 ? chunk.length : end);
}

function refuseOtherFiles(head: Uint8Array, name: string): void {
  const kind = fileKind(head);
  if (typeof kind === 'object') {
    const command = shellCommand`${kind.command.split(' ')} ${name} | quorate shell …`;
    const message = `${name} is compressed with ${kind.name}. To load it, run: ${command}`;
    throw new UndecodableFile(message);
  }
  if (kind === 'pg-archive')
    throw new UndecodableFile(`${name} is not a text file. ${PG_DUMP_ADVICE}`);
  if (kind === 'database') {
    throw new UndecodableFile(
      `${name} is a SQLite database, not a text file. Load it as a whole with quorate restore, or add its tables to this database with: sqlite3 FILE .dump | quorate shell …`,
    );
  }
}
