import type { AnyDatabase, PlainRow } from '../../client/public.ts';
import {
  AdapterDatabase,
  checkAdapterOptions,
  executeScript,
  harmlessToRepeat,
  type Route,
} from '../connection/index.ts';
import { LibsqlError, translated } from './libsql-errors.ts';
import { executeOn, libsqlTransaction } from './libsql-transaction.ts';
import type {
  Client,
  InArgs,
  InStatement,
  IntMode,
  ResultSet,
  Transaction,
  TransactionMode,
} from './libsql-types.ts';
import { optionsFor, Result } from './results.ts';
import { toStatement, type ValueRules } from './statements.ts';

export interface Config {
  readonly database: AnyDatabase;
  /** Type of integers in results: 'number', 'bigint' or 'string'. Default 'number'. */
  readonly intMode?: IntMode | undefined;
  /**
   * Whether a write whose answer is lost in a failover finds out what became of it, instead of failing with an unknown
   * outcome. Each commit then also updates a row of an internal table. Default true.
   */
  readonly settleOutcomes?: boolean | undefined;
  /**
   * Whether every number is bound as a float, as `better-sqlite3` and libSQL do, so that `7 / ?` with 2 gives 3.5.
   * Set it when you move an existing application, and do not change it afterwards. Default false.
   */
  readonly driverDefaults?: boolean | undefined;
}

interface LibrarySettings {
  /** See `ValueRules`. */
  readonly checkArguments?: ((args: InArgs) => void) | undefined;
  /** See `AdapterDatabase`. */
  readonly reportsFailedRollback: boolean;
}

const INT_MODES: readonly unknown[] = ['number', 'bigint', 'string'];

/**
 * Wraps a Quorate database in a client with the same API as `@libsql/client`. Throws TypeError.
 * @example
 * const client = createClient({ database: node.database('app') });
 * const { rows } = await client.execute('select * from item where id = ?', [1]);
 */
export function createClient(config: Config): Client {
  // Applications end a libSQL transaction with `close()`, which cannot report anything.
  return openClient(config, { reportsFailedRollback: false });
}

/** Like `createClient`, for a library that is built on libSQL's client. */
export function openClient(
  config: Config,
  { reportsFailedRollback, checkArguments }: LibrarySettings,
): Client {
  if (typeof config?.database?.execute !== 'function') {
    throw new TypeError(
      'createClient takes { database }, not a URL: pass the result of node.database() or connect()',
    );
  }
  checkAdapterOptions('createClient()', config, ['intMode']);
  const { database, intMode = 'number', driverDefaults = false } = config;
  if (!INT_MODES.includes(intMode)) {
    throw new TypeError(`intMode must be "number", "bigint" or "string", not "${intMode}"`);
  }
  return new LibsqlClient(
    database,
    { intMode, driverDefaults, checkArguments },
    config.settleOutcomes,
    reportsFailedRollback,
  );
}

class LibsqlClient implements Client {
  readonly #database: AnyDatabase;
  readonly #statements: AdapterDatabase<PlainRow>;
  readonly #rules: ValueRules;
  readonly #settles: boolean | undefined;
  readonly #transactions = new Set<Transaction>();
  readonly protocol = 'quorate';
  closed = false;

  constructor(
    database: AnyDatabase,
    rules: ValueRules,
    settleOutcomes: boolean | undefined,
    reportsFailedRollback: boolean,
  ) {
    this.#database = database;
    this.#statements = new AdapterDatabase(database, settleOutcomes, reportsFailedRollback);
    this.#rules = rules;
    this.#settles = settleOutcomes;
  }

  #checkOpen(): void {
    if (this.closed) throw new LibsqlError('the client is closed', 'CLIENT_CLOSED');
  }

  async execute(statement: InStatement, args?: InArgs): Promise<ResultSet> {
    this.#checkOpen();
    return executeOn(
      this.#statements,
      toStatement(this.#rules, statement, args),
      this.#rules.intMode,
    );
  }

  async batch(
    statements: Array<InStatement | [string, InArgs?]>,
    mode?: TransactionMode,
  ): Promise<ResultSet[]> {
    this.#checkOpen();
    const batch = statements.map((statement) => toStatement(this.#rules, statement));
    const results = await translated(
      this.#statements.batch(batch, mode, optionsFor(this.#rules.intMode)),
    );
    return results.map((result) => new Result(result, this.#rules.intMode));
  }

  async migrate(statements: InStatement[]): Promise<ResultSet[]> {
    this.#checkOpen();
    const batch = statements.map((statement) => toStatement(this.#rules, statement));
    if (batch.length === 0) return [];
    // A dedicated connection ends with its leader, so each attempt needs its own.
    const withoutForeignKeys: Route<PlainRow> = async (attempt) => {
      const connection = await this.#database.connection();
      try {
        await connection.execute('PRAGMA foreign_keys = OFF').catch(harmlessToRepeat);
        return await attempt(connection);
      } finally {
        await connection.close();
      }
    };
    const results = await translated(
      this.#statements.batch(batch, 'write', optionsFor(this.#rules.intMode), withoutForeignKeys),
    );
    return results.map((result) => new Result(result, this.#rules.intMode));
  }

  async transaction(mode: TransactionMode | 'concurrent' = 'write'): Promise<Transaction> {
    this.#checkOpen();
    const begun = await translated(this.#statements.begin(mode, { rows: 'plain' }));
    const transaction = libsqlTransaction(begun, this.#rules);
    for (const other of this.#transactions) if (other.closed) this.#transactions.delete(other);
    this.#transactions.add(transaction);
    if (this.closed) transaction.close();
    return transaction;
  }

  async executeMultiple(sql: string): Promise<void> {
    this.#checkOpen();
    await translated(executeScript(this.#database, sql, this.#settles, this.#rules.driverDefaults));
  }

  async sync(): Promise<undefined> {
    this.#checkOpen();
    await translated(this.#database.query('select 1', [], { consistency: 'linearizable' }));
  }

  close(): void {
    this.closed = true;
    for (const transaction of this.#transactions) transaction.close();
    this.#transactions.clear();
  }

  reconnect(): void {
    this.close();
    this.closed = false;
  }
}
