import { flag, INDEX, INTEGER, TERM, U64, type Values } from '../message-table.ts';
import { IDENTIFIER } from './value.ts';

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
