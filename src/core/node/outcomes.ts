import { assert, type LogIndex, type Term } from '../../common/base/index.ts';

/** Outcome of a write and of the database version that it produced. Only the commit index decides it (M1). */
export type WriteOutcome =
  | { readonly state: 'published'; readonly index: LogIndex }
  | { readonly state: 'dropped' }
  | { readonly state: 'unknown' };

export const DROPPED: WriteOutcome = { state: 'dropped' };
export const UNKNOWN: WriteOutcome = { state: 'unknown' };

/** A pending query for the outcome of the entry (index, term). It settles at most once, for all callers of `ask`. */
export class OutcomeQuery {
  readonly index: LogIndex;
  readonly term: Term;
  /** The entry's outcome; undefined until `settle` sets it. */
  outcome: WriteOutcome | undefined;
  #provisional: WriteOutcome | undefined;
  readonly #askers: ((outcome: WriteOutcome) => void)[] = [];

  constructor(index: LogIndex, term: Term) {
    this.index = index;
    this.term = term;
  }

  ask(answer: (outcome: WriteOutcome) => void): void {
    if (this.outcome === undefined) this.#askers.push(answer);
    else answer(this.outcome);
  }

  /** Records the term of the entry committed at `index`. Provisional until an entry of the current term commits. */
  recordCommit(term: Term): void {
    const outcome: WriteOutcome =
      term === this.term ? { state: 'published', index: this.index } : DROPPED;
    assert(
      this.#provisional === undefined || this.#provisional.state === outcome.state,
      () => `two different entries were committed at log index ${this.index}`,
    );
    this.#provisional = outcome;
  }

  /** Settles the query with its provisional outcome, which has become certain. Returns false if there is none. */
  settleProvisional(): boolean {
    if (this.#provisional === undefined) return false;
    this.settle(this.#provisional);
    return true;
  }

  settle(outcome: WriteOutcome): void {
    if (this.outcome !== undefined) return;
    this.outcome = outcome;
    for (const answer of this.#askers.splice(0)) answer(outcome);
  }
}

/**
 * Tracks entries that this node proposed but that were not committed when its leadership ended. Only the commit index
 * decides their outcome; a truncation of the local log does not (M1, N5).
 */
export class OutcomeTracker {
  #queries: OutcomeQuery[] = [];

  query(index: LogIndex, term: Term): OutcomeQuery {
    const query = new OutcomeQuery(index, term);
    this.#queries.push(query);
    return query;
  }

  /**
   * Handles an entry committed while this node is in `currentTerm`. The outcome of a write is final only once an entry
   * of the current term is committed at or after it. The reason is that dqlite 1.11 leaders report entries of older
   * terms as committed although they may still be lost (M18, N3).
   */
  commit(index: LogIndex, term: Term, currentTerm: Term): void {
    if (this.#queries.length === 0) return;
    assert(
      term <= currentTerm,
      () => `log entry ${index} has term ${term}, which is above the current term ${currentTerm}`,
    );
    for (const query of this.#queries) if (query.index === index) query.recordCommit(term);
    if (term !== currentTerm) return;
    this.#queries = this.#queries.filter(
      (query) => query.index > index || !query.settleProvisional(),
    );
  }

  /** A snapshot was installed that contains everything up to `index`, whose last entry has `term`. */
  snapshot(index: LogIndex, term: Term): void {
    this.#queries = this.#queries.filter((query) => {
      if (query.index > index) return true;
      if (!query.settleProvisional()) query.settle(outcomeBySnapshot(query, term));
      return false;
    });
  }

  /** Settles all open queries as unknown, for example because the node stops. */
  abandon(): void {
    for (const query of this.#queries.splice(0)) query.settle(UNKNOWN);
  }
}

/** Infers an outcome from the snapshot's term: terms never fall along a log, and equal entries have equal prefixes. */
function outcomeBySnapshot(query: OutcomeQuery, snapshotTerm: Term): WriteOutcome {
  if (snapshotTerm === query.term) return { state: 'published', index: query.index };
  return snapshotTerm < query.term ? DROPPED : UNKNOWN;
}
