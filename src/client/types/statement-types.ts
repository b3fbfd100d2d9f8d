// The public types of what a statement takes and returns: parameters, rows and results.
import type {
  LogIndex,
  NodeId,
  TemporalInstant,
  TemporalPlainDate,
  Value,
} from '../../common/base/public.ts';

/**
 * A value that can be bound to a parameter. Booleans become 1 and 0, buffers become blobs, and a `Float32Array` becomes
 * a vector blob. A `Date` or a `Temporal.Instant` becomes a string in the format that the option `dates` chooses, and a
 * `Temporal.PlainDate` one such as `2027-03-01`.
 */
export type InValue =
  Value | boolean | Date | TemporalInstant | TemporalPlainDate | ArrayBuffer | Float32Array;

/**
 * How a `Date` or a `Temporal.Instant` is bound, always in UTC. Strings of different formats do not compare by time.
 * - 'iso': `2026-12-20T09:00:00.000Z`
 * - 'sqlite': `2026-12-20 09:00:00`, like CURRENT_TIMESTAMP and datetime(). Milliseconds follow unless they are 0
 */
export type DateFormat = 'iso' | 'sqlite';

/**
 * Positional parameters, or named ones with or without the prefix of the placeholder. Each placeholder needs a value,
 * which is null for an SQL NULL. A statement that lacks one is refused with the code PARAMETERS.
 */
export type Args = readonly InValue[] | Readonly<Record<string, InValue>> | NamedObject;

/**
 * Named parameters in an object whose type is an interface, which TypeScript does not accept as a Record. Its values
 * are checked at run time. The `never` properties rule out arrays, dates, maps, buffers and functions.
 */
export type NamedObject = object & {
  readonly [Symbol.iterator]?: never;
  readonly [Symbol.toPrimitive]?: never;
  readonly [Symbol.toStringTag]?: never;
  readonly [Symbol.hasInstance]?: never;
};

/** An SQL string, or an object with SQL and its arguments, such as the result of the `sql` template tag. */
export type Statement = string | { readonly sql: string; readonly args?: Args | undefined };

/** One statement of a batch: a `Statement`, or a pair of SQL and parameters. */
export type BatchStatement = Statement | readonly [sql: string, args?: Args | undefined];

/**
 * A row has an own enumerable property for each column name. Indices, an iterator over all values and `length` are on
 * the prototype, which all rows of a statement share. Some column names need care:
 * - a column named `length` or named by a number hides that property: in `select a, b as "0"`, `row[0]` is `b`. The
 *   iterator always yields all values in order, and the result's `columns` gives their number
 * - if several columns have the same name, the name refers to the first; the others are reached by index
 */
export interface Row {
  readonly length: number;
  [Symbol.iterator](): IterableIterator<Value>;
  [index: number]: Value;
  [name: string]: Value;
}

/**
 * A row with the option `rows: 'plain'`: an object with only its columns. React's server components, SvelteKit and Nuxt
 * can serialise it, and `node:assert` can compare it. If several columns have the same name, the first keeps the name,
 * and the others become `name:1`, `name:2`, as SQLite names them in a subquery.
 */
export interface PlainRow {
  [name: string]: Value;
}

/** Row format: 'indexed' gives `Row`, 'plain' gives `PlainRow`. */
export type RowForm = 'indexed' | 'plain';

/** Options that select plain rows. Overloads use this type to return `PlainRow`. */
export interface PlainRows {
  readonly rows: 'plain';
}

/** The node that executed a statement. */
export interface ExecutedBy {
  readonly id: NodeId;
  /** HOST:PORT that the node advertises. */
  readonly address: string;
}

/** The result of a statement. */
export interface ResultSet<R = Row> {
  /** Names of the columns. */
  readonly columns: string[];
  /** Declared types of the columns; '' for expressions. */
  readonly columnTypes: string[];
  readonly rows: R[];
  /** Number of rows that the statement inserted, updated or deleted. */
  readonly rowsAffected: number;
  /**
   * Id of the row that the statement inserted; 0 if it only changed other rows, undefined if it changed nothing. Reading
   * it throws if a [concurrent transaction](docs/build/concurrent-transactions.md#keys-that-let-transactions-overlap) does not know it.
   */
  readonly lastInsertRowid: bigint | undefined;
  /** Raft log index of a write, or of the state that a read has seen; 0 if the server does not report it. */
  readonly index: LogIndex;
  readonly executedBy: ExecutedBy;
  /** Returns plain data for JSON, with 64-bit integers as strings and blobs as base64. */
  toJSON(): unknown;
}
