import type { ErrorCode } from './error-codes.ts';
import { withoutSecrets } from './secrets.ts';

/** Whether a write took effect, as far as is known. */
export type Outcome = 'committed' | 'rolled-back' | 'unknown';

/** Optional properties of a new `QuorateError`. */
export interface QuorateErrorOptions {
  /** Whether the call can safely be repeated. Default false. */
  readonly retryable?: boolean | undefined;
  /** What happened to a write. */
  readonly outcome?: Outcome | undefined;
  /** Address of the leader, when known. */
  readonly leader?: string | undefined;
  /** For an error from SQLite: the name of its extended result code. */
  readonly extendedCode?: string | undefined;
  /** For an error from SQLite: its extended result code as a number. */
  readonly rawCode?: number | undefined;
  /** For an error from SQLite: the byte offset of the error in the SQL. */
  readonly offset?: number | undefined;
  /** Index of the failing statement in a batch or a script. */
  readonly statementIndex?: number | undefined;
  /** The error that led to this one. */
  readonly cause?: unknown;
}

const BRAND: unique symbol = Symbol.for('quorate.error');
/** The property that leads to the QuorateError for which an error stands. */
const STANDS_FOR = 'quorateError';
const TARGET: unique symbol = Symbol.for('quorate.error.target');

/**
 * The error class for every failure that Quorate reports. Check `code`, which is stable and documented in
 * docs/reference/errors.md, rather than the message, which may change.
 * @example
 * try {
 *   await db.execute('insert into user (email) values (?)', [email]);
 * } catch (error) {
 *   if (error instanceof QuorateError && error.extendedCode === 'SQLITE_CONSTRAINT_UNIQUE') return 'already taken';
 *   throw error;
 * }
 */
export class QuorateError extends Error {
  override readonly name = 'QuorateError';
  /** What went wrong, such as 'TIMEOUT' or 'SQLITE_CONSTRAINT'. */
  readonly code: ErrorCode;
  /** True when the same call may succeed later and repeating it cannot apply a write twice. */
  readonly retryable: boolean;
  /** What happened to a write. After 'unknown', check the data in a write transaction before you retry, or use an idempotency key. */
  readonly outcome: Outcome | undefined;
  /** Address of the leader, when known. */
  readonly leader: string | undefined;
  /** For an error from SQLite: the name of its extended result code, such as 'SQLITE_CONSTRAINT_UNIQUE'. */
  readonly extendedCode: string | undefined;
  /** For an error from SQLite: its extended result code as a number. */
  readonly rawCode: number | undefined;
  /** For an error from SQLite: the byte offset of the error in the SQL. */
  readonly offset: number | undefined;
  /** Index of the failing statement in a batch or a script. */
  readonly statementIndex: number | undefined;
  readonly [BRAND] = true;

  constructor(code: ErrorCode, message: string, options: QuorateErrorOptions = {}) {
    const { cause } = options;
    super(withoutSecrets(String(message ?? '')), cause === undefined ? undefined : { cause });
    this.code = code;
    this.retryable = options.retryable ?? false;
    this.outcome = options.outcome;
    this.leader = options.leader;
    this.extendedCode = options.extendedCode;
    this.rawCode = options.rawCode;
    this.offset = options.offset;
    this.statementIndex = options.statementIndex;
    // MikroORM throws a new error with the named properties of this one, and keeps no reference to it.
    setQuorateErrorOf(this, this);
  }

  /** Also matches errors from other copies of this package in the process. A subclass matches only its instances. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    if (typeof value !== 'object' || value === null) return false;
    // biome-ignore lint/complexity/noThisInStatic: a subclass asks for its own instances
    if (this === QuorateError) return BRAND in value;
    // biome-ignore lint/complexity/noThisInStatic: as above
    return Object.prototype.isPrototypeOf.call(this.prototype, value);
  }
}

/** @internal Decides what `quorateErrorOf` finds in a library's error, and in copies of its properties. */
export function setQuorateErrorOf(error: object, found: QuorateError): void {
  // Loggers and worker pools serialize all named properties, so this can be neither a cycle nor a function.
  Reflect.defineProperty(error, STANDS_FOR, { value: { [TARGET]: found }, configurable: true });
}

/** The properties in which libraries keep an inner error. After `cause`: Sequelize, TypeORM, Objection and Prisma. */
const WRAPPED = ['cause', 'original', 'driverError', 'nativeError', 'meta', 'driverAdapterError'];

/**
 * Returns the QuorateError behind an error of an ORM or driver, which wraps it, often more than once.
 * Returns undefined if the error does not come from Quorate.
 * @example
 * const status = quorateErrorOf(error)?.retryable ? 503 : 500;
 */
export function quorateErrorOf(error: unknown): QuorateError | undefined {
  // The set ends a chain of causes that leads back to itself.
  const found = new Set([error]);
  for (const next of found) {
    if (next instanceof QuorateError) return next;
    if (typeof next !== 'object' || next === null) continue;
    found.add(Reflect.get(next, STANDS_FOR)?.[TARGET]);
    for (const key of WRAPPED) found.add(Reflect.get(next, key));
  }
  return undefined;
}
