/**
 * A connector for db0, and with it for Nitro and Nuxt.
 * @module quorate/db0
 */
import type { AnyDatabase, PlainRow } from '../../client/public.ts';
import { asNumber, toArguments } from '../connection.ts';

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
  getInstance(): AnyDatabase;
  exec(sql: string): Promise<{ readonly success: true }>;
  prepare(sql: string): Statement;
}

/**
 * Connects db0, and with it Nitro and Nuxt, to a database. `dispose()` of db0 leaves the database open.
 * @example const db = createDatabase(quorateConnector({ database: node.database('app') }));
 */
export function quorateConnector({
  database,
}: {
  readonly database: AnyDatabase;
}): QuorateConnector {
  return {
    name: 'quorate',
    dialect: 'sqlite',
    getInstance: () => database,
    async exec(sql) {
      await database.executeMultiple(sql);
      return { success: true };
    },
    prepare: (sql) => prepared(database, sql),
  };
}

const PLAIN = { rows: 'plain' } as const;

function prepared(database: AnyDatabase, sql: string): Statement {
  const statement: Statement = {
    bind: (...params) => ({
      bind: statement.bind,
      all: () => statement.all(...params),
      run: () => statement.run(...params),
      get: () => statement.get(...params),
    }),
    all: async (...params) => await database.query(sql, toArguments(params), PLAIN),
    get: async (...params) => await database.first(sql, toArguments(params), PLAIN),
    run: async (...params) => {
      const result = await database.execute(sql, toArguments(params), PLAIN);
      const { rowsAffected: changes, lastInsertRowid, rows } = result;
      return { success: true, changes, lastInsertRowid: asNumber(lastInsertRowid), rows };
    },
  };
  return statement;
}
