import { type LogIndex, logIndex, type Term, term } from '../base/index.ts';

/** Stands for a term in a version that a node has only applied, and in a proof that does not say who led. */
export const NO_TERM: Term = term(0);

/** What an answer has read. */
export interface VersionRead {
  /**
   * The term of the epoch in which the leader chose the version, after the request or its transaction had begun. The
   * version then has everything that this leader had committed.
   */
  readonly term: Term;
  /** The version has every entry up to this index. */
  readonly index: LogIndex;
}

/** What was true at some moment after a request, or its transaction, had begun. */
export interface Proof {
  /** No leader of a later term had been elected. A term has only one leader, so this also says who led. */
  readonly term: Term;
  /** No later entry was committed. */
  readonly index: LogIndex;
}

/** Covers every version. It is for callers that accept old data, and for answers that say nothing about the data. */
export const ANY_VERSION: Proof = { term: NO_TERM, index: logIndex(0) };

/** Whether the proof shows that the version has every write that was committed before its request began (M29). */
export function covers(proof: Proof | undefined, read: VersionRead): boolean {
  if (proof === undefined) return false;
  return read.index >= proof.index || (read.term === proof.term && read.term !== NO_TERM);
}
