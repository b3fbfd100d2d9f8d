/* The one definition of "the same result", for concurrent transactions and for those that the drop-in drivers resume after a failover. */
import { isBytes, type RequestFailure, type Value } from '../base/index.ts';
import {
  type ConnectionCounters,
  ExtensionRowsReader,
  readIntegerBigint,
  type StatementResult,
} from '../wire/index.ts';

/** What an application has learned from one statement. It has not seen what is undefined. */
export interface Shown {
  /** Code and message of the statement's error; '' = it has succeeded. */
  readonly error: string;
  /** Whether the error says that some of the statement's changes stay, as with OR FAIL. */
  readonly keepsChanges: boolean | undefined;
  rowsAffected: number | undefined;
  lastInsertRowid: bigint | undefined;
  counters: ConnectionCounters | undefined;
  /** The encoded batches of rows, with the names of the columns. */
  readonly rows: readonly Uint8Array[];
  /** Set if the application has given up all later rows. Only for rows in the format of the protocol extension. */
  rowsRead: number | undefined;
}

/** The part of a result that is not as it was. */
export type Difference = 'error' | 'rows' | 'rows-affected' | 'row-id';

/** Returns all that a statement shows. */
export function shownOf(
  result: Pick<StatementResult, 'rowsAffected' | 'counters'> & Pick<Shown, 'lastInsertRowid'>,
  rows: readonly Uint8Array[],
  failure?: Pick<RequestFailure, 'code' | 'message' | 'outcome'>,
): Shown {
  const { rowsAffected, lastInsertRowid, counters } = result;
  const error = failure === undefined ? '' : `${failure.code}: ${failure.message}`;
  const keepsChanges = failure && failure.outcome === 'unknown';
  return {
    error,
    keepsChanges,
    rowsAffected,
    lastInsertRowid,
    counters,
    rows,
    rowsRead: undefined,
  };
}

/** Returns how a second run differs in what the application has seen of the first; undefined = not at all. */
export function differenceOf(seen: Shown, again: Shown): Difference | undefined {
  if (seen.error !== again.error) return 'error';
  if (differs(seen.keepsChanges, again.keepsChanges)) return 'error';
  if (!areSameRows(seen, again)) return 'rows';
  if (differs(seen.rowsAffected, again.rowsAffected)) return 'rows-affected';
  if (differs(seen.counters?.changes, again.counters?.changes)) return 'rows-affected';
  if (differs(seen.counters?.totalChanges, again.counters?.totalChanges)) return 'rows-affected';
  if (differs(seen.lastInsertRowid, again.lastInsertRowid)) return 'row-id';
  if (differs(seen.counters?.lastInsertRowid, again.counters?.lastInsertRowid)) return 'row-id';
  return undefined;
}

function differs<T>(seen: T | undefined, again: T | undefined): boolean {
  return seen !== undefined && seen !== again;
}

function areSameRows({ rows, rowsRead }: Shown, again: Shown): boolean {
  if (areSameValues(rows, again.rows)) return true;
  if (rowsRead === undefined) return false;
  return areSameValues(firstValues(rows, rowsRead), firstValues(again.rows, rowsRead));
}

/** Returns the values of the first `count` rows, one row after another. */
function firstValues(batches: readonly Uint8Array[], count: number): Value[] {
  const reader = new ExtensionRowsReader(readIntegerBigint);
  const rows = batches.flatMap((batch) => reader.batch(batch));
  return rows.slice(0, count).flat();
}

function areSameValues(one: readonly Value[], other: readonly Value[]): boolean {
  return one.length === other.length && one.every((value, at) => isSameValue(value, other[at]));
}

function isSameValue(one: Value, other: Value): boolean {
  return isBytes(one) && isBytes(other) ? Buffer.compare(one, other) === 0 : Object.is(one, other);
}
