import type { LocalPages, LocalQuery, LocalResult, LocalView } from '../../client/index.ts';
import { logIndex, QuorateError } from '../../common/base/index.ts';
import { requireStack } from '../../common/wasm/index.ts';
import {
  DirectRun,
  Forks,
  type PinnedDatabase,
  type ReadEnvironment,
} from '../../core/machine/index.ts';
import { type Freshness, nowMs, type SharedFreshness } from './shared-freshness.ts';
import { takeValues } from './take-values.ts';

const DETACHED =
  'db.local has no replica to read, because this node is a spare or not a member. Use db.query, which asks another member, or start all nodes with more stand-bys (roles.standbys, --standbys). A node with the option replica has data from ready({ local: true }) or openDatabase({ local: true }) on, and until a minute after the leader has stopped sending it';

export interface NodePagesOptions extends ReadEnvironment {
  readonly freshness: SharedFreshness;
  /** Maximum duration of one statement, in ms. */
  readonly statementMs: number;
}

/** Runs queries on the committed data of this process's node, on the caller's thread with its own SQLite. */
export class NodePages implements LocalPages {
  readonly #freshness: SharedFreshness;
  readonly #forks: Forks;
  /** The view of the last statement. Later statements reuse it while its version is the newest. */
  #view: PinnedView | undefined;

  constructor(options: NodePagesOptions) {
    this.#freshness = options.freshness;
    const { statementMs } = options;
    this.#forks = new Forks({
      ...options,
      run: new DirectRun({ statementMs, nowMs }),
      mustNotWaitForDisk: false,
      restrictions: { readOnly: true },
    });
  }

  open(database: string, mode: 'statement' | 'snapshot', declaration: string): LocalView {
    // Read the node's lag first, and only then take the database version to query. In this order, the data is at
    // least as recent as the lag that is reported with it.
    const freshness = this.#freshness.read();
    if (freshness.state === 'unusable') throw new QuorateError('DATABASE_NOT_FOUND', DETACHED);
    if (mode === 'snapshot') {
      requireStack();
      return new PinnedView(this.#forks.take(database, declaration), freshness, this.#freshness);
    }
    const pin = this.#forks.newest(database, declaration);
    if (this.#view?.pin === pin) this.#view.freshness = freshness;
    else this.#view = new PinnedView(pin, freshness, this.#freshness);
    return this.#view;
  }

  close(): void {
    this.#forks.close();
  }
}

/** A read view of one database version, which stays in memory while it is pinned. */
class PinnedView implements LocalView {
  readonly pin: PinnedDatabase;
  /** How up to date the node was when this view was last found to show the newest version of the database. */
  freshness: Freshness;
  readonly #shared: SharedFreshness;
  readonly #index: number;

  constructor(pin: PinnedDatabase, freshness: Freshness, shared: SharedFreshness) {
    this.pin = pin;
    this.freshness = freshness;
    this.#shared = shared;
    this.#index = pin.index;
  }

  get state() {
    const { applied, freshAtMs } = this.freshness;
    return {
      index: logIndex(this.#index),
      ageMs: Math.max(0, nowMs() - freshAtMs),
      lag: Math.max(0, this.#shared.read().commit - applied),
    };
  }

  query(query: LocalQuery): LocalResult {
    return this.pin.query(query.sql, (statement) => takeValues(statement, query));
  }

  close(): void {
    this.pin.release();
  }
}
