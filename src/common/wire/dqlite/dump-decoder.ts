import { ByteReader, DecodeError, pad8 } from '../../base/index.ts';
import { imageSizes, readMainImage, readWal } from '../disk/snapshot-content.ts';
import { type FieldParser, ParsedStream } from '../field-stream.ts';
import { MESSAGE_HEADER_BYTES } from '../message.ts';
import { INDEXED_DUMP } from './request.ts';
import { decodeFailure, type FailureResponse, RESPONSE } from './response.ts';

const WORD_BYTES = 8;
/** Largest Failure response that is accepted. It holds only a code and a text. */
const FAILURE_BYTES_MAX = 64 * 1024;
/** Maximum length of a file name in a dump. Far above the longest valid database name. */
const NAME_BYTES_MAX = 4096;

export interface DumpDecoderEvents {
  /** The node refuses the dump, and nothing follows. */
  refused(response: FailureResponse): void;
  /** The database does not exist, which dqlite before 1.17 reports with two empty files. Nothing follows. */
  absent(): void;
  /** Only if the request has asked for it: the dump is the database as it was after this log entry. */
  index?(index: number): void;
  /** Called before the first page, with the number of pages in the main database file (without its WAL). */
  begin(pages: number): void;
  /** A page image. Old C nodes send the WAL separately, and its pages replace those of the main file. */
  page(pageNumber: number, image: Uint8Array): void;
  /** The dump is complete: the database consists of pages 1 to `pages`. */
  end(pages: number): void;
}

/**
 * Streaming decoder for the response to a Dump request (client-protocol.md §8.12), which holds a database file and its
 * WAL. Neither is ever in memory as a whole. Throws DecodeError on anything malformed.
 */
export class DumpDecoder extends ParsedStream {
  constructor(events: DumpDecoderEvents) {
    super('dump', readAnswer(events));
  }
}

function* readAnswer(events: DumpDecoderEvents): FieldParser {
  const header = new ByteReader(yield MESSAGE_HEADER_BYTES);
  const bodyBytes = header.u32() * WORD_BYTES;
  const type = header.u8();
  if (bodyBytes === 0) throw new DecodeError('the message has no body');
  if (type === RESPONSE.files && header.u8() === INDEXED_DUMP) {
    const index = yield* integer();
    events.index?.(index);
    yield* readFiles(bodyBytes - WORD_BYTES, events);
  } else if (type === RESPONSE.files) yield* readFiles(bodyBytes, events);
  else if (type === RESPONSE.failure && bodyBytes <= FAILURE_BYTES_MAX) {
    events.refused(decodeFailure(yield bodyBytes, false));
  } else throw new DecodeError(`unexpected response type ${type} to a Dump request`);
}

function* readFiles(bodyBytes: number, events: DumpDecoderEvents): FieldParser {
  if ((yield* integer()) !== 2)
    throw new DecodeError('the dump does not consist of exactly two files');
  const nameBytes = yield* skipName();
  const namesBytes = pad8(nameBytes + 1) + pad8(nameBytes + '-wal'.length + 1);
  const filesBytes = bodyBytes - 3 * WORD_BYTES - namesBytes;
  const mainBytes = filesBytes < 0 ? 0 : yield* integer();
  // The WAL's size is needed now but is sent only after the database file, so derive it from the message's length.
  const walBytes = filesBytes - mainBytes;
  if (walBytes < 0) throw new DecodeError('the dump is longer than the message that contains it');
  const isAbsent = mainBytes === 0 && walBytes === 0;
  const { pages, frames } = isAbsent ? { pages: 0, frames: 0 } : imageSizes(mainBytes, walBytes);
  if (isAbsent) events.absent();
  else events.begin(pages);
  yield* readMainImage(pages, events);
  yield* skipName();
  if ((yield* integer()) !== walBytes)
    throw new DecodeError(
      'the size of the WAL in the dump does not match the length of the message',
    );
  if (!isAbsent) events.end(yield* readWal(pages, frames, events));
}

function* integer(): FieldParser<number> {
  return new ByteReader(yield WORD_BYTES).safe();
}

/** Skips a file name and returns its length in bytes. */
function* skipName(): FieldParser<number> {
  for (let bytes = 0; bytes <= NAME_BYTES_MAX; bytes += WORD_BYTES) {
    const end = (yield WORD_BYTES).indexOf(0);
    if (end >= 0) return bytes + end;
  }
  throw new DecodeError('a file name in the dump is too long');
}
