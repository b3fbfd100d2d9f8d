import {
  assert,
  ByteReader,
  ByteWriter,
  type Configuration,
  DecodeError,
  type Entry,
  type EntryType,
  LIMITS,
  type LogIndex,
  type NodeId,
  type Term,
} from '../../base/index.ts';
import {
  type AppendEntries,
  decodeConfiguration,
  encodeConfiguration,
  type RaftMessage,
} from '../../cluster/index.ts';
import { beginMessage, finishMessage, PROTOCOL_VERSION } from '../message.ts';
import {
  type Field,
  INDEX,
  INTEGER,
  MessageTable,
  SIZED_BYTES,
  TERM,
  U64,
} from '../message-table.ts';

/** Size of one entry header (raft-rpc.md §4.1), in messages and on disk. */
export const ENTRY_HEADER_BYTES = 16;
/** A batch on disk holds at most this many entries (disk-format.md §4.2). */
export const BATCH_ENTRIES_MAX = 262_144;

/** Types of entries by their codes. */
const TYPES: readonly (EntryType | undefined)[] = [
  undefined,
  'command',
  'barrier',
  'configuration',
];

/** Size of the prefix of every Raft message, which holds the message's type and the length of its header. */
export const RAFT_PREAMBLE_BYTES = 16;
const FLAG_DISRUPT = 1n;
const FLAG_PRE_VOTE = 2n;

/** Whether a vote was granted, encoded as 1 or 0. */
const GRANTED: Field<boolean> = {
  write: (writer, granted) => writer.safe(granted ? 1 : 0),
  read: (reader) => reader.u64() === 1n,
};
/** Whether a vote result answers a pre-vote. Old versions of dqlite do not send this word. */
const ANSWERS_PRE_VOTE: Field<boolean | undefined> = {
  write: (writer, preVote) => writer.safe(preVote === true ? 1 : 0),
  read: (reader) => (reader.remaining > 0 ? (reader.u64() & 1n) !== 0n : undefined),
};
const CONFIGURATION: Field<Configuration> = {
  write: (writer, configuration) => SIZED_BYTES.write(writer, encodeConfiguration(configuration)),
  read: (reader) => decodeConfiguration(SIZED_BYTES.read(reader)),
};
/** Eight unused bytes that C dqlite writes at the end of some message headers. They are optional when reading. */
const LAST_WORD: Field<undefined> = {
  write: (writer) => writer.zeros(8),
  read: (reader) => void (reader.remaining > 0 && reader.skip(8)),
};

const APPEND_ENTRIES = 1;
/** Layout of all Raft messages except AppendEntries (raft-rpc.md §2). RequestVote's flags are handled separately. */
const MESSAGES = new MessageTable({
  'append-entries-result': [
    2,
    { term: TERM, rejected: INDEX, lastIndex: INDEX, lastWord: LAST_WORD },
  ],
  'request-vote': [3, { term: TERM, candidate: U64, lastIndex: INDEX, lastTerm: TERM }],
  'request-vote-result': [4, { term: TERM, granted: GRANTED, preVote: ANSWERS_PRE_VOTE }],
  'install-snapshot': [
    5,
    {
      term: TERM,
      lastIndex: INDEX,
      lastTerm: TERM,
      configurationIndex: INDEX,
      configuration: CONFIGURATION,
      dataLength: INTEGER,
      lastWord: LAST_WORD,
    },
  ],
  'timeout-now': [6, { term: TERM, lastIndex: INDEX, lastTerm: TERM }],
});

const CONNECT_TYPE = 11;

/** The first bytes on a connection to a peer: protocol version and Connect request (raft-rpc.md §1). */
export function encodeRaftConnect(id: NodeId, address: string): Uint8Array<ArrayBuffer> {
  const connect = beginMessage(new ByteWriter(), CONNECT_TYPE).u64(id).text(address);
  return new ByteWriter().u64(PROTOCOL_VERSION).raw(finishMessage(connect)).copy();
}

/**
 * Encodes a message in the form that all dqlite versions read (raft-rpc.md §3). Returns the header, then each entry's
 * data, not copied. After an InstallSnapshot, the caller must send the snapshot's bytes itself (W1, W5).
 */
export function encodeRaftMessage(message: RaftMessage): Uint8Array[] {
  if (message.type === 'append-entries') return encodeAppendEntries(message);
  const writer = MESSAGES.write(begin(MESSAGES.codes[message.type]), message);
  if (message.type === 'request-vote') {
    writer.u64((message.disrupt ? FLAG_DISRUPT : 0n) | (message.preVote ? FLAG_PRE_VOTE : 0n));
  }
  return [finish(writer)];
}

function begin(code: number): ByteWriter {
  return ByteWriter.pooled().safe(code).safe(0);
}

/** Fills in the length of the header. */
function finish(writer: ByteWriter): Uint8Array {
  return writer.patchU32(8, writer.length - RAFT_PREAMBLE_BYTES).finish();
}

