import { utf8 } from '../../../common/base/index.ts';
import type { Connection } from '../connections/connection.ts';
import { FUNCTION, type Pointer } from '../wasm/sqlite-exports.ts';
import type { SqlFunction, SqliteLibrary } from '../wasm/sqlite-library.ts';

type Connections = ReadonlyMap<Pointer, Connection>;

/** A client that does not know its total sends a negative one. */
const UNKNOWN_TOTAL =
  'total_changes() is not known once a concurrent transaction has written on this connection, because its triggers and cascades ran again at the commit: use changes(), or another connection';
const MISUSED_RESULTS =
  'quorate_batch_results() works only in a write batch, with a key of 32 bytes';
const MISUSED_CHECK = 'quorate_check_results() works only in a write batch';
const REFUSED_RESULTS =
  'quorate_check_results(): the results of this batch, or of an earlier one of its round, are too large to store: run it in a transaction';

/**
 * Returns versions of SQL's changes() and total_changes() that count per session, as sessions share connections (M11).
 * last_insert_rowid() is not replaced but set to the session's value before each statement, so triggers see it too.
 */
export function counterFunctions(library: SqliteLibrary, connections: Connections): SqlFunction[] {
  const { exports } = library;
  const unknown = library.allocateText(UNKNOWN_TOTAL);
  const counter = (name: string, answer: (connection: Connection) => bigint): SqlFunction =>
    library.sqlFunction(name, 0, FUNCTION.innocuous, (context) => {
      const connection = connections.get(exports.sqlite3_user_data(context));
      const value = connection === undefined ? 0n : answer(connection);
      if (value < 0n) exports.sqlite3_result_error(context, unknown, -1);
      else exports.sqlite3_result_int64(context, value);
    });
  return [
    counter('changes', (connection) => connection.sessionChanges()),
    counter('total_changes', (connection) => connection.sessionTotalChanges()),
  ];
}

/** Returns the SQL function quorate_changes(INDEX, TABLES), which tells which tables changed since a log index. */
export function changesFunction(library: SqliteLibrary, connections: Connections): SqlFunction {
  const { exports } = library;
  return library.sqlFunction('quorate_changes', 2, FUNCTION.directOnly, (context, values) => {
    const { pin, hooks } = connections.get(exports.sqlite3_user_data(context))?.file ?? {};
    const argument = (i: number): string =>
      library.text(exports.sqlite3_value_text(library.words[values + i]));
    const [after, tables] = [Number(argument(0)), argument(1)];
    const answer = pin && hooks?.changes?.(pin.version.change, after, tables);
    // If the changed tables cannot be determined now, the SQL function returns NULL, and the client asks again.
    if (answer !== undefined) library.answer(context, 'text', utf8(answer));
  });
}

/** Returns the SQL function quorate_batch_results(KEY), which gives the encrypted results of its batch so far. */
export function batchResultsFunction(
  library: SqliteLibrary,
  connections: Connections,
): SqlFunction {
  const { exports } = library;
  const misused = library.allocateText(MISUSED_RESULTS);
  return library.sqlFunction('quorate_batch_results', 1, FUNCTION.directOnly, (context, values) => {
    const connection = connections.get(exports.sqlite3_user_data(context));
    const argument = library.words[values];
    const start = exports.sqlite3_value_blob(argument);
    const end = start + exports.sqlite3_value_bytes(argument);
    const results = connection?.batchResults?.encrypted(library.bytes.subarray(start, end));
    if (results === undefined) exports.sqlite3_result_error(context, misused, -1);
    else library.answer(context, 'blob', results);
  });
}

/** Returns the SQL function quorate_check_results(ROUND), which fails unless the results of its batch may be stored. */
export function checkResultsFunction(
  library: SqliteLibrary,
  connections: Connections,
): SqlFunction {
  const { exports } = library;
  const misused = library.allocateText(MISUSED_CHECK);
  const refused = library.allocateText(REFUSED_RESULTS);
  return library.sqlFunction('quorate_check_results', 1, FUNCTION.directOnly, (context, values) => {
    const results = connections.get(exports.sqlite3_user_data(context))?.batchResults;
    const round = exports.sqlite3_value_int64(library.words[values]);
    if (results === undefined) exports.sqlite3_result_error(context, misused, -1);
    else if (!results.mayBeStored(round)) exports.sqlite3_result_error(context, refused, -1);
  });
}
