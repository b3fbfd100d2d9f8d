import { flag, INDEX, INTEGER, listOf, struct, TERM, U64, type Values } from '../message-table.ts';
import { IDENTIFIER, STRING } from './value.ts';

/** Asks another voter to confirm the reads that have begun, and perhaps to grant a read lease. */
export const CONFIRM_REQUEST = {
  asker: U64,
  /** The voter that is meant, and the name of its cluster. Another node may have its address by now (M20). */
  voter: U64,
  cluster: IDENTIFIER,
  wantsLease: flag(8),
};
export type ConfirmRequest = Values<typeof CONFIRM_REQUEST>;

export const CONFIRM_RESPONSE = {
  /** The voter's term; 0 = it does not make a majority with the asker that includes the leader. */
  term: TERM,
  /** The voter's commit index. Only that of a leader covers all acknowledged writes. */
  commit: INDEX,
  /** How long the voter keeps the promise on which a read lease rests, in ms from now; 0 = it grants no lease. */
  promiseMs: INTEGER,
};
export type ConfirmResponse = Values<typeof CONFIRM_RESPONSE>;

const VOTER_FIELDS = { id: U64, address: STRING };
export const VOTER = struct(VOTER_FIELDS);
export type Voter = Values<typeof VOTER_FIELDS>;

/** What a leader says of itself after a read round. */
export const LEADERSHIP_RESPONSE = {
  /** The term of that round. */
  term: TERM,
  cluster: IDENTIFIER,
  /** The voters of which any one makes a majority with the leader; none unless there are exactly three voters. */
  followers: listOf(VOTER),
};
export type LeadershipResponse = Values<typeof LEADERSHIP_RESPONSE>;

const CONFIRMED_BY_FIELDS = { term: TERM, followers: listOf(U64) };
export const CONFIRMED_BY = struct(CONFIRMED_BY_FIELDS);
/** A client's promise to use the answer to a read only once one of these followers has confirmed the term (M38). */
export type ConfirmedBy = Values<typeof CONFIRMED_BY_FIELDS>;
