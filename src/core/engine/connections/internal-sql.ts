import type { Value } from '../../../common/base/index.ts';
import type { Statement } from '../statements/statement.ts';
import type { Connection } from './connection.ts';

/** A statement with ?1, ?2 … for its values, or a template that has the values in their places. */
type SqlText = string | TemplateStringsArray;

/** Runs Quorate's own SQL on a connection: short statements with few rows. */
export class InternalSql {
  readonly connection: Connection;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  /** Runs a write transaction that may change internal tables. Rolls back if `run` throws or `commits` is false. */
  transaction<T>(run: () => T, commits = true): T {
    const { connection } = this;
    connection.privileged = true;
    connection.execute('BEGIN IMMEDIATE');
    try {
      const result = run();
      if (commits) connection.execute('COMMIT');
      return result;
    } finally {
      if (!connection.autocommit) connection.execute('ROLLBACK');
    }
  }

  /** Runs a user's statements, without the privilege to change Quorate's internal tables. */
  asUser<T>(run: (connection: Connection) => T): T {
    const { connection } = this;
    connection.privileged = false;
    try {
      return run(connection);
    } finally {
      connection.privileged = true;
    }
  }

  /** Returns all rows of one statement. Throws SQLite's errors. */
  rows(sql: SqlText, ...values: Value[]): Value[][] {
    const text =
      typeof sql === 'string' ? sql : sql.reduce((before, piece, i) => `${before}?${i}${piece}`);
    const statement = this.connection.prepareAsIs(text);
    if (statement === undefined) return [];
    try {
      for (const [i, value] of values.entries()) statement.bind(i + 1, value);
      const rows: Value[][] = [];
      while (statement.step()) rows.push(rowOf(statement));
      return rows;
    } finally {
      statement.release();
    }
  }

  /** Returns the rows of a query as strings. Values that are not text, such as NULL, become ''. */
  texts(sql: SqlText, ...values: Value[]): string[][] {
    return this.rows(sql, ...values).map((row) => row.map(text));
  }

  first(sql: SqlText, ...values: Value[]): Value[] | undefined {
    return this.rows(sql, ...values)[0];
  }

  has(sql: SqlText, ...values: Value[]): boolean {
    return this.first(sql, ...values) !== undefined;
  }

  /** Returns the first column of the first row as a number; 0 if there is no row. */
  count(sql: SqlText, ...values: Value[]): number {
    return Number(this.first(sql, ...values)?.[0] ?? 0);
  }
}

/** Runs `experiment` inside the open transaction, and rolls back whatever it has changed. */
export function inSavepoint<T>({ connection }: InternalSql, experiment: () => T): T {
  connection.execute('savepoint experiment');
  try {
    return experiment();
  } finally {
    // Some errors roll back the whole transaction, and the savepoint with it.
    if (!connection.autocommit) connection.execute('rollback to experiment; release experiment');
  }
}

export function rowOf(statement: Statement): Value[] {
  const row: Value[] = [];
  for (let i = 0; i < statement.columnCount; i++) row.push(statement.value(i));
  return row;
}

/** Returns the value if it is text, and '' otherwise. */
export function text(value: Value | undefined): string {
  return typeof value === 'string' ? value : '';
}
