import type { Configuration, LogIndex } from '../../base/index.ts';
import { decodeConfiguration, encodeConfiguration } from '../../cluster/index.ts';
import { type Field, INDEX, TERM, U64, type Values } from '../message-table.ts';
import { IDENTIFIER, readBytes, STRING, writeBytes } from './value.ts';

/** Capability bit: the node can read transactions that span several log entries (fsm.md §2.3). */
export const LARGE_TRANSACTIONS = 1n;

/** Capability bit: the node stores the name of its cluster, and identifies the cluster by it. */
export const CLUSTER_NAMES = 2n;

/** Capability bit: the node supports databases larger than 4 GiB (`smallDatabasePages`). */
export const LARGE_DATABASES = 4n;

/** Capability bit: the node has the vector functions that a schema may use, and allows triggers that log changes. */
export const NEW_TRIGGERS = 8n;

/** Capability bit: the node reads any valid definition of a vector index, such as one with comments. */
export const VECTOR_DEFINITIONS = 16n;

/** Capability bit: the node serves older releases of an application the old names of renamed tables and columns. */
export const OLD_NAMES = 64n;

/** Capability bit: the node answers Confirm, with which one voter confirms another's reads or grants it a read lease. */
export const READ_LEASES = 128n;

/** Capability bit: the node reads entries of log format 2, and the notices that go with it (log-format-2.md). */
export const READS_FORMAT_2 = 256n;

/** Set beside `ABILITIES` by a node whose settings let the leader write log format 2. */
export const ALLOWS_FORMAT_2 = 512n;

/** Set beside `ABILITIES` by a node that knows that its cluster came from C dqlite. */
export const FROM_DQLITE = 1024n;

/** Capability bit: the node can finish or remove the tables in which an online migration fills an index in key order. */
export const SORTED_FILL = 2048n;

/** Set beside `ABILITIES` by a node that answers Follow. Only the leader needs this. */
export const SERVES_REPLICAS = 4096n;

/** Set beside `ABILITIES` by a replica. */
export const IS_REPLICA = 8192n;

/** Set beside `ABILITIES` by a replica that offers connections to its leader, and by a member that takes them. */
export const OFFERED_CONNECTIONS = 16384n;

/** Capability bit: the node has quorate_casefold() and quorate_search_key(), which a schema may use. */
export const TEXT_KEYS = 32768n;

/** Capability bit: the node has quorate_search_words(), which a schema may use. */
export const SEARCH_WORDS = 65536n;

/** Set beside `ABILITIES` by a replica that loads automatic statistics, and by a member whose settings turn them on. */
export const ALLOWS_STATISTICS = 131072n;

/**
 * Capability bits of this release: features, such as a new form of log entry, that may be used only once all members
 * have them. Nodes exchange these bits when they identify themselves. A bit never gets another meaning. C dqlite has
 * none. A node announces even those that no feature waits for, because a leader refuses a replica that lacks one of its own.
 */
export const ABILITIES =
  LARGE_TRANSACTIONS |
  CLUSTER_NAMES |
  LARGE_DATABASES |
  NEW_TRIGGERS |
  VECTOR_DEFINITIONS |
  OLD_NAMES |
  READ_LEASES |
  READS_FORMAT_2 |
  SORTED_FILL |
  TEXT_KEYS |
  SEARCH_WORDS;

/** Identifies one start of a node. Peers remember it, to detect a restart from an outdated copy of its directory. */
export interface StartRecord {
  /** Random id of the data directory, chosen once; never 0. */
  readonly birth: bigint;
  /** Number of starts on the directory, including this one. */
  readonly starts: number;
  /** Random id of this start of the node. */
  readonly mark: bigint;
}

/** What the answering node remembers about the node that asks. */
export interface Remembered {
  readonly start: StartRecord;
  /** Highest committed index that the asking node has acknowledged to the answering node as its leader; 0 = none. */
  readonly acknowledged: LogIndex;
}

const CONFIGURATION: Field<Configuration> = {
  write: (writer, configuration) => writeBytes(writer, encodeConfiguration(configuration)),
  read: (reader) => decodeConfiguration(readBytes(reader)),
};
const START: Field<StartRecord | undefined> = {
  write: (writer, { birth, starts, mark } = { birth: 0n, starts: 0, mark: 0n }) => {
    writer.u64(birth).safe(starts).u64(mark);
  },
  read: (reader) => {
    const start = { birth: reader.u64(), starts: reader.safe(), mark: reader.u64() };
    return start.birth === 0n ? undefined : start;
  },
};
const REMEMBERED: Field<Remembered | undefined> = {
  write: (writer, remembered) => {
    START.write(writer, remembered?.start);
    writer.safe(remembered?.acknowledged ?? 0);
  },
  read: (reader) => {
    const start = START.read(reader);
    const acknowledged = INDEX.read(reader);
    return start && { start, acknowledged };
  },
};

/** How a node identifies itself when it asks another one for its identity. */
export const WHO_REQUEST = {
  id: U64,
  address: STRING,
  /** Identifies the node's current start on its data directory; undefined = not recorded, as after a failed write. */
  start: START,
};
export type WhoRequest = Values<typeof WHO_REQUEST>;

/** Identity of a node and its cluster, and the end of its log. */
export const WHO_RESPONSE = {
  ...WHO_REQUEST,
  /** Name of the cluster, 32 hexadecimal digits; '' = none. */
  cluster: IDENTIFIER,
  /** Abilities of the node, see `ABILITIES`. */
  abilities: U64,
  term: TERM,
  lastIndex: INDEX,
  lastTerm: TERM,
  configurationIndex: INDEX,
  /** The newest configuration in the node's log, committed or not. */
  configuration: CONFIGURATION,
  remembered: REMEMBERED,
};
export type WhoResponse = Values<typeof WHO_RESPONSE>;
