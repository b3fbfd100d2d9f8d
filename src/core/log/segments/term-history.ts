import { assert, type Entry } from '../../../common/base/index.ts';

/** The index of the first log entry with a new term. */
export interface TermChange {
  readonly index: number;
  readonly term: number;
}

export class TermHistory {
  /** Indexes at which the term changes, ascending. The first element is the position just before the log. */
  readonly changes: TermChange[];

  /** `index`, `term`: the position before the first entry (a snapshot, or 0 and 0). */
  constructor(index: number, term: number) {
    this.changes = [{ index, term }];
  }

  append(first: number, entries: readonly Entry[]): void {
    for (let at = 0; at < entries.length; at++) {
      const { term } = entries[at];
      if (term !== this.changes.at(-1)?.term) this.changes.push({ index: first + at, term });
    }
  }

  truncate(index: number): void {
    while (this.changes.length > 1 && (this.changes.at(-1)?.index ?? 0) > index) {
      this.changes.pop();
    }
  }

  /** Term of the entry at an index that is in the log. */
  at(index: number): number {
    const found = this.changes.findLast((change) => change.index <= index);
    assert(found !== undefined, () => `the term of log entry ${index} is unknown`);
    return found.term;
  }
}
