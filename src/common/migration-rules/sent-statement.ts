/** An SQL statement that a release of the application sent recently, with its values blanked (`statementShape`). */
export interface SentStatement {
  readonly sql: string;
  readonly release: string;
  /** Identifies the migrations that the sending release knows (`declarationOf`). */
  readonly declaration: string;
  /** Address of the participant that sent the statement last, or its id if the address is unknown. */
  readonly by: string;
  /** Time since the statement was last sent. */
  readonly ageMs: number;
}

/** A statement that fails or behaves differently after a migration. */
export interface BrokenStatement extends SentStatement {
  /** The reason, as a clause: 'it fails: no such column: a'. */
  readonly reason: string;
}

/** Longest statement, in characters and without its values, that migrations are checked against. */
export const STATEMENT_MAX = 1_000_000;
/** Longest statement that earlier releases of Quorate accept in a request. */
const SHORT_MAX = 8192;

/** Splits a list of statements for a message. The long ones travel in a field of their own, which older nodes ignore. */
export function byLength<T extends { readonly sql: string }>(
  statements: readonly T[],
): { readonly short: readonly T[]; readonly long: readonly T[] } {
  return {
    short: statements.filter(({ sql }) => sql.length <= SHORT_MAX),
    long: statements.filter(({ sql }) => sql.length > SHORT_MAX),
  };
}

/** The most recently used statements of a release, each with a value such as the time of its last use. */
export class RecentStatements<T> {
  readonly #statements = new Map<string, T>();
  #characters = 0;

  /** The total length of the statements. */
  get characters(): number {
    return this.#characters;
  }

  get(sql: string): T | undefined {
    return this.#statements.get(sql);
  }

  /** Returns the statements, the least recently used first. */
  entries(): Iterable<readonly [sql: string, value: T]> {
    return this.#statements;
  }

  /** Makes a statement the most recently used one, and forgets the oldest if there are too many. */
  set(sql: string, value: T): void {
    if (!this.#statements.delete(sql)) this.#characters += sql.length;
    this.#statements.set(sql, value);
    for (const oldest of this.#statements.keys()) {
      if (this.#statements.size <= RECENT_MAX && this.#characters <= RECENT_CHARACTERS_MAX) break;
      this.#statements.delete(oldest);
      this.#characters -= oldest.length;
    }
  }
}

const RECENT_MAX = 1000;
const RECENT_CHARACTERS_MAX = 2 * STATEMENT_MAX;

const STATEMENTS_SHOWN = 3;
const CHARACTERS_SHOWN = 160;
const SECOND_MS = 1000;
const MINUTE_MS = 60 * SECOND_MS;

/** Says which release sends which statement, and why it does not work after the migration. */
export function brokenText(migration: string, broken: readonly BrokenStatement[]): string {
  const told = broken.slice(0, STATEMENTS_SHOWN).map(({ sql, release, by, ageMs, reason }) => {
    const who = release === '' ? 'an older copy' : `release ${release}`;
    const text = sql.length > CHARACTERS_SHOWN ? `${sql.slice(0, CHARACTERS_SHOWN)}…` : sql;
    return `${who} runs \`${text}\` (last seen ${agoText(ageMs)} on ${by}); after ${migration} ${reason}`;
  });
  const more = broken.length - told.length;
  return told.join('; ') + (more > 0 ? `; and ${more} more` : '');
}

function agoText(ms: number): string {
  if (ms < MINUTE_MS) return `${Math.round(ms / SECOND_MS)} s ago`;
  return `${Math.round(ms / MINUTE_MS)} min ago`;
}
