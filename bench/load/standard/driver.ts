export type Dialect = 'sqlite' | 'postgres';
export type Value = number | string;
/** PostgreSQL's client returns large integers as strings. */
export type ResultRow = Readonly<Record<string, Value>>;

/** Runs a statement with SQLite's placeholders, and resolves to its rows. */
export type RowQuery = (sql: string, values: readonly Value[]) => Promise<readonly ResultRow[]>;

/** How the standard workloads send SQL to a database. */
export interface SqlDriver {
  readonly dialect: Dialect;
  readonly query: RowQuery;
  /** Rolls back if `run` throws. After a conflict, it may call `run` again. */
  transaction(kind: 'read' | 'write', run: (query: RowQuery) => Promise<void>): Promise<void>;
}

export interface Driver extends SqlDriver {
  /** Loads the copy of Drizzle that the adapter uses. Drizzle is slower with the tables of another copy. */
  readonly require: NodeJS.Require;
  /** The module whose `drizzle` opens the database, and the options for that call. */
  readonly drizzle: { readonly module: string; readonly options: object };
}

/** Runs a transaction on one connection, with SQL's own statements. */
export async function transactionOn(
  query: RowQuery,
  begin: string,
  run: (query: RowQuery) => Promise<void>,
): Promise<void> {
  await query(begin, []);
  try {
    await run(query);
  } catch (error) {
    await query('rollback', []);
    throw error;
  }
  await query('commit', []);
}
