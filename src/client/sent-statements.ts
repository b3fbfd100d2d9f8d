import { statementShape } from '../common/sql/index.ts';

const STATEMENTS_MAX = 500;
/** Maximum number of SQL texts remembered per `ROUND_MS`. Programs that inline values send ever new texts. */
const TEXTS_MAX = 1000;
const CHARACTERS_MAX = 8192;
/** Interval at which the set of SQL texts already seen is cleared, so that a text still in use is recorded again. */
const ROUND_MS = 60_000;

/** A statement that the program has sent, without its literal values, and how long ago it was sent. */
export interface OwnStatement {
  readonly sql: string;
  readonly ageMs: number;
}

/**
 * Statements recently sent by a program that takes part in migrations. The leader uses them to judge whether a
 * migration would break this program. Recording a statement costs one lookup in a set; literal values are removed only
 * when the statements are reported.
 */
export class SentStatements {
  readonly release: string;
  readonly #clock: { now(): number };
  readonly #texts = new Set<string>();
  #new: string[] = [];
  #roundBegan: number;
  /** When each statement was last recorded, the oldest first. */
  readonly #statements = new Map<string, number>();

  constructor(release: string, clock: { now(): number }) {
    this.release = release;
    this.#clock = clock;
    this.#roundBegan = clock.now();
  }

  note(sql: string): void {
    if (this.#texts.has(sql)) return;
    if (this.#texts.size >= TEXTS_MAX || sql.length > CHARACTERS_MAX) return;
    this.#texts.add(sql);
    this.#new.push(sql);
  }

  /** Returns the statements recorded since the last call. */
  takeNew(): readonly OwnStatement[] {
    const now = this.#clock.now();
    const taken = new Set<string>();
    for (const sql of this.#new) {
      const statement = statementShape(sql);
      if (statement === undefined) continue;
      this.#statements.delete(statement);
      this.#statements.set(statement, now);
      taken.add(statement);
    }
    this.#new = [];
    for (const oldest of this.#statements.keys()) {
      if (this.#statements.size <= STATEMENTS_MAX) break;
      this.#statements.delete(oldest);
    }
    if (now - this.#roundBegan >= ROUND_MS) {
      this.#roundBegan = now;
      this.#texts.clear();
    }
    return [...taken].slice(-STATEMENTS_MAX).map((sql) => ({ sql, ageMs: 0 }));
  }

  all(): readonly OwnStatement[] {
    this.takeNew();
    const now = this.#clock.now();
    return Array.from(this.#statements, ([sql, at]) => ({ sql, ageMs: Math.floor(now - at) }));
  }
}
