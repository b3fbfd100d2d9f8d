import { assert, ByteReader, ByteWriter, DecodeError, type Role } from '../../base/index.ts';
import {
  beginMessage,
  encodeMessageHeader,
  finishMessage,
  MESSAGE_HEADER_BYTES,
  ROWS_MESSAGE,
} from '../message.ts';
import {
  type Field,
  INTEGER,
  INTEGER_IF_ANY,
  listOf,
  MessageTable,
  REST,
  reserved,
  SIZED_BYTES,
  struct,
  TEXT,
  U32,
  U64,
} from '../message-table.ts';
import { CLIENT_ROLES, INDEXED_DUMP } from './request.ts';
import { RowSetReader } from './row-set.ts';

const WORD_BYTES = 8;
/** Rows responses of up to this size are written into the shared buffer pool (`ByteWriter.pooled`). */
const SHORT_ROWS_BYTES = 256;
const CODE_MAX = 0xffff_ffffn;

const I64: Field<bigint> = { write: U64.write, read: (reader) => reader.i64() };
/** A message text from the server. NUL is replaced with a space, because the protocol cannot carry it. */
const MESSAGE: Field<string> = {
  write: (writer, message) => writer.text(message.replaceAll('\0', ' ')),
  read: TEXT.read,
};
const ROLE: Field<Role | undefined> = {
  write: (writer, role) => {
    assert(role !== undefined, 'every server in a member list of format 1 must have a role');
    writer.safe(CLIENT_ROLES.indexOf(role));
  },
  read: (reader) => {
    const role = CLIENT_ROLES[Number(reader.u64())];
    if (role === undefined)
      throw new DecodeError('a server in the member list has an unknown role');
    return role;
  },
};

/** The responses (client-protocol.md §5). */
const RESPONSES = new MessageTable({
  failure: [0, { code: INTEGER, message: MESSAGE }],
  server: [1, { id: U64, address: TEXT }],
  welcome: [2, { heartbeatMs: INTEGER }],
  servers: [3, { servers: listOf(struct({ id: U64, address: TEXT, role: ROLE })) }],
  db: [4, { db: U32, reserved: reserved(4) }],
  /** `tail`: byte offset of the SQL after the prepared statement. Only sent in version 1 of this response. */
  stmt: [5, { db: U32, statement: U32, parameters: INTEGER, tail: INTEGER_IF_ANY }],
  result: [6, { lastInsertRowid: I64, rowsAffected: I64 }],
  /** One batch of a row set, to be read with `RowSetReader`. */
  rows: [ROWS_MESSAGE, { body: REST }],
  empty: [8, { reserved: reserved(8) }],
  files: [9, { files: listOf(struct({ name: TEXT, bytes: SIZED_BYTES })) }],
  metadata: [10, { failureDomain: U64, weight: U64 }],
});

export const RESPONSE = RESPONSES.codes;

/** The list of servers in the response to a Cluster request that asked for format 0, which omits their roles. */
const SERVERS_WITHOUT_ROLES = listOf(struct({ id: U64, address: TEXT }));

type Message = NonNullable<ReturnType<typeof RESPONSES.read>>;

export type ClientResponse =
  | Exclude<Message, { readonly type: 'server' | 'servers' }>
  /** `legacy`: the connection uses dqlite's legacy protocol, in which this response has an address but no node id. */
  | (Extract<Message, { readonly type: 'server' }> & { readonly legacy?: boolean | undefined })
  | (Extract<Message, { readonly type: 'servers' }> & { readonly format: 0 | 1 });

export type FailureResponse = Extract<Message, { readonly type: 'failure' }>;

/** Facts about the connection and the request that are needed to decode a response. */
export interface ResponseContext {
  /** True if the connection uses the legacy version of dqlite's protocol. */
  readonly legacy?: boolean | undefined;
  /** Format of the server list that the Cluster request asked for: 0 = without roles, 1 (default) = with roles. */
  readonly clusterFormat?: 0 | 1 | undefined;
  /** True if the request was a query. C dqlite may then send rows inside its Failure (client-protocol.md §7.1). */
  readonly afterQuery?: boolean | undefined;
}

