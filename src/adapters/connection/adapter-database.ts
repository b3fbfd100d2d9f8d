import {
  type Args,
  type BeginOptions,
  type CallOptions,
  changesData,
  countersOf,
  isOwnHandle,
  type ResultSet,
  type Row,
  type Transactional,
  type TransactionMode,
  type TransactionOptions,
  withUndoneNote,
} from '../../client/index.ts';
import { QuorateError, refuseOtherVersion } from '../../common/base/index.ts';
import { classify, type StatementKind } from '../../common/sql/index.ts';
import { AdapterTransaction } from './adapter-transaction.ts';
import {
  harmlessToRepeat,
  hasUnknownOutcome,
  isRepeatable,
  notCommitted,
  repeating,
  withDetails,
} from './failover.ts';
import { createMarkerTable } from './marker.ts';
import { settledWrite } from './settled-write.ts';
import { checkOf } from './write-check.ts';
import { type Place, writeOrderOf } from './write-order.ts';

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
    settles = isOwnHandle(database),
    reportsFailedRollback = false,
  ) {
    refuseOtherVersion(database, 'a database');
    this.#database = database;
    this.#settles = settles;
    this.#reportsFailedRollback = reportsFailedRollback;
  }

  /** Runs one statement outside a transaction. */
  async execute(
    sql: string,
    args: Args | undefined,
    options: CallOptions,
    route?: Route<D>,
  ): Promise<ResultSet<D>> {
    if (this.#settles && classify(sql).readsCounters() && countersOf(args) === undefined)
      throw countersLost();
    const run = (on: Transactional<D>): Promise<ResultSet<D>> => on.execute(sql, args, options);
    if (!changesData(sql))
      return await this.repeat(options, route, (on) => run(on).catch(harmlessToRepeat));
    if (!this.#settles) return await this.repeat(options, route, run);
    return await this.#inOrder(options, route, (on, place) =>
      this.#settled(on, place, sql, args, options).catch((error: unknown) => {
        throw withUndoneNote(error, sql);
      }),
    );
  }

  async #settled(
    on: Transactional<D>,
    place: Place,
    sql: string,
    args: Args | undefined,
    options: CallOptions,
  ): Promise<ResultSet<D>> {
    const results = await settledWrite(this.#database, on, place, {
      statements: [{ sql, args }],
      options,
      isChecked: checkOf(this.#database, sql) !== undefined,
      inTransaction: (locked) =>
        this.#inTransaction(on, options, locked, async (tx) => [
          await tx.execute(sql, args, options),
        ]),
    }).catch(asSingleStatement);
    return results[0];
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
    if (!isRecorded)
      return this.repeat(options, route, (on) => on.batch(statements, mode, options));
    return this.#inOrder(options, route, (on, place) =>
      settledWrite(this.#database, on, place, {
        statements,
        options,
        isChecked: false,
        inTransaction: (locked) =>
          this.#inTransaction(on, options, locked, (tx) => tx.batch(statements, options)),
      }),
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

  /** Like `repeat`, for a settled write. No later one overtakes it between its attempts. */
  async #inOrder<T>(
    options: CallOptions,
    route: Route<D> | undefined,
    attempt: (on: Transactional<D>, place: Place) => Promise<T>,
  ): Promise<T> {
    const order = writeOrderOf(this.#database);
    const place = order.enter();
    try {
      return await this.repeat(options, route, (on) => attempt(on, place));
    } finally {
      order.leave(place);
    }
  }

  /** Runs a write in a transaction, so that its result has arrived here before the commit, whose answer may be lost. */
  async #inTransaction<T>(
    on: Transactional<D>,
    { signal }: CallOptions,
    locked: () => void,
    write: (transaction: AdapterTransaction<D>) => Promise<T>,
  ): Promise<T> {
    const transaction = await this.#begin(on, 'write', { signal }).catch(notCommitted);
    try {
      locked();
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

/** The application has sent one statement, so its error must not look like that of a batch. */
function asSingleStatement(error: unknown): never {
  if (!(error instanceof QuorateError) || error.statementIndex === undefined) throw error;
  throw withDetails(error, { statementIndex: undefined });
}

export function countersLost(): QuorateError {
  return new QuorateError(
    'SESSION_STATE',
    'last_insert_rowid(), changes() and total_changes() of an earlier statement are not kept outside a transaction: use the result of that statement, or run both in one transaction',
    { outcome: 'rolled-back' },
  );
}
