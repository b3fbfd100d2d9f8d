import { assert, ByteReader } from '../../../common/base/index.ts';
import {
  encodeField,
  flag,
  IDENTIFIER,
  listOf,
  struct,
  TERM,
  U64,
  type Values,
  VOTER,
} from '../../../common/wire/index.ts';

const FIELDS = {
  term: TERM,
  id: U64,
  cluster: IDENTIFIER,
  isLeader: flag(8),
  /** A replica makes no majority with the leader. It may ask that for a lease (M37), or ask a follower as well (M38). */
  isReplica: flag(8),
  /** The leader, or on the leader the two other voters. An only voter has none. */
  partners: listOf(VOTER),
  /** On a replica, the two voters that follow the leader. */
  followers: listOf(VOTER),
};

/** A node, and the voters of which any one makes a majority with it that includes the leader (M25). */
export type ReadQuorum = Values<typeof FIELDS>;

/** Whether the node is the only voter, and so a majority by itself (M39). */
export function isAlone({ partners }: ReadQuorum): boolean {
  return partners.length === 0;
}

/** Space for an encoded quorum. Three addresses of the greatest length fit into it. */
export const QUORUM_BYTES = 1024;

const QUORUM = struct(FIELDS);
const NONE = new Uint8Array(8);

/** Encodes a quorum for shared memory. The term 0 stands for none. */
export function encodeQuorum(quorum: ReadQuorum | undefined): Uint8Array {
  if (quorum === undefined) return NONE;
  assert(quorum.term > 0, 'a read quorum must have a term above 0');
  const bytes = encodeField(QUORUM, quorum);
  // A C leader may have admitted members with longer addresses than Quorate does.
  return bytes.length <= QUORUM_BYTES ? bytes : NONE;
}

export function decodeQuorum(bytes: Uint8Array): ReadQuorum | undefined {
  return TERM.read(new ByteReader(bytes)) === 0 ? undefined : QUORUM.read(new ByteReader(bytes));
}
