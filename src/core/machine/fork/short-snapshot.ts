import { type LogIndex, logIndex } from '../../../common/base/index.ts';
import type { Statement } from '../../engine/index.ts';
import { attempt } from '../statement/failure.ts';
import type { PinnedDatabase } from './pinned-database.ts';

/** The short queries of a read-only transaction. As in SQLite, the first one chooses the version that all of them read. */
export class ShortSnapshot<Query extends { readonly sql: string }, Result> {
  readonly #pin: () => PinnedDatabase | undefined;
  readonly #take: (statement: Statement, query: Query) => Result;
  #pinned: PinnedDatabase | undefined;
  /** Only this class changes it. */
  hasEnded = false;

  constructor(
    pin: () => PinnedDatabase | undefined,
    take: (statement: Statement, query: Query) => Result,
  ) {
    this.#pin = pin;
    this.#take = take;
  }

  /** Returns undefined if another thread must run the query. */
  read(query: Query): { readonly index: LogIndex; readonly taken: Result } | undefined {
    if (this.hasEnded) return undefined;
    return attempt(() => {
      this.#pinned ??= this.#pin();
      if (this.#pinned === undefined) return undefined;
      const taken = this.#pinned.query(query.sql, (statement) => this.#take(statement, query));
      return { index: logIndex(this.#pinned.index), taken };
    });
  }

  /** Returns the log index of the version, for a move. If there is none yet, it ends, and leaves the choice to the node. */
  leave(): number | undefined {
    if (this.#pinned === undefined) this.end();
    return this.#pinned?.index;
  }

  /** Releases the version. Further calls have no effect. */
  end(): void {
    const pinned = this.#pinned;
    this.hasEnded = true;
    this.#pinned = undefined;
    pinned?.release();
  }
}
