import {
  type Configuration,
  decodeConfiguration,
  encodeConfiguration,
  type LogIndex,
} from '../../base/index.ts';
import { type Field, INDEX, TERM, U64, type Values } from '../message-table.ts';
import { IDENTIFIER, readBytes, STRING, writeBytes } from './value.ts';

/** The node can read transactions that take several log entries (fsm.md §2.3). */
export const LARGE_TRANSACTIONS = 1n;

/** The node identifies its cluster by a name, and stores that name. */
export const CLUSTER_NAMES = 2n;

/** The node supports databases of more than `smallDatabasePages`. */
export const LARGE_DATABASES = 4n;

/** The node has the vector functions, which an index or trigger may need, and allows triggers that log changed rows. */
export const NEW_TRIGGERS = 8n;

/**
 * Abilities of this release that must not be used before all members have them, such as a new form of log entry. The
 * answer to Who contains them as bits. Each bit is declared here, and never gets another meaning.
 */
export const ABILITIES = LARGE_TRANSACTIONS | CLUSTER_NAMES | LARGE_DATABASES | NEW_TRIGGERS;

/** One start of a node on a data directory. Comparing a member's records reveals an outdated copy of its directory. */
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
  /** Highest committed index that the asking node acknowledged while the answering node was leader; 0 = none. */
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
export const WHO_QUESTION = {
  id: U64,
  address: STRING,
  /** undefined = the node has no start record, or could not write it. */
  start: START,
};
export type WhoQuestion = Values<typeof WHO_QUESTION>;

/** Identity of a node and its cluster, and the end of its log. */
export const WHO_ANSWER = {
  ...WHO_QUESTION,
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
export type WhoAnswer = Values<typeof WHO_ANSWER>;
