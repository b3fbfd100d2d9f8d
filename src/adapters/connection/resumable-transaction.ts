import {
  type Args,
  type BatchStatement,
  type CallOptions,
  type CollectOptions,
  type ResultSet,
  type Transaction,
  type Transactional,
  wasIdle,
} from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { AdapterTransaction } from './adapter-transaction.ts';
import type { ExternalStatements } from './external-statements.ts';
import { isRepeatable } from './failover.ts';
import { mayChangeState } from './session-state.ts';
import { TransactionRecord } from './transaction-record.ts';

const RERUNS_MAX = 5;

/**
 * A transaction that outlasts a failover if its statements, run again on the new leader, give the same results. The
 * application would then have done the same there, so it is as if the transaction had begun after the failover.
 * Otherwise the interrupted call fails with its own error, and `handle` stays the one that was rolled back.
 */
export class ResumableTransaction extends AdapterTransaction {
  readonly #begin: () => Promise<AdapterTransaction>;
  /** Undefined once the transaction cannot be resumed. */
  #record: TransactionRecord | undefined = new TransactionRecord();
  #runningCalls = 0;
  #reruns = 0;

  /** `begin` begins another transaction like that of `handle`. */
  constructor(
    handle: Transaction,
    settlesOn: Transactional,
    begin: () => Promise<AdapterTransaction>,
  ) {
    super(handle, settlesOn);
    this.#begin = begin;
  }

  override async execute(
    sql: string,
    args: Args = [],
    options?: CollectOptions,
  ): Promise<ResultSet> {
    // The connection would give the new transaction this state from its beginning.
    if (mayChangeState(sql)) this.stopRecording();
    // A second run must show all its rows.
    const { overflow, ...repeatable } = options ?? {};
    const statement = this.#record?.add(sql, args, repeatable);
    if (statement === undefined) return await super.execute(sql, args, options);
    try {
      const result = await this.#outlasting(() => super.execute(sql, statement.args, options));
      this.#record?.answered(statement, result);
      return result;
    } catch (error) {
      if (this.handle.closed || !(error instanceof QuorateError)) this.stopRecording();
      else this.#record?.answered(statement, error);
      throw error;
    } finally {
      if (this.#record?.isTooLarge === true || overflow?.hasRows === true) this.stopRecording();
    }
  }

  override noteExternal(statements: ExternalStatements): void {
    super.noteExternal(statements);
    this.#record?.addExternal(statements);
    if (this.#record?.isTooLarge === true) this.stopRecording();
  }

  override batch(
    statements: readonly BatchStatement[],
    options?: CallOptions,
  ): Promise<ResultSet[]> {
    this.stopRecording();
    return super.batch(statements, options);
  }

  override executeMultiple(sql: string, options?: CallOptions): Promise<void> {
    this.stopRecording();
    return super.executeMultiple(sql, options);
  }

  override async commit(): Promise<void> {
    try {
      await this.#outlasting(() => super.commit());
    } finally {
      this.stopRecording();
    }
  }

  override stopRecording(): void {
    this.#record = undefined;
  }

  async #outlasting<T>(call: () => Promise<T>): Promise<T> {
    this.#runningCalls++;
    try {
      for (;;) {
        try {
          return await call();
        } catch (error) {
          if (!this.handle.closed) throw error;
          if (hasLostLeader(error) && (await this.#resume())) continue;
          this.stopRecording();
          throw error;
        }
      }
    } finally {
      this.#runningCalls--;
    }
  }

  /** Several interrupted calls could not be kept in their order. */
  #mayResume(): boolean {
    return this.#record !== undefined && this.#runningCalls === 1;
  }

  /** Returns whether the transaction is open again. */
  async #resume(): Promise<boolean> {
    while (this.#mayResume() && this.#reruns++ < RERUNS_MAX) {
      const next = await this.#begin().catch(() => undefined);
      if (next === undefined) return false;
      try {
        const isSame = await this.#record?.rerunIn(next.handle);
        // The application may have rolled back or made another call meanwhile.
        if (isSame !== true || !this.#mayResume()) return false;
        this.continueIn(next.handle);
        return true;
      } catch (error) {
        if (!hasLostLeader(error)) return false;
      } finally {
        if (this.handle !== next.handle) await next.abandon();
      }
    }
    return false;
  }
}

/** A transaction that was rolled back for keeping others waiting must not come back. */
function hasLostLeader(error: unknown): boolean {
  return error instanceof QuorateError && isRepeatable(error) && !wasIdle(error);
}
