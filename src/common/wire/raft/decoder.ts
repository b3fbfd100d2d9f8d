import { ByteReader, DecodeError, LIMITS, logIndex } from '../../base/index.ts';
import type { AppendEntries, RaftMessage } from '../../cluster/index.ts';
import { type FieldParser, ParsedStream } from '../field-stream.ts';
import {
  decodeRaftHeader,
  type EntryHeader,
  entriesFromPayload,
  RAFT_PREAMBLE_BYTES,
} from './message.ts';

/** Events of a RaftDecoder, in the order of the stream. */
export interface RaftDecoderEvents {
  /** Called for each message. The snapshot content of an InstallSnapshot follows in calls of `payload`. */
  message(message: RaftMessage): void;
  /** Called with each piece of the snapshot that follows an InstallSnapshot. `bytes` is valid only during the call. */
  payload(bytes: Uint8Array, last: boolean): void;
}

/** An AppendEntries above this size is decoded in parts. Quorate sends such a message only for one huge entry. */
const PART_BYTES = 32 * 1024 * 1024;
/** Content of a snapshot is passed on in pieces of this length. */
const PIECE_BYTES = 64 * 1024;

/** Reads the raft stream of a peer, after its Connect message. The stream is unusable after a DecodeError. */
export class RaftDecoder {
  readonly #events: RaftDecoderEvents;
  readonly #partBytes: number;
  readonly #stream = new ParsedStream('raft', this.#messages());
  /** The header of the AppendEntries whose entries are still arriving; undefined if there is none. */
  arriving: AppendEntries | undefined;

  constructor(events: RaftDecoderEvents, partBytes = PART_BYTES) {
    this.#events = events;
    this.#partBytes = partBytes;
  }

  /** Takes bytes from the connection. Throws DecodeError on anything malformed or above the limits. */
  write(chunk: Uint8Array): void {
    this.#stream.write(chunk);
  }

  *#messages(): FieldParser {
    for (;;) {
      const preamble = new ByteReader(yield RAFT_PREAMBLE_BYTES);
      const type = preamble.u16();
      // The message type has an 8-byte field, but only 2 bytes count. C dqlite ignores the other 6 too.
      preamble.skip(6);
      const headerBytes = preamble.safe();
      if (headerBytes === 0 || headerBytes > LIMITS.raftHeaderBytes) {
        throw new DecodeError(
          `a Raft message header has the invalid length of ${headerBytes} bytes`,
        );
      }
      const { message, entries } = decodeRaftHeader(type, yield headerBytes);
      if (message.type === 'append-entries' && entries.length > 0) {
        yield* this.#entries(message, entries);
        continue;
      }
      this.#events.message(message);
      if (message.type === 'install-snapshot') yield* this.#snapshot(message.dataLength);
    }
  }

  /**
   * Delivers a long AppendEntries as several shorter ones while it arrives. A C dqlite leader sends all entries that a
   * follower lacks in one message, however long, and repeats that message until it gets the first answer.
   */
  *#entries(message: AppendEntries, headers: readonly EntryHeader[]): FieldParser {
    const tooLong = headers.find(({ dataBytes }) => dataBytes > LIMITS.raftPayloadBytes);
    if (tooLong !== undefined)
      throw new DecodeError(`a log entry of ${tooLong.dataBytes} bytes exceeds the size limit`);
    this.arriving = message;
    for (let end = 0; end < headers.length;) {
      const first = end;
      let bytes = 0;
      do bytes += headers[end++].dataBytes;
      while (end < headers.length && bytes + headers[end].dataBytes <= this.#partBytes);
      // The entries need a buffer of their own, because the log keeps their data.
      const payload = this.#stream.own(yield bytes);
      if (end === headers.length) this.arriving = undefined;
      this.#events.message({
        type: 'append-entries',
        term: message.term,
        previousIndex: logIndex(message.previousIndex + first),
        previousTerm: headers[first - 1]?.term ?? message.previousTerm,
        commit: message.commit,
        entries: entriesFromPayload(headers.slice(first, end), payload),
      });
    }
  }

  *#snapshot(dataLength: number): FieldParser {
    for (let left = dataLength; left > 0;) {
      const piece = yield Math.min(left, PIECE_BYTES);
      left -= piece.length;
      this.#events.payload(piece, left === 0);
    }
  }
}
