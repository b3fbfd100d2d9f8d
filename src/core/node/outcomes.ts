import { assert, type LogIndex, type Term } from '../../common/base/index.ts';

/** Outcome of a write and of the database version that it produced (M1). */
export type Fate =
  | { readonly state: 'published'; readonly index: LogIndex }
  | { readonly state: 'dropped' }
  | { readonly state: 'unknown' };

export const DROPPED: Fate = { state: 'dropped' };
export const UNKNOWN: Fate = { state: 'unknown' };

/** A pending query for the outcome of the entry (index, term). It settles at most once, for all callers of `ask`. */
export class OutcomeQuery {
  readonly index: LogIndex;
  readonly term: Term;
  /** The entry's outcome; undefined until `settle` sets it. */
  fate: Fate | undefined;
  #seen: Fate | undefined;
  readonly #askers: ((fate: Fate) => void)[] = [];

  constructor(index: LogIndex, term: Term) {
    this.index = index;
    this.term = term;
  }

  ask(answer: (fate: Fate) => void): void {
    if (this.fate === undefined) this.#askers.push(answer);
    else answer(this.fate);
  }

  /** Records the term of the entry committed at `index`. Provisional until an entry of the current term commits. */
  see(term: Term): void {
    const fate: Fate = term === this.term ? { state: 'published', index: this.index } : DROPPED;
    assert(
      this.#seen === undefined || this.#seen.state === fate.state,
      () => `two different entries were committed at log index ${this.index}`,
    );
    this.#seen = fate;
  }

  /** Settles the query with its provisional outcome, which has become certain. Returns false if there is none. */
  trust(): boolean {
    if (this.#seen === undefined) return false;
    this.settle(this.#seen);
    return true;
  }

  settle(fate: Fate): void {
    if (this.fate !== undefined) return;
    this.fate = fate;
    for (const answer of this.#askers.splice(0)) answer(fate);
  }
}

/**
 * Tracks entries that this node proposed but that were not committed when its leadership ended. Only the commit index
 * decides their outcome; a truncation of the local log does not (M1, N5).
 */
export class OutcomeTracker {
  #watches: OutcomeQuery[] = [];

  query(index: LogIndex, term: Term): OutcomeQuery {
    const query = new OutcomeQuery(index, term);
    this.#watches.push(query);
    return query;
  }

  /**
   * Handles an entry committed while this node is in `currentTerm`. The outcome of a write is final only once an entry
   * of the current term is committed at or after it. The reason is that dqlite 1.11 leaders report entries of older
   * terms as committed although they may still be lost (M18, N3).
   */
  commit(index: LogIndex, term: Term, currentTerm: Term): void {
    if (this.#watches.length === 0) return;
    assert(
      term <= currentTerm,
      () => `log entry ${index} has term ${term}, which is above the current term ${currentTerm}`,
    );
    for (const query of this.#watches) if (query.index === index) query.see(term);
    if (term !== currentTerm) return;
    this.#watches = this.#watches.filter((query) => query.index > index || !query.trust());
  }

  /** A snapshot was installed that contains everything up to `index`, whose last entry has `term`. */
  snapshot(index: LogIndex, term: Term): void {
    this.#watches = this.#watches.filter((query) => {
      if (query.index > index) return true;
      if (!query.trust()) query.settle(outcomeBySnapshot(query, term));
      return false;
    });
  }

  /** Settles all open queries as unknown, for example because the node stops. */
  abandon(): void {
    for (const query of this.#watches.splice(0)) query.settle(UNKNOWN);
  }
}

/** Infers an outcome from the snapshot's term: terms never fall along a log, and equal entries have equal prefixes. */
function outcomeBySnapshot(query: OutcomeQuery, snapshotTerm: Term): Fate {
  if (snapshotTerm === query.term) return { state: 'published', index: query.index };
  return snapshotTerm < query.term ? DROPPED : UNKNOWN;
}
