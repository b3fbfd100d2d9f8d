import { QuorateError, SQLITE } from '../../../common/base/index.ts';
import type { PageSource } from '../../pages/index.ts';
import type { Execution } from '../execution.ts';
import type { DoubleQuotes } from './exact-names.ts';
import type { Statement } from './statement.ts';

/** A connection that compiles statements as they are written, for whichever schema SQLite has loaded. */
export interface PlainConnection extends Execution {
  /** True once the connection may have temporary objects or attached databases. */
  readonly hasSessionState: boolean;
  prepareAsIs(sql: string, quotes?: DoubleQuotes): Statement | undefined;
  prepareAtAsIs(text: Uint8Array, offset: number, quotes: DoubleQuotes): Statement | undefined;
  /** Discards the parsed schema and the cached statements. SQLite parses the schema again when it next needs it. */
  forgetSchema(): void;
  /** Opens another connection of the same engine, which refuses statements that would leave state in it. */
  openHelper(source: PageSource): PlainConnection;
  close(): void;
}

/** Compiles one statement of a caller on the given connection. */
export type Compile = (on: PlainConnection, quotes: DoubleQuotes) => Statement | undefined;

/** Runs statements past the authorizer and the rules for pragmas. Throws SQLite's errors. */
export function executeUnchecked(connection: Execution, sql: string): void {
  const { library, file, db } = connection;
  const text = library.allocateText(sql);
  const code = file.unchecked(() => library.execute(db, text));
  library.exports.sqlite3_free(text);
  if (code !== SQLITE.OK) throw connection.errorOf(code);
}

/** Whether an error is about the SQL itself, such as an unknown name, and not about memory, time or pages. */
export function isSqlError(error: unknown): error is QuorateError {
  if (!(error instanceof QuorateError)) return false;
  return error.rawCode === SQLITE.ERROR || error.rawCode === SQLITE.AUTH;
}

/** Returns the result of `work`, or the error if SQLite rejects the SQL. Other errors are thrown. */
export function orSqlError<T>(work: () => T): T | QuorateError {
  try {
    return work();
  } catch (error) {
    if (isSqlError(error)) return error;
    throw error;
  }
}
