/**
 * A connector for db0, and with it for Nitro and Nuxt.
 * @module quorate/db0
 */

import { type StatementContext, withContext } from '../../client/index.ts';
import type { AnyDatabase, PlainRow } from '../../client/public.ts';
import {
  AdapterDatabase,
  asNumber,
  boundArguments,
  checkAdapterOptions,
  executeScript,
  spreadParameters,
} from '../connection/index.ts';

/** A parameter value, as db0 defines it. */
export type Primitive = string | number | boolean | undefined | null;

export interface RunResult {
  readonly success: true;
  readonly changes: number;
  /** Rowid of the last inserted row: a number, or a bigint if a number would lose precision. */
  readonly lastInsertRowid: number | bigint | undefined;
  /** Rows of the result. `run` returns them because db0 also calls it for queries that begin with WITH or VALUES. */
  readonly rows: PlainRow[];
}

export interface BoundStatement {
  bind(...params: Primitive[]): BoundStatement;
  all(): Promise<PlainRow[]>;
  run(): Promise<RunResult>;
  get(): Promise<PlainRow | undefined>;
}

export interface Statement {
  bind(...params: Primitive[]): BoundStatement;
  all(...params: Primitive[]): Promise<PlainRow[]>;
  run(...params: Primitive[]): Promise<RunResult>;
  get(...params: Primitive[]): Promise<PlainRow | undefined>;
}

/** A connector that matches db0's `Connector` type. */
export interface QuorateConnector {
  readonly name: 'quorate';
  readonly dialect: 'sqlite';
  /** All callers share the connector, so a transaction that one began would include the statements of others. */
  readonly capabilityOverrides: { readonly transactions: false };
  getInstance(): AnyDatabase;
  exec(sql: string): Promise<{ readonly success: true }>;
  prepare(sql: string): Statement;
}

export interface QuorateConnectorConfig {
  readonly database: AnyDatabase;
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

/**
 * Connects db0, and with it Nitro and Nuxt, to a database. `dispose()` of db0 leaves the database open.
 * @example const db = createDatabase(quorateConnector({ database: node.database('app') }));
 */
export function quorateConnector(config: QuorateConnectorConfig): QuorateConnector {
  checkAdapterOptions('quorateConnector()', config);
  const { database, settleOutcomes, driverDefaults } = config;
  const statements = new AdapterDatabase(database, settleOutcomes);
  return {
    name: 'quorate',
    dialect: 'sqlite',
    capabilityOverrides: { transactions: false },
    getInstance: () => database,
    async exec(sql) {
      await executeScript(database, sql, settleOutcomes, driverDefaults);
      return { success: true };
    },
    prepare: (sql) => prepared(statements, sql, driverDefaults),
  };
}

const PLAIN = { rows: 'plain' } as const;

function prepared(
  database: AdapterDatabase<PlainRow>,
  sql: string,
  driverDefaults?: boolean,
): Statement {
  const execute = (params: Primitive[], context?: StatementContext) =>
    database.execute(
      sql,
      withContext(boundArguments(sql, spreadParameters(sql, params), driverDefaults), context),
      PLAIN,
    );
  const statement: Statement = {
    bind: (...params) => ({
      bind: statement.bind,
      all: () => statement.all(...params),
      run: () => statement.run(...params),
      get: () => statement.get(...params),
    }),
    all: async (...params) => (await execute(params)).rows,
    get: async (...params) => (await execute(params, { firstRowOnly: true })).rows.at(0),
    run: async (...params) => {
      const { rowsAffected: changes, lastInsertRowid, rows } = await execute(params);
      return { success: true, changes, lastInsertRowid: asNumber(lastInsertRowid), rows };
    },
  };
  return statement;
}
