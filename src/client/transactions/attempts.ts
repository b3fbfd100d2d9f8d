import { AsyncLocalStorage } from 'node:async_hooks';
import { QuorateError, quorateErrorOf, sharedValue } from '../../common/base/index.ts';
import { isDraftConflict } from '../../common/drafts/index.ts';

/** The place of a run among several. Another follows if 'first' or 'retry' conflicts, which 'ordinary' cannot rely on. */
export type AttemptKind = 'first' | 'retry' | 'last' | 'ordinary';

/** A transaction that shows the time may conflict in every run, so it must not wait for a last one that is far off. */
const REPEATABLE_MAX = 10;

interface BegunTransaction {
  readonly rolledBack: boolean;
  readonly mayBeCommitted?: boolean;
  readonly pausedMs?: number;
}

interface Context {
  readonly attempt: Attempt;
  /** Whether the code runs in the callback of one of the attempt's transactions. */
  readonly isInCallback: boolean;
}

const current = sharedValue('attempt', () => new AsyncLocalStorage<Context>());

/** One run of a function that begins a transaction. No ORM passes anything on, so it is found by async context. */
export class Attempt {
  readonly kind: AttemptKind;
  readonly #outer = Attempt.current();
  readonly #transactions: BegunTransaction[] = [];
  readonly #resets: (() => void)[] = [];
  #isOver = false;

  constructor(kind: AttemptKind) {
    this.kind = kind;
  }

  /** Returns the attempt to which a transaction that begins now belongs. A timer may keep a context beyond its end. */
  static current(): Attempt | undefined {
    return current.getStore()?.isInCallback ? undefined : Attempt.enclosing();
  }

  /** Returns the attempt whose function is running, also inside the callback of its transaction. */
  static enclosing(): Attempt | undefined {
    const attempt = current.getStore()?.attempt;
    return attempt === undefined || attempt.isOver ? undefined : attempt;
  }

  /** Runs a transaction's callback. The transactions that it begins are its side effects, and belong to no attempt. */
  static leave<T>(callback: () => T): T {
    const attempt = current.getStore()?.attempt;
    if (attempt === undefined) return callback();
    return current.run({ attempt, isInCallback: true }, callback);
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  async run<T>(work: () => PromiseLike<T>): Promise<T> {
    try {
      // A query builder starts only when it is awaited, so that must happen in the context.
      return await current.run({ attempt: this, isInCallback: false }, async () => await work());
    } finally {
      this.#isOver = true;
    }
  }

  add(beginning: Promise<BegunTransaction>): void {
    const transactions = this.#transactions;
    const at = transactions.push({ rolledBack: false }) - 1;
    const replace = (transaction: BegunTransaction): void => {
      transactions[at] = transaction;
    };
    beginning.then(replace, () => replace({ rolledBack: true }));
    this.#outer?.add(beginning);
  }

  /** Registers how to restore an ORM's object that this attempt has changed, in case the function runs again. It may throw. */
  beforeRetry(reset: () => void): void {
    this.#resets.push(reset);
    this.#outer?.beforeRetry(reset);
  }

  prepareRetry(): void {
    for (const reset of this.#resets.toReversed()) reset();
  }

  /** False if no transaction was seen, since nothing is known of the function's effects then. */
  get isRolledBack(): boolean {
    const transactions = this.#transactions;
    return transactions.length > 0 && transactions.every(({ rolledBack }) => rolledBack);
  }

  /** Whether the function could still be repeated if a transaction that begins now conflicts. */
  get isRepeatable(): boolean {
    return this.#transactions.length === 0 || this.isRolledBack;
  }

  /** Whether a function that has failed may leave changes. If its only transaction is open, the ORM is rolling that back. */
  get mayHaveEffect(): boolean {
    const transactions = this.#transactions;
    return transactions.length > 1 ? !this.isRolledBack : transactions[0]?.mayBeCommitted === true;
  }

  get pausedMs(): number | undefined {
    return this.#transactions.at(-1)?.pausedMs;
  }
}

/** A transaction that can run several times. */
interface Rerunnable<T> {
  attempt(kind: AttemptKind): Promise<T>;
  mayRepeat(error: unknown): boolean | Promise<boolean>;
  /** How long the application has paused in the latest attempt. */
  pausedMs(): number | undefined;
  /** Whether too little time is left for two more attempts. */
  isTimeShort?(): boolean;
}

/**
 * Runs a transaction again while `mayRepeat` accepts its error: up to `retries` times after conflicts, and as often after
 * other errors. With one count, conflicts could leave no retry for a failover during the attempt under the write lock.
 */
export async function withRetries<T>(retries: number, transaction: Rerunnable<T>): Promise<T> {
  const failures = { conflicts: 0, others: 0 };
  for (let earlier = 0; ; earlier++) {
    try {
      return await transaction.attempt(kindOfAttempt(earlier, retries, transaction));
    } catch (error) {
      const kind = isDraftConflict(quorateErrorOf(error) ?? {}) ? 'conflicts' : 'others';
      if (!(failures[kind] < retries && (await transaction.mayRepeat(error)))) throw error;
      failures[kind]++;
    }
  }
}

/** A transaction without retries of its own may be part of an attempt. It cannot rely on a retry once another has committed. */
export function inheritedKind(): AttemptKind {
  const attempt = Attempt.current();
  return attempt?.isRepeatable || attempt?.kind === 'last' ? attempt.kind : 'ordinary';
}

/** `earlier` is the number of runs that have failed. */
function kindOfAttempt(
  earlier: number,
  retries: number,
  transaction: Rerunnable<unknown>,
): AttemptKind {
  if (earlier >= retries) return earlier > 0 ? 'last' : inheritedKind();
  // A transaction that pauses for a second cannot end within the second that it has shown. Waits for the database do not
  // count, or a queue for the write lock would feed itself.
  const isSlow = (transaction.pausedMs() ?? 0) >= 1_000;
  if (earlier >= REPEATABLE_MAX || isSlow || transaction.isTimeShort?.()) return 'ordinary';
  return earlier > 0 ? 'retry' : 'first';
}

/** Whether a transaction that was rolled back for this reason may succeed if it runs again. */
export function mayRerunTransaction(error: unknown): error is QuorateError {
  if (!(error instanceof QuorateError) || !error.retryable) return false;
  return error.outcome !== 'unknown' && error.outcome !== 'committed';
}
