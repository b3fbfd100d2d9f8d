import {
  type Args,
  type BatchStatement,
  type BeginOptions,
  type CallOptions,
  changesData,
  countersOf,
  hasSafeDefaults,
  type ResultSet,
  type Row,
  type Transactional,
  type TransactionMode,
  type TransactionOptions,
} from '../../client/index.ts';
import { QuorateError, refuseOtherVersion } from '../../common/base/index.ts';
import { classify, type StatementKind } from '../../common/sql/index.ts';
import { AdapterTransaction } from './adapter-transaction.ts';
import {
  harmlessToRepeat,
  hasUnknownOutcome,
  isRepeatable,
  repeating,
  withDetails,
} from './failover.ts';
import { createMarkerTable, Marker } from './marker.ts';
import { checkOf } from './write-check.ts';

const CONTROL: ReadonlySet<StatementKind> = new Set(['begin', 'commit', 'rollback']);

export type BeginMode = NonNullable<TransactionOptions['mode']>;

/** Chooses where one attempt runs: on the database, or on a dedicated connection with the caller's settings. */
export type Route<D extends object = Row> = <T>(
  attempt: (on: Transactional<D>) => Promise<T>,
) => Promise<T>;

/**
 * A database as all adapters use it. A call that a failover has interrupted without effect is repeated. If `settles` is
 * true, each write is recorded by a `Marker`, so that this is known of every call while the cluster has a majority.
 *
 * The database's option `pipelined` applies only if the adapter's library `reportsFailedRollback` to the application,
 * since nothing else says that a transaction has read rows which were never committed (M30).
 */
export class AdapterDatabase<D extends object = Row> {
  readonly #database: Transactional<D>;
  readonly #settles: boolean;
  readonly #reportsFailedRollback: boolean;

  constructor(
    database: Transactional<D>,
    settles = hasSafeDefaults(database),
    reportsFailedRollback = false,
  ) {
    refuseOtherVersion(database, 'a database');
    this.#database = database;
    this.#settles = settles;
    this.#reportsFailedRollback = reportsFailedRollback;
  }

  /** Runs one statement outside a transaction. */
  execute(
    sql: string,
    args: Args | undefined,
    options: CallOptions,
    route?: Route<D>,
  ): Promise<ResultSet<D>> {
    return this.repeat(options, route, async (on) => {
      if (this.#settles && classify(sql).readsCounters() && countersOf(args) === undefined)
        throw countersLost();
      if (!changesData(sql)) return await on.execute(sql, args, options).catch(harmlessToRepeat);
      if (!this.#settles) return await on.execute(sql, args, options);
      const needsTransaction =
        classify(sql).hasReturning() || checkOf(this.#database, sql) !== undefined;
      const sent = needsTransaction ? undefined : await this.#inBatch(on, sql, args, options);
      return (
        sent ?? (await this.#inTransaction(on, options, (tx) => tx.execute(sql, args, options)))
      );
    });
  }

  batch(
    statements: readonly { readonly sql: string; readonly args?: Args }[],
    mode: TransactionMode | undefined,
    options: CallOptions,
    route?: Route<D>,
  ): Promise<ResultSet<D>[]> {
    const writes = mode !== 'read' && statements.some(({ sql }) => changesData(sql));
    // The client refuses a batch with BEGIN, COMMIT or ROLLBACK, which in a transaction would act on that transaction.
    const isRecorded =
      this.#settles && writes && !statements.some(({ sql }) => CONTROL.has(classify(sql).kind));
    return this.repeat(options, route, (on) =>
      isRecorded
        ? this.#inTransaction(on, options, (tx) => tx.batch(statements, options))
        : on.batch(statements, mode, options),
    );
  }

  async begin(
    mode: BeginMode,
    options: BeginOptions,
    route?: Route<D>,
  ): Promise<AdapterTransaction<D>> {
    if (mode === 'concurrent' && this.#settles) await createMarkerTable(this.#database);
    return await this.repeat(options, route, (on) =>
      this.#begin(on, mode, options).catch(harmlessToRepeat),
    );
  }

  async #begin(
    on: Transactional<D>,
    mode: BeginMode,
    options: BeginOptions,
  ): Promise<AdapterTransaction<D>> {
    const settlesOn = this.#settles ? this.#database : undefined;
    const begin: BeginOptions = { ...options, pipelined: this.#reportsFailedRollback };
    return new AdapterTransaction(await on.transaction(mode, begin), settlesOn);
  }

  /** Makes attempts of a call for as long as a failover ends them without effect. */
  repeat<T>(
    { signal }: CallOptions,
    route: Route<D> | undefined,
    attempt: (on: Transactional<D>) => Promise<T>,
  ): Promise<T> {
    return repeating(
      this.#database,
      isRepeatable,
      signal,
      () => route?.(attempt) ?? attempt(this.#database),
    );
  }

  /**
   * Sends a statement and its record in one request. That is enough if the statement's whole result is its two counters,
   * which the marker stores. Returns undefined, without any effect, if the marker is not ready for this.
   */
  #inBatch(
    on: Transactional<D>,
    sql: string,
    args: Args | undefined,
    options: CallOptions,
  ): Promise<ResultSet<D> | undefined> {
    return Marker.use(this.#database, async (marker) => {
      if (!marker.isEstablished) return undefined;
      const statements: BatchStatement[] = [{ sql, args }, marker.record];
      try {
        return (await on.batch(statements, 'write', options))[0];
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        if (error.outcome === 'unknown') {
          const settled = await marker.settle(this.#database, error);
          // After other statements, `changes()` is left over from an earlier one.
          const counters = classify(sql).isDml
            ? {}
            : { rowsAffected: 0, lastInsertRowid: undefined };
          return Object.assign(settled, counters, { rows: [] });
        }
        if (error.statementIndex === 1 && !error.retryable) return undefined;
        throw asSingleStatement(error);
      }
    });
  }

  /** Runs a write in a transaction, so that its result has arrived here before the commit, whose answer may be lost. */
  async #inTransaction<T>(
    on: Transactional<D>,
    { signal }: CallOptions,
    write: (transaction: AdapterTransaction<D>) => Promise<T>,
  ): Promise<T> {
    const transaction = await this.#begin(on, 'write', { signal }).catch(notCommitted);
    try {
      const result = await write(transaction).catch(notCommitted);
      await transaction.commit().catch((error: unknown) => {
        if (hasUnknownOutcome(error)) throw error;
        notCommitted(error);
      });
      return result;
    } finally {
      await transaction.handle.rollback();
    }
  }
}

/** Rethrows an error inside a transaction that will be rolled back. */
function notCommitted(error: unknown): never {
  if (!(error instanceof QuorateError) || error.outcome === 'rolled-back') throw error;
  throw withDetails(error, { outcome: 'rolled-back', cause: error });
}

/** The application has sent one statement, so its error must not look like that of a batch. */
function asSingleStatement(error: QuorateError): QuorateError {
  if (error.statementIndex === undefined) return error;
  return withDetails(error, { statementIndex: undefined });
}

export function countersLost(): QuorateError {
  return new QuorateError(
    'SESSION_STATE',
    'last_insert_rowid(), changes() and total_changes() of an earlier statement are not kept outside a transaction: use the result of that statement, or run both in one transaction',
    { outcome: 'rolled-back' },
  );
}
