import type { Limits } from '../../../common/base/index.ts';
import { isInternalName } from '../../../common/migration-rules/index.ts';
import type { Classification } from '../../../common/sql/index.ts';
import { freshCounters } from '../../engine/index.ts';
import type { SchemaTransaction } from '../../schema/index.ts';
import type { Observed, SessionState, Submit } from '../messages.ts';
import type { Expiry } from './expiry.ts';

/** A client's session on the SQL thread or a reader thread. Id 0 marks a temporary session for a single request. */
export abstract class SqlSession {
  readonly id: number;
  readonly counters = freshCounters();
  /** True if an explicit transaction is open. */
  inTransaction = false;
  /** Set while the session runs a migration that is written as a function rather than as an SQL script. */
  migration: SchemaTransaction | undefined;
  /** Called when an operator cancels the session's work, perhaps in the middle of a statement. */
  onCancel: (() => void) | undefined;
  /** True if the running statement or its transaction may use the space that a full disk keeps for deletions (N10). */
  mayUseReserve = false;
  /** The database version that the open transaction reads; undefined until its first statement that reads data. */
  base: Observed | undefined;
  /** Time on the clock at which the open transaction must end. */
  transactionDeadline = Number.POSITIVE_INFINITY;
  /** Time limits of the open transaction in ms: idle time, and total time. */
  idleMs = 0;
  totalMs = 0;
  idleTimer: Expiry | undefined;
  #totalTimer: Expiry | undefined;

  constructor(id: number) {
    this.id = id;
  }

  abstract get state(): SessionState;

  /** Call this before a statement runs. A deletion with an idempotency key or a lock may first need an internal table. */
  noteStatement({ kind, target }: Classification): void {
    this.mayUseReserve ||=
      kind === 'delete' ||
      kind === 'drop' ||
      (kind === 'create' && isInternalName(target?.name ?? ''));
  }

  /** Takes the limits of a transaction from the request that begins it. */
  setLimits({ transactionIdleMs, transactionTotalMs }: Submit, limits: Limits): void {
    this.idleMs = transactionIdleMs || limits.transactionIdleMs;
    this.totalMs = transactionTotalMs || limits.transactionTotalMs;
  }

  /** Sets a new time limit for the whole transaction, from now on. */
  limitTotal(totalMs: number, timer: Expiry): void {
    this.#totalTimer?.cancel();
    this.#totalTimer = timer;
    timer.set(totalMs);
    this.transactionDeadline = timer.deadline;
  }

  /** Ends a transaction whose time is over. Timers do this too, unless a statement holds the thread. */
  expire(nowMs: number): void {
    this.idleTimer?.check(nowMs);
    this.#totalTimer?.check(nowMs);
  }

  /** Forgets the transaction after it has ended in any way. */
  endTransaction(): void {
    this.inTransaction = false;
    this.base = undefined;
    this.transactionDeadline = Number.POSITIVE_INFINITY;
    this.idleTimer?.cancel();
    this.#totalTimer?.cancel();
  }
}
