import { createReadStream, statSync } from 'node:fs';
import process from 'node:process';
import { pipeline, type Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { fileKind } from '../../../backups/index.ts';
import { isError, shellCommand } from '../../../common/base/index.ts';
import { decodedText, UndecodableFile } from '../../loading/encoding.ts';
import { type FileImport, nameOf, STANDARD_INPUT } from './options.ts';

type Chunks = AsyncGenerator<Uint8Array, void, undefined>;
type TextFile = Pick<FileImport, 'path' | 'encoding'>;

/** The text of a file, which may be compressed with gzip. Its beginning can be read twice, even from a pipe. */
export class FileText {
  readonly #file: TextFile;
  readonly #stream: Readable;
  readonly #pieces: AsyncIterator<string, void>;
  readonly #peeked: string[] = [];
  #copy: FileText | undefined;

  constructor(file: TextFile, stream?: Readable) {
    const name = nameOf(file);
    this.#file = file;
    this.#stream =
      stream ?? (file.path === STANDARD_INPUT ? process.stdin : createReadStream(file.path));
    this.#pieces = decodedText(unpacked(this.#stream, name), { name, encoding: file.encoding });
  }

  /** Yields the text from its beginning, and keeps it for `read`. */
  async *peek(): AsyncGenerator<string, void, undefined> {
    yield* this.#peeked;
    for await (const piece of this.#rest()) {
      this.#peeked.push(piece);
      yield piece;
    }
  }

  /** Returns at least `length` characters from the beginning, or the whole text. */
  async head(length: number): Promise<string> {
    let text = '';
    for await (const piece of this.peek()) {
      text += piece;
      if (text.length >= length) break;
    }
    return text;
  }

  async *read(): AsyncGenerator<string, void, undefined> {
    yield* this.#peeked.splice(0);
    yield* this.#rest();
  }

  /** False for a pipe. */
  get canReread(): boolean {
    const { path } = this.#file;
    return path !== STANDARD_INPUT && statSync(path).isFile();
  }

  /** Yields the whole text, and leaves `read` where it is. */
  async *reread(): AsyncGenerator<string, void, undefined> {
    // On macOS, all readers of /dev/stdin share one position. With `start`, a stream keeps its own.
    const copy = new FileText(this.#file, createReadStream(this.#file.path, { start: 0 }));
    this.#copy = copy;
    try {
      yield* copy.read();
    } finally {
      copy.close();
    }
  }

  /** A read that is waiting for a pipe then fails. */
  close(): void {
    this.#stream.destroy();
    this.#copy?.close();
  }

  async *#rest(): AsyncGenerator<string, void, undefined> {
    for (let next = await this.#pieces.next(); !next.done; next = await this.#pieces.next())
      yield next.value;
  }
}

async function* unpacked(stream: Readable, name: string): Chunks {
  const rest: AsyncIterableIterator<Uint8Array> = stream[Symbol.asyncIterator]();
  const first = await rest.next();
  if (first.done) return;
  async function* all(): Chunks {
    yield first.value;
    yield* rest;
  }
  const kind = fileKind(first.value);
  if (typeof kind !== 'object') return yield* all();
  if (kind.name === 'gzip') return yield* gunzipped(all(), name);
  const command = shellCommand`${kind.command.split(' ')} ${name}`;
  const workbook =
    kind.name === 'zip' ? '. If it is a workbook, save its sheet as CSV instead' : '';
  throw new UndecodableFile(
    `${name} is compressed with ${kind.name}. Unpack it (${command} > unpacked.txt), and import that file${workbook}`,
  );
}

async function* gunzipped(chunks: Chunks, name: string): Chunks {
  try {
    // The last stream reports the errors of both.
    yield* pipeline(chunks, createGunzip({ chunkSize: 64 * 1024 }), () => undefined);
  } catch (error) {
    if (!(isError(error) && 'code' in error && String(error.code).startsWith('Z_'))) throw error;
    throw new UndecodableFile(`${name} is a damaged or incomplete gzip file: ${error.message}`);
  }
}
