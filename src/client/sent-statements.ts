import { RecentStatements, STATEMENT_MAX } from '../common/migration-rules/index.ts';
import { splitStatements, statementShape } from '../common/sql/index.ts';

/** Limits of the cache of SQL strings already seen. Applications that inline values send ever new ones. */
const SEEN_MAX = 1000;
const SEEN_CHARACTERS_MAX = 1_000_000;
/** Interval at which that cache is cleared, so that a statement still in use is recorded again. */
const ROUND_MS = 60_000;

/** A statement that the application has sent, without its literal values, and how long ago it was sent. */
export interface OwnStatement {
  readonly sql: string;
  readonly ageMs: number;
}

/**
 * Statements recently sent by an application that takes part in migrations. The leader uses them to judge whether a
 * migration would break this application. SQL that was seen before costs one lookup in a set.
 */
export class SentStatements {
  readonly release: string;
  /** Called with each statement that is not among the recent ones, before it runs. */
  onFirstUse: ((sql: string) => void) | undefined;
  readonly #clock: { now(): number };
  readonly #seen = new Set<string>();
  #seenCharacters = 0;
  #roundBegan: number;
  /** When each statement was last recorded, and whether `takeNew` has returned it since. */
  readonly #statements = new RecentStatements<{ readonly at: number; isTaken: boolean }>();

  constructor(release: string, clock: { now(): number }) {
    this.release = release;
    this.#clock = clock;
    this.#roundBegan = clock.now();
  }

  /** Records a statement, or all statements of a script. */
  note(sql: string): void {
    if (this.#seen.has(sql)) return;
    if (this.#seen.size >= SEEN_MAX || this.#seenCharacters > SEEN_CHARACTERS_MAX)
      this.#forgetSeen();
    if (sql.length <= SEEN_CHARACTERS_MAX) {
      this.#seen.add(sql);
      this.#seenCharacters += sql.length;
    }
    for (const statement of sql.includes(';') ? splitStatements(sql) : [sql]) {
      const shape = statementShape(statement);
      if (shape === undefined || shape.length > STATEMENT_MAX) continue;
      const isKnown = this.#statements.get(shape) !== undefined;
      this.#statements.set(shape, { at: this.#clock.now(), isTaken: false });
      if (!isKnown) this.onFirstUse?.(shape);
    }
  }

  #forgetSeen(): void {
    this.#seen.clear();
    this.#seenCharacters = 0;
  }

  /** Returns the statements recorded since the last call. */
  takeNew(): readonly OwnStatement[] {
    const now = this.#clock.now();
    const taken: OwnStatement[] = [];
    for (const [sql, use] of this.#statements.entries()) {
      if (!use.isTaken) taken.push({ sql, ageMs: Math.floor(now - use.at) });
      use.isTaken = true;
    }
    if (now - this.#roundBegan >= ROUND_MS) {
      this.#roundBegan = now;
      this.#forgetSeen();
    }
    return taken;
  }

  all(): readonly OwnStatement[] {
    const now = this.#clock.now();
    return Array.from(this.#statements.entries(), ([sql, { at }]) => ({
      sql,
      ageMs: Math.floor(now - at),
    }));
  }
}
