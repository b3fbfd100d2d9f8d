import { assert, ByteReader, ByteWriter, DecodeError, LIMITS } from '../base/index.ts';
import { FieldStream } from './field-stream.ts';

/** Size of a message header: body length in 8-byte words, type, format version and padding (client-protocol.md §3). */
export const MESSAGE_HEADER_BYTES = 8;
/** Type of the response that carries rows. */
export const ROWS_MESSAGE = 7;
/** Protocol version, sent as a connection's first 8 bytes. The legacy one differs only in the Leader response. */
export const PROTOCOL_VERSION = 1n;
export const PROTOCOL_VERSION_LEGACY = 0x86104dd760433fe5n;
/** The bytes that open a connection: version 1 of dqlite's protocol (client-protocol.md §1). */
export const HANDSHAKE = Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0);
const NO_BYTES: Uint8Array = new Uint8Array(0);

/** A complete message of the client protocol. */
export interface WireMessage {
  readonly type: number;
  readonly schema: number;
  /** The body, a multiple of 8 bytes. A view, valid only until the input buffer changes or the next message is read. */
  readonly body: Uint8Array;
}

/** Starts a message in an empty writer; the length is filled in by `finishMessage`. */
export function beginMessage(writer: ByteWriter, type: number, schema = 0): ByteWriter {
  assert(writer.length === 0, 'a message must begin in an empty writer');
  return writer.u32(0).u32(type | (schema << 8));
}

/** Completes the message and returns its bytes. The writer must not be used afterwards. */
export function finishMessage(writer: ByteWriter): Uint8Array<ArrayBuffer> {
  const bodyBytes = writer.length - MESSAGE_HEADER_BYTES;
  assert(
    bodyBytes > 0 && bodyBytes % 8 === 0,
    'the length of a message body is not a multiple of 8 bytes',
  );
  return writer.patchU32(0, bodyBytes / 8).finish();
}

/** Header of a message whose body is sent separately. `bodyBytes` is a multiple of 8 above 0. */
export function encodeMessageHeader(
  type: number,
  schema: number,
  bodyBytes: number,
): Uint8Array<ArrayBuffer> {
  assert(
    bodyBytes > 0 && bodyBytes % 8 === 0 && bodyBytes / 8 < 2 ** 32,
    'invalid length of a message body',
  );
  const writer = beginMessage(new ByteWriter(MESSAGE_HEADER_BYTES), type, schema);
  return writer.patchU32(0, bodyBytes / 8).finish();
}

/** Splits the bytes of a connection into messages. */
export class MessageReader {
  readonly #limitBytes: number;
  readonly #fields = new FieldStream(MESSAGE_HEADER_BYTES);
  /** Received bytes that have not been parsed yet. */
  #chunk = NO_BYTES;
  /** Header of the message whose body is arriving. */
  #header: Omit<WireMessage, 'body'> | undefined;
  #message: WireMessage | undefined;

  /** `limitBytes`: greatest length of a message, header included. */
  constructor(limitBytes: number = LIMITS.clientMessageBytes) {
    this.#limitBytes = limitBytes;
  }

  /** Number of received bytes that have not been returned as a message yet. */
  get bufferedBytes(): number {
    const headerBytes = this.#header === undefined ? 0 : MESSAGE_HEADER_BYTES;
    return headerBytes + this.#fields.partialBytes + this.#chunk.length;
  }

  /** Adds received bytes without copying. They must not change until `next` has returned all complete messages. */
  push(chunk: Uint8Array): void {
    const { length } = this.#chunk;
    this.#chunk = length === 0 ? chunk : new Uint8Array(Buffer.concat([this.#chunk, chunk]));
  }

  /** Reads 8 raw bytes, such as the protocol version that opens a connection; undefined until all have arrived. */
  word(): bigint | undefined {
    let word: bigint | undefined;
    this.#read((field) => {
      word = new ByteReader(field).u64();
      return 0;
    });
    return word;
  }

  /**
   * Takes the next message; undefined until it is complete. Throws DecodeError on an empty body, and on a message above
   * the limit as soon as its header is there. The connection must then be closed.
   */
  next(): WireMessage | undefined {
    this.#message = undefined;
    this.#read(this.#take);
    return this.#message;
  }

  /** Returns a copy of all unread bytes, for when a peer's Connect request switches the connection to Raft messages. */
  rest(): Uint8Array<ArrayBuffer> {
    const rest = new Uint8Array(this.#chunk);
    this.#chunk = NO_BYTES;
    return rest;
  }

  #read(take: (field: Uint8Array) => number): void {
    const chunk = this.#chunk;
    const taken = this.#fields.write(chunk, take);
    this.#chunk = taken === chunk.length ? NO_BYTES : chunk.subarray(taken);
  }

  /** Handles a header or a body. */
  readonly #take = (field: Uint8Array): number => {
    if (this.#header !== undefined) {
      // Copy the header's properties by name: an object spread would take ten times as long as all other parsing here.
      const { type, schema } = this.#header;
      this.#message = { type, schema, body: field };
      this.#header = undefined;
      return 0;
    }
    const reader = new ByteReader(field);
    const bodyBytes = reader.u32() * 8;
    const bytes = MESSAGE_HEADER_BYTES + bodyBytes;
    if (bodyBytes === 0) throw new DecodeError('the message has no body');
    if (bytes > this.#limitBytes) {
      throw new DecodeError(
        `a message of ${bytes} bytes exceeds the limit of ${this.#limitBytes} bytes`,
      );
    }
    this.#header = { type: reader.u8(), schema: reader.u8() };
    return bodyBytes;
  };
}
