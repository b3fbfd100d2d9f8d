import type { LocalPages, LocalQuery, LocalResult, LocalView } from '../../client/index.ts';
import { logIndex, requireStack } from '../../common/base/index.ts';
import { DirectRun, Forks, type PinnedDatabase, type Published } from '../../core/machine/index.ts';
import { type Freshness, nowMs, type SharedFreshness } from './shared-freshness.ts';
import { takeValues } from './values.ts';

export interface NodePagesOptions extends Published {
  readonly freshness: SharedFreshness;
  /** Maximum duration of one statement, in ms. */
  readonly statementMs: number;
}

/** Reads the published pages of this process's node on the caller's thread, with its own instance of SQLite. */
export class NodePages implements LocalPages {
  readonly #freshness: SharedFreshness;
  readonly #forks: Forks;
  #view: TurnView | undefined;

  constructor(options: NodePagesOptions) {
    this.#freshness = options.freshness;
    const { statementMs } = options;
    this.#forks = new Forks({
      ...options,
      run: new DirectRun({ statementMs, nowMs }),
      isImpatient: false,
      strictness: { readOnly: true },
    });
  }

  open(database: string, mode: 'statement' | 'snapshot', declaration: string): LocalView {
    // Read how fresh the replica is before pinning the database version. In this order, the version is at least as
    // fresh as reported.
    const freshness = this.#freshness.read();
    if (mode === 'snapshot') {
      requireStack();
      return new SnapshotView(this.#forks.take(database, declaration), freshness, this.#freshness);
    }
    const pin = this.#forks.newest(database, declaration);
    if (this.#view?.pin === pin) this.#view.freshness = freshness;
    else this.#view = new TurnView(pin, freshness, this.#freshness);
    return this.#view;
  }

  close(): void {
    this.#forks.close();
  }
}

/** A read view of one database version. It stays open after a statement, so that the next statements can reuse it. */
class TurnView implements LocalView {
  readonly pin: PinnedDatabase;
  /** The replica's freshness, read just before this version was last confirmed to be the newest. */
  freshness: Freshness;
  readonly #word: SharedFreshness;
  readonly #index: number;

  constructor(pin: PinnedDatabase, freshness: Freshness, word: SharedFreshness) {
    this.pin = pin;
    this.freshness = freshness;
    this.#word = word;
    this.#index = pin.index;
  }

  get state() {
    const { applied, freshAtMs } = this.freshness;
    return {
      index: logIndex(this.#index),
      ageMs: Math.max(0, nowMs() - freshAtMs),
      lag: Math.max(0, this.#word.read().commit - applied),
    };
  }

  query(query: LocalQuery): LocalResult {
    return this.pin.query(query.sql, (statement) => takeValues(statement, query));
  }

  close(): void {}
}

class SnapshotView extends TurnView {
  override close(): void {
    this.pin.release();
  }
}
