import { assert, type LogIndex, must, type Term } from '../../../common/base/index.ts';
import type { Observed } from '../../machine/index.ts';
import {
  DROPPED,
  type Fate,
  type OutcomeQuery,
  type OutcomeTracker,
  UNKNOWN,
} from '../outcomes.ts';

/** Number of published seals of a database whose index is remembered exactly. */
const REMEMBERED = 4096;
/** Number of ended epochs that are remembered, since their answers may still be on the way from the SQL thread. */
const EPOCHS = 4;

/** Outcome of a write after its epoch has ended. 'undecided' = its entry was appended and may still be committed. */
export type Loss = Fate | { readonly state: 'undecided'; readonly query: OutcomeQuery };

/** What is known about the version that an answer saw. */
export type Verdict = { readonly state: 'pending' } | Loss;

const PENDING: Verdict = { state: 'pending' };

export interface LiveSeal {
  readonly epoch: number;
  readonly database: string;
  readonly sequence: number;
  readonly index: LogIndex;
  readonly term: Term;
  /** False for all but the last entry of a multi-entry seal. Only the last entry decides the outcome. */
  readonly isLast: boolean;
}

/** Seals (batches of page changes) of one database in one epoch. Accepted ones are numbered from 1 without a gap. */
class DatabaseSeals {
  accepted = 0;
  published = 0;
  /** Sequence number of the seal whose log index is `indexes[0]`. */
  first = 1;
  indexes: LogIndex[] = [];
  /** Outcome queries for the seals that were appended but not committed when the epoch ended, by sequence number. */
  readonly undecided = new Map<number, OutcomeQuery>();
}

interface Epoch {
  readonly epoch: number;
  readonly baseIndex: LogIndex;
  readonly databases: Map<string, DatabaseSeals>;
}

/** Records which seals (batches of page changes) of each epoch were appended, published or dropped (M2). */
export class SealTracker {
  readonly #outcomes: OutcomeTracker;
  readonly #epochs = new Map<number, Epoch>();
  readonly #live = new Map<LogIndex, LiveSeal>();
  #current: Epoch | undefined;

  constructor(outcomes: OutcomeTracker) {
    this.#outcomes = outcomes;
  }

  /** Begins an epoch. The state machine has applied the log up to `baseIndex`. */
  begin(epoch: number, baseIndex: LogIndex): void {
    assert(this.#current === undefined, () => `epoch ${epoch} begins before the last one ended`);
    assert(!this.#epochs.has(epoch), () => `epoch ${epoch} begins twice`);
    this.#current = { epoch, baseIndex, databases: new Map() };
    this.#epochs.set(epoch, this.#current);
    const [oldest] = this.#epochs.keys();
    if (this.#epochs.size > EPOCHS) this.#epochs.delete(oldest);
  }

  /** Whether a seal belongs to the current epoch and follows the last accepted one of its database (N2). */
  isNext(epoch: number, database: string, sequence: number): boolean {
    const current = this.#current;
    if (current === undefined || current.epoch !== epoch) return false;
    return sequence === (current.databases.get(database)?.accepted ?? 0) + 1;
  }

  accept(seal: LiveSeal): void {
    const { epoch, database, sequence, index } = seal;
    assert(this.isNext(epoch, database, sequence), 'a seal out of order was accepted');
    assert(!this.#live.has(index), () => `two seals at ${index}`);
    const { databases } = must(this.#current);
    const seals = databases.get(database) ?? new DatabaseSeals();
    databases.set(database, seals);
    this.#live.set(index, seal);
    if (!seal.isLast) return;
    seals.accepted = sequence;
    seals.indexes.push(index);
  }

  /** Returns this epoch's seal at the committed `index`, if any. Only a seal's last entry marks it as published. */
  commit(index: LogIndex, term: Term): LiveSeal | undefined {
    const seal = this.#live.get(index);
    if (seal === undefined) return undefined;
    assert(
      seal.term === term,
      () => `another entry was committed in place of the live seal ${index}`,
    );
    this.#live.delete(index);
    const seals = this.#current?.databases.get(seal.database);
    assert(seals?.published === seal.sequence - 1, 'seals committed out of order');
    if (!seal.isLast) return seal;
    seals.published = seal.sequence;
    if (seals.published - seals.first > 2 * REMEMBERED) {
      seals.indexes = seals.indexes.slice(REMEMBERED);
      seals.first += REMEMBERED;
    }
    return seal;
  }

  /** Ends the epoch, and asks the `OutcomeTracker` to find the outcome of each unpublished seal. */
  end(): void {
    const current = this.#current;
    if (current === undefined) return;
    for (const seal of this.#live.values()) {
      if (!seal.isLast) continue;
      const query = this.#outcomes.query(seal.index, seal.term);
      current.databases.get(seal.database)?.undecided.set(seal.sequence, query);
    }
    this.#live.clear();
    this.#current = undefined;
  }

  look(observed: Observed): Verdict {
    if (observed.kind === 'published') return { state: 'published', index: observed.index };
    const { database, sequence } = observed;
    const epoch = this.#epochs.get(observed.epoch);
    // The epoch is too old to be remembered, so its writes may or may not have been committed.
    if (epoch === undefined) return UNKNOWN;
    if (sequence === 0) return { state: 'published', index: epoch.baseIndex };
    const seals = epoch.databases.get(database);
    if (seals !== undefined && sequence <= seals.published) {
      // If the seal's index is no longer remembered, use the oldest known one. That index is higher, so a session may
      // wait longer than needed, but never too little.
      return { state: 'published', index: seals.indexes[Math.max(0, sequence - seals.first)] };
    }
    if (epoch === this.#current) return PENDING;
    const query = seals?.undecided.get(sequence);
    if (query === undefined) return DROPPED;
    return query.fate ?? { state: 'undecided', query };
  }

  /** Whether a seal of this database was appended above `index` in that epoch. It may contain a part of a script. */
  appendedSince(epochNumber: number, database: string, index: LogIndex): boolean {
    const last = this.#epochs.get(epochNumber)?.databases.get(database)?.indexes.at(-1);
    return last !== undefined && last > index;
  }
}
