import { utf8 } from '../../common/base/index.ts';
import type { Connection } from './connection.ts';
import { FUNCTION, type Pointer } from './sqlite-exports.ts';
import type { SqlFunction, SqliteLibrary } from './sqlite-library.ts';

type Connections = ReadonlyMap<Pointer, Connection>;

/**
 * Returns changes() and total_changes() for the session (M11). last_insert_rowid() needs no replacement: the connection
 * gets the session's value before each statement, so that the function is also right inside triggers.
 */
export function counterFunctions(library: SqliteLibrary, connections: Connections): SqlFunction[] {
  const { exports } = library;
  const counter = (name: string, answer: (connection: Connection) => bigint): SqlFunction =>
    library.sqlFunction(name, 0, FUNCTION.innocuous, (context) => {
      const connection = connections.get(exports.sqlite3_user_data(context));
      exports.sqlite3_result_int64(context, connection === undefined ? 0n : answer(connection));
    });
  return [
    counter('changes', (connection) => connection.sessionChanges()),
    counter('total_changes', (connection) => connection.sessionTotalChanges()),
  ];
}

/** Returns quorate_changes(INDEX, TABLES), which only connections with the hook `changes` get. */
export function changesFunction(library: SqliteLibrary, connections: Connections): SqlFunction {
  const { exports } = library;
  return library.sqlFunction('quorate_changes', 2, FUNCTION.directOnly, (context, values) => {
    const { pin, hooks } = connections.get(exports.sqlite3_user_data(context))?.file ?? {};
    const argument = (i: number): string =>
      library.text(exports.sqlite3_value_text(library.words[values + i]));
    const [after, tables] = [Number(argument(0)), argument(1)];
    const answer = pin && hooks?.changes?.(pin.version.change, after, tables);
    // Without an answer the function returns NULL, which tells the client to ask again.
    if (answer !== undefined) library.answer(context, 'text', utf8(answer));
  });
}
