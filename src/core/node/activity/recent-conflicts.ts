import { setNewest } from '../../../common/base/index.ts';
import { type ConflictEntry, withoutValues } from '../../../common/metrics/index.ts';
import type { Trail } from './trail.ts';

/** A statement is forgotten once it has had no conflict for this long, in ms. */
const QUIET_MS = 300_000;
const STATEMENTS_MAX = 100;

interface Conflicts extends Omit<ConflictEntry, 'node' | 'agoMs'> {
  readonly lastAt: number;
}

/** The statements whose results have lately made concurrent transactions conflict. It keeps no values. */
export class RecentConflicts {
  /** In the order of their last conflicts. */
  readonly #known = new Map<string, Conflicts>();

  note({ database, caller }: Trail, statement: string, now: number): void {
    this.#forgetQuiet(now);
    const sql = withoutValues(statement);
    const key = JSON.stringify([database, sql]);
    const count = (this.#known.get(key)?.count ?? 0) + 1;
    setNewest(
      this.#known,
      key,
      { database, sql, client: caller.name, count, lastAt: now },
      STATEMENTS_MAX,
    );
  }

  /** Returns the latest first. */
  list(node: string, now: number): readonly ConflictEntry[] {
    this.#forgetQuiet(now);
    return [...this.#known.values()]
      .reverse()
      .map(({ lastAt, ...known }) => ({ node, ...known, agoMs: Math.round(now - lastAt) }));
  }

  #forgetQuiet(now: number): void {
    for (const [key, { lastAt }] of this.#known) {
      if (now - lastAt < QUIET_MS) return;
      this.#known.delete(key);
    }
  }
}
