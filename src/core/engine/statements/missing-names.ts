import { fromUtf8, QuorateError, SQLITE, utf8 } from '../../../common/base/index.ts';
import {
  createsFromQuery,
  definitionParts,
  QUOTED_STRING_ADVICE,
  quoteIdentifier,
} from '../../../common/sql/index.ts';
import type { Execution } from '../execution.ts';
import { exactNames } from './exact-names.ts';

const MISSING = 'no such column: ';
const DOUBLE_QUOTE = 34;

/** A name in double quotes that does not exist. A build of SQLite with its default options takes it for a string. */
export class UnknownQuotedName extends QuorateError {
  readonly isUnknownQuotedName = true;
}

/** Adds SQLite's hint "should this be a string literal" to a "no such column" error about a double-quoted name. */
export function asMissingName(error: unknown, sql: Uint8Array): unknown {
  if (!(error instanceof QuorateError) || error.offset === undefined) return error;
  const name = nameIn(error);
  const isQuoted = name !== undefined && sql[error.offset] === DOUBLE_QUOTE;
  return isQuoted && !name.includes('.') ? missingName(error, name, error.offset) : error;
}

/**
 * Returns an error if a CREATE or ALTER statement has a double-quoted name that does not exist. Skipped while foreign
 * keys are off, which indicates a dump or table rebuild that only repeats a schema that was stored before.
 */
export function missingInDefinition(execution: Execution, sql: string): QuorateError | undefined {
  if (!sql.includes('"')) return undefined;
  if (!execution.setForeignKeys(-1) && !createsFromQuery(sql)) return undefined;
  for (const part of definitionParts(sql)) {
    const error = compileExactly(execution, part);
    const name = error && nameIn(error);
    const at = name === undefined ? -1 : sql.indexOf(quoteIdentifier(name));
    if (error !== undefined && name !== undefined && at >= 0) {
      return missingName(error, name, utf8(sql.slice(0, at)).length);
    }
  }
  return undefined;
}

function nameIn({ message }: QuorateError): string | undefined {
  return message.startsWith(MISSING) ? message.slice(MISSING.length) : undefined;
}

function missingName(error: QuorateError, name: string, offset: number): QuorateError {
  const message = `${MISSING}"${name}" - ${QUOTED_STRING_ADVICE}`;
  const { code, rawCode, extendedCode } = error;
  return new UnknownQuotedName(code, message, { rawCode, extendedCode, offset });
}

/** Compiles a statement without running it, and returns its error. */
function compileExactly(execution: Execution, sql: string): QuorateError | undefined {
  const { library, file, db } = execution;
  const bytes = utf8(sql);
  exactNames(bytes);
  const code = file.unchecked(() => library.prepare(db, fromUtf8(bytes)));
  if (code === SQLITE.OK) {
    library.exports.sqlite3_finalize(library.words[library.out >> 2]);
    return undefined;
  }
  const error = execution.errorOf(code);
  if (error instanceof QuorateError) return error;
  throw error;
}