/** Encodes a response, header included. */
export function encodeClientResponse(response: ClientResponse): Uint8Array<ArrayBuffer> {
  const isLong = response.type === 'rows' && response.body.length > SHORT_ROWS_BYTES;
  const writer = isLong ? new ByteWriter(response.body.length + 8) : ByteWriter.pooled();
  const hasTail = response.type === 'stmt' && response.tail !== undefined;
  beginMessage(writer, RESPONSE[response.type], hasTail ? 1 : 0);
  if (response.type === 'result') {
    // Every statement without rows gets this response, so it bypasses the several times slower table-driven encoder.
    writer.u64(response.lastInsertRowid).u64(response.rowsAffected);
  } else if (response.type === 'server' && response.legacy === true) writer.text(response.address);
  else if (response.type === 'servers' && response.format === 0) {
    SERVERS_WITHOUT_ROLES.write(writer, response.servers);
  } else RESPONSES.write(writer, response);
  return finishMessage(writer);
}

/**
 * Encodes the header (name and size) of each file in a database dump, so that the contents can be streamed in between.
 * The first part also has the message header. Needs at least one file, and sizes that are multiples of 8.
 */
export function encodeFilesParts(
  files: readonly { readonly name: string; readonly sizeBytes: number }[],
  logIndex?: number,
): Uint8Array<ArrayBuffer>[] {
  let bodyBytes = 0;
  const parts = files.map(({ name, sizeBytes }, index) => {
    assert(sizeBytes % 8 === 0, 'the size of a dumped file is not a multiple of 8 bytes');
    const part = new ByteWriter(64);
    if (index === 0) {
      part.zeros(MESSAGE_HEADER_BYTES);
      if (logIndex !== undefined) part.safe(logIndex);
      part.safe(files.length);
    }
    part.text(name).safe(sizeBytes);
    bodyBytes += part.length + sizeBytes;
    return part.finish();
  });
  assert(parts.length > 0, 'a Files response must have at least one file');
  const schema = logIndex === undefined ? 0 : INDEXED_DUMP;
  parts[0].set(encodeMessageHeader(RESPONSE.files, schema, bodyBytes - MESSAGE_HEADER_BYTES));
  return parts;
}

/** Decodes a response, which shares memory with `body`. Throws DecodeError if it is malformed or of unknown type. */
export function decodeClientResponse(
  code: number,
  body: Uint8Array,
  { legacy, clusterFormat = 1, afterQuery = false }: ResponseContext = {},
): ClientResponse {
  if (code === RESPONSE.failure) return decodeFailure(body, afterQuery);
  const reader = new ByteReader(body);
  if (code === RESPONSE.server && legacy === true) {
    return { type: 'server', id: 0n, address: reader.text(), legacy };
  }
  if (code === RESPONSE.servers && clusterFormat === 0) {
    return { type: 'servers', format: 0, servers: SERVERS_WITHOUT_ROLES.read(reader) };
  }
  const response = RESPONSES.read(code, reader);
  if (response === undefined) throw new DecodeError(`unknown response type ${code}`);
  return response.type === 'servers' ? { ...response, format: clusterFormat } : response;
}

/**
 * Decodes a Failure. If a query fails midway, C dqlite leaves the rows that it had encoded in front of the code and
 * message. Those rows are skipped until exactly one word and one text are left.
 */
export function decodeFailure(body: Uint8Array, afterQuery: boolean): FailureResponse {
  const reader = new ByteReader(body, afterQuery ? failureOffset(body) : 0);
  const code = reader.u64();
  // Error codes fit into 32 bits. A larger number means that the peer speaks another protocol.
  if (code > CODE_MAX)
    throw new DecodeError(`a Failure response has the invalid error code ${code}`);
  return { type: 'failure', code: Number(code), message: reader.text() };
}

/** Returns the offset of the error code in a Failure that C dqlite prefixed with rows; 0 if there are no such rows. */
function failureOffset(body: Uint8Array): number {
  if (!body.includes(0, body.length - WORD_BYTES)) return 0;
  // The error text lies after the last NUL before the final word. Find it once: a search per row would be quadratic.
  const lastNul = body.lastIndexOf(0, body.length - WORD_BYTES - 1);
  const isFailureAt = (at: number): boolean =>
    at + WORD_BYTES > lastNul && at + 2 * WORD_BYTES <= body.length;
  if (isFailureAt(0)) return 0;
  try {
    const rows = new RowSetReader(body);
    while (!isFailureAt(rows.offset)) if (rows.next() === undefined) return 0;
    return new ByteReader(body, rows.offset).u64() <= CODE_MAX ? rows.offset : 0;
  } catch (error) {
    if (error instanceof DecodeError) return 0;
    throw error;
  }
}
