import { QuorateError, SQLITE, utf8 } from '../../../common/base/index.ts';
import { classify, foldCase, type StatementKind, wordsOf } from '../../../common/sql/index.ts';
import { ACTION } from '../authorizer.ts';
import { bytecodeOf } from '../statements/bytecode.ts';
import type { DoubleQuotes } from '../statements/exact-names.ts';
import { type Compile, orSqlError, type PlainConnection } from '../statements/plain-connection.ts';
import type { Statement } from '../statements/statement.ts';
import { withBackquotes } from './renamed-identifiers.ts';
import type { Translation, Translator } from './translator.ts';

/*
 * A caller that declares no migrations may have written its statement for any running release. So the statement is
 * compiled with the names of each. If it is valid with several, SQLite must compile it to the same program: otherwise a
 * rename has let a name refer to something else, and only the author knows which was meant (E10).
 */

/** The actions for which the authorizer names a table, and perhaps a column. */
const ACCESSES: ReadonlySet<number> = new Set([
  ACTION.READ,
  ACTION.INSERT,
  ACTION.UPDATE,
  ACTION.DELETE,
]);

/** These accept names that do not exist, so it proves nothing that one of them is valid with two sets of names. */
const UNCOMPARED: ReadonlySet<StatementKind> = new Set(['create', 'alter', 'drop', 'pragma']);

/** What a statement means to one older release. */
export interface Reading {
  readonly translator: Translator;
  readonly translation: Translation;
}

/** A statement of a caller whose release is unknown. */
export interface UndeclaredStatement {
  readonly compile: Compile;
  readonly quotes: DoubleQuotes;
  /** The statement as compiled with the stored names; undefined = it is not valid with them. */
  readonly asStored: Statement | undefined;
}

/**
 * Returns what a statement means to the newest older release that may have written it; undefined if there is none, or
 * no rename concerns the statement. Throws RENAMED if it means different things to different releases.
 */
export function olderReading(
  connection: PlainConnection,
  translators: readonly Translator[],
  statement: UndeclaredStatement,
): Reading | undefined {
  const { asStored, quotes } = statement;
  const valid = translators.flatMap((translator) => readingOf(translator, statement) ?? []);
  if (valid.length === 0) return undefined;
  const { written, isDefinition } = valid[0].translation;
  if (isDefinition || UNCOMPARED.has(classify(written.sql).kind)) return valid[0];
  const readings = withoutQuotedNewNames(connection, valid, asStored).filter(({ translator }) => {
    return !needsOldNameAsString(written.sql, valid, translator, (compile) => {
      return translator.translate(compile, quotes);
    });
  });
  const meanings = readings.map(({ translation }) => translation.sql);
  const compileStored = (compile: Compile): unknown =>
    orSqlError(() => compile(connection, quotes)?.release());
  if (asStored && !needsOldNameAsString(written.sql, valid, undefined, compileStored)) {
    meanings.push(written.sql);
  }
  if (!areSame(connection, meanings, quotes)) throw severalMeanings(valid, written.sql);
  return readings[0];
}

function readingOf(
  translator: Translator,
  { compile, quotes, asStored }: UndeclaredStatement,
): Reading | undefined {
  if (asStored !== undefined && !mayMeanOther(translator, asStored)) return undefined;
  const translation = translator.translate(compile, quotes);
  if (translation === undefined) return undefined;
  if (!(translation instanceof QuorateError)) return { translator, translation };
  if (asStored !== undefined && isCompared(asStored) && translator.isBlindTo(asStored, quotes)) {
    throw renamed(
      'this statement uses a renamed column together with a temporary table or an uncommitted schema change, so Quorate cannot verify that the rename leaves its meaning unchanged: split the statement, or pass your migrations in the "schema" option when you open the database',
    );
  }
  return undefined;
}

function mayMeanOther({ words }: Translator, statement: Statement): boolean {
  const { sql } = statement;
  return words.mayUseOldName(sql) || (words.hasNewName(sql) && isCompared(statement));
}

function isCompared({ sql, changesObjects }: Statement): boolean {
  return !changesObjects && !UNCOMPARED.has(classify(sql).kind);
}

/**
 * Leaves out the readings that take a name in double quotes for a string, if the statement quotes all its tables and
 * columns. Query builders write such statements, and could otherwise not use a new name.
 */
function withoutQuotedNewNames(
  connection: PlainConnection,
  readings: readonly Reading[],
  asStored: Statement | undefined,
): readonly Reading[] {
  const exact = readings.filter(({ translation }) => translation.quotes === 'names');
  if (exact.length === readings.length) return readings;
  const texts = [asStored?.sql, ...exact.map(({ translation }) => translation.sql)];
  return texts.some((sql) => sql !== undefined && quotesAllNames(connection, sql))
    ? exact
    : readings;
}

/** Whether a statement has no string in double quotes, and no table or column without quotes. */
function quotesAllNames(connection: PlainConnection, sql: string): boolean {
  const used = new Set<string>();
  const { onAccess } = connection;
  connection.onAccess = ({ action, first = '', second = '', source }): void => {
    if (source !== undefined || !ACCESSES.has(action)) return;
    used.add(foldCase(first)).add(foldCase(second));
  };
  try {
    const error = orSqlError(() => connection.prepareAtAsIs(utf8(sql), 0, 'names')?.release());
    return !error && !wordsOf(sql).some(({ kind, text }) => kind === 'word' && used.has(text));
  } finally {
    connection.onAccess = onAccess;
  }
}

/**
 * Whether a newer release accepts a statement only because SQLite takes an old name in double quotes for a string.
 * `newer` has the renames that this release lacks itself, and `tryCompile` returns SQLite's error with its names.
 */
function needsOldNameAsString(
  sql: string,
  readings: readonly Reading[],
  newer: Translator | undefined,
  tryCompile: (compile: Compile) => unknown,
): boolean {
  if (!sql.includes('"')) return false;
  const isGone = (name: string): boolean =>
    !newer?.words.isOldName(name) && readings.some((each) => each.translator.words.isOldName(name));
  const exact = withBackquotes(sql, isGone);
  if (exact === sql) return false;
  return tryCompile((on, how) => on.prepareAtAsIs(utf8(exact), 0, how)) instanceof QuorateError;
}

/** Whether statements with the stored names all do the same. Undefined stands for one that could not be written. */
function areSame(
  connection: PlainConnection,
  texts: readonly (string | undefined)[],
  quotes: DoubleQuotes,
): boolean {
  const distinct = [...new Set(texts)];
  if (distinct.length <= 1) return distinct.length === 1;
  const programs = distinct.map((sql) => sql && bytecodeOf(connection, sql, quotes).join('\n'));
  return new Set(programs).size === 1;
}

function severalMeanings(readings: readonly Reading[], sql: string): QuorateError {
  const renames = new Set(readings.flatMap(({ translator }) => translator.words.renamesIn(sql)));
  return renamed(
    `this statement does not mean the same before and after the rename of ${[...renames].join(', ')}: qualify each column with its table, put strings in single quotes and join with ON, or pass your migrations in the "schema" option when you open the database`,
  );
}

/** Returns the error for a statement that cannot be served exactly while old names are in use. */
export function renamed(message: string): QuorateError {
  return new QuorateError('RENAMED', message, { rawCode: SQLITE.ERROR });
}
