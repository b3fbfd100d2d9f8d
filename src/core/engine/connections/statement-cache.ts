import { THRESHOLDS } from '../../../common/base/index.ts';
import type { Statement } from '../statements/statement.ts';

/** A connection may keep this many statements when others have used up the budget, as thousands of tenants do. */
const RESERVED_STATEMENTS = 64;
/** Even those may take only this multiple of the usual budget. The newest one is always kept. */
const RESERVED_BUDGETS = 4;
/** The greatest share of `cacheBytes` in the budget. The rest is for pages and for more connections. */
const CACHE_SHARE = 1 / 4;
/** About what a statement takes in JavaScript's heap, besides its SQL. */
const OBJECT_BYTES = 1024;

/** The memory that the cached statements of all connections of an engine share. */
export class StatementBudget {
  readonly #bytesMax: number;
  /** Only the caches change it. */
  usedBytes = 0;

  constructor(cacheBytes: number) {
    this.#bytesMax = Math.min(THRESHOLDS.cachedStatementBytes.value, cacheBytes * CACHE_SHARE);
  }

  get isExceeded(): boolean {
    return this.usedBytes > this.#bytesMax;
  }
}

interface Entry {
  readonly sql: string;
  readonly bytes: number;
  /** Undefined while the statement is in use. */
  statement: Statement | undefined;
  older: Entry | undefined;
  newer: Entry | undefined;
}

/**
 * The compiled statements of one connection, by their SQL. It drops those that were used longest ago, and only its own,
 * since another connection may be inside a call (E13). Their order is a linked list, because moving a key to the end of a
 * large Map costs more than a short query.
 */
export class StatementCache {
  readonly #budget: StatementBudget;
  readonly #finalize: (statement: Statement) => void;
  readonly #entries = new Map<string, Entry>();
  #oldest: Entry | undefined;
  #newest: Entry | undefined;
  #bytes = 0;

  constructor(budget: StatementBudget, finalize: (statement: Statement) => void) {
    this.#budget = budget;
    this.#finalize = finalize;
  }

  /** Returns the statement for this SQL, unless it is in use. */
  take(sql: string): Statement | undefined {
    const entry = this.#entries.get(sql);
    if (entry === undefined) return undefined;
    const { statement } = entry;
    entry.statement = undefined;
    return statement;
  }

  /** Takes back a statement whose SQL is in the cache already. Returns false if that SQL is new. */
  giveBack(sql: string, statement: Statement): boolean {
    const entry = this.#entries.get(sql);
    if (entry === undefined) return false;
    if (entry.statement === undefined) entry.statement = statement;
    else this.#finalize(statement);
    this.#unlink(entry);
    this.#append(entry);
    return true;
  }

  /** Keeps a statement with new SQL, and makes room for it. */
  add(sql: string, statement: Statement): void {
    const bytes = statement.compiledBytes + sql.length + OBJECT_BYTES;
    const entry: Entry = { sql, bytes, statement, older: undefined, newer: undefined };
    this.#entries.set(sql, entry);
    this.#append(entry);
    this.#count(bytes);
    while (this.#oldest !== undefined && this.#oldest !== entry && this.#isTooLarge()) {
      THRESHOLDS.cachedStatementBytes.crossed();
      this.#drop(this.#oldest);
    }
  }

  /** Finalizes the statements that are not in use, and forgets the others. */
  clear(): void {
    while (this.#oldest !== undefined) this.#drop(this.#oldest);
  }

  #isTooLarge(): boolean {
    if (this.#entries.size > RESERVED_STATEMENTS) return this.#budget.isExceeded;
    return this.#bytes > RESERVED_BUDGETS * THRESHOLDS.cachedStatementBytes.value;
  }

  #drop(entry: Entry): void {
    this.#entries.delete(entry.sql);
    this.#unlink(entry);
    this.#count(-entry.bytes);
    if (entry.statement !== undefined) this.#finalize(entry.statement);
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#budget.usedBytes += bytes;
  }

  #append(entry: Entry): void {
    entry.older = this.#newest;
    entry.newer = undefined;
    if (this.#newest === undefined) this.#oldest = entry;
    else this.#newest.newer = entry;
    this.#newest = entry;
  }

  #unlink({ older, newer }: Entry): void {
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
  }
}