function encodeAppendEntries(message: AppendEntries): Uint8Array[] {
  const { entries } = message;
  const writer = begin(APPEND_ENTRIES)
    .safe(message.term)
    .safe(message.previousIndex)
    .safe(message.previousTerm)
    .safe(message.commit);
  writeBatchHeader(writer, entries);
  const header = finish(writer.safe(0));
  assert(header.length <= LIMITS.raftHeaderBytes, 'too many entries for one message');
  return [header, ...entries.map(({ data }) => data)];
}

/** A message without its payload, which follows: the data of entries, or the content of a snapshot. */
export interface RaftHeader {
  readonly message: RaftMessage;
  /** Headers of the entries of an AppendEntries. `message.entries` is empty until their data has arrived. */
  readonly entries: readonly EntryHeader[];
}

/** Decodes the header of a message. Throws DecodeError, also for a length that no version sends. */
export function decodeRaftHeader(code: number, header: Uint8Array): RaftHeader {
  const reader = new ByteReader(header);
  const decoded =
    code === APPEND_ENTRIES
      ? decodeAppendEntries(reader)
      : { message: decodeMessage(code, reader), entries: [] };
  if (reader.remaining === 0) return decoded;
  throw new DecodeError(
    `a Raft message header of ${header.length} bytes is too long for its message type`,
  );
}

function decodeMessage(code: number, reader: ByteReader): RaftMessage {
  const message = MESSAGES.read(code, reader);
  if (message === undefined) throw new DecodeError(`unknown Raft message type ${code}`);
  if (message.type !== 'request-vote') return message;
  // Old versions of dqlite do not send the flags word.
  const flags = reader.remaining > 0 ? reader.u64() : 0n;
  const disrupt = (flags & FLAG_DISRUPT) !== 0n;
  return { ...message, disrupt, preVote: (flags & FLAG_PRE_VOTE) !== 0n };
}

function decodeAppendEntries(reader: ByteReader): RaftHeader {
  const message = {
    type: 'append-entries',
    term: reader.safe() as Term,
    previousIndex: reader.safe() as LogIndex,
    previousTerm: reader.safe() as Term,
    commit: reader.safe() as LogIndex,
    entries: [],
  } as const;
  const entries = readBatchHeader(reader, LIMITS.raftHeaderBytes / ENTRY_HEADER_BYTES);
  LAST_WORD.read(reader);
  return { message, entries };
}

// — entries, in messages and in the log on disk —

export interface EntryHeader {
  readonly term: Term;
  readonly type: EntryType;
  /** Length of the entry's data in bytes, a multiple of 8. */
  readonly dataBytes: number;
}

/** Size of a batch header with `count` entries: the count word and the entry headers. */
export function batchHeaderBytes(count: number): number {
  return 8 + count * ENTRY_HEADER_BYTES;
}

/** Appends a batch header: the count word and one header per entry, whose unused bytes are zero (W4). */
export function writeBatchHeader(writer: ByteWriter, entries: readonly Entry[]): void {
  writer.safe(entries.length);
  for (const { term, type, data } of entries) {
    assert(
      data.length % 8 === 0 && data.length > 0,
      'the length of a log entry is not a positive multiple of 8 bytes',
    );
    assert(data.length <= 0xffff_fff8, 'a log entry is longer than 2^32 bytes');
    writer.safe(term).u32(TYPES.indexOf(type)).u32(data.length);
  }
}

/**
 * Reads the header of a batch of log entries: their count, then one header per entry. It consumes exactly the bytes
 * that the checksum on disk covers, so a caller can verify that from the reader's offsets. Throws DecodeError.
 */
export function readBatchHeader(reader: ByteReader, countMax: number): EntryHeader[] {
  const count = reader.safe();
  if (count > countMax)
    throw new DecodeError(`a batch of ${count} log entries exceeds the limit of ${countMax}`);
  if (count * ENTRY_HEADER_BYTES > reader.remaining) {
    throw new DecodeError(`the headers of ${count} log entries run past the end of the data`);
  }
  const headers: EntryHeader[] = [];
  for (let i = 0; i < count; i++) {
    const term = reader.safe() as Term;
    const code = reader.u8();
    reader.skip(3);
    const dataBytes = reader.u32();
    const type = TYPES[code];
    if (type === undefined) throw new DecodeError(`unknown log entry type ${code}`);
    if (dataBytes === 0 || dataBytes % 8 !== 0) {
      throw new DecodeError(
        `the length of a log entry (${dataBytes} bytes) is not a positive multiple of 8`,
      );
    }
    headers.push({ term, type, dataBytes });
  }
  return headers;
}

/** Splits `payload`, the concatenated data, into entries without copying. Throws DecodeError unless it fits exactly. */
export function entriesFromPayload(headers: readonly EntryHeader[], payload: Uint8Array): Entry[] {
  const entries: Entry[] = [];
  let end = 0;
  for (const { term, type, dataBytes } of headers) {
    entries.push({ term, type, data: payload.subarray(end, end + dataBytes) });
    end += dataBytes;
  }
  if (end === payload.length) return entries;
  throw new DecodeError(`the log entries have ${payload.length} bytes instead of ${end}`);
}
