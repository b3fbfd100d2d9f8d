import {
  assert,
  ByteReader,
  fromUtf8,
  must,
  QuorateError,
  SQLITE,
  utf8,
  type Value,
} from '../../../common/base/index.ts';
import { CLASSIFIED_LENGTH_MAX, classify, statementStart } from '../../../common/sql/index.ts';
import {
  type ExtensionParameters,
  readParameters,
  type StatementBatch,
  type TextRun,
  type TextWork,
} from '../../../common/wire/index.ts';
import type { Connection, DoubleQuotes, PackedRows, Statement } from '../../engine/index.ts';
import type { Described, RowFormat, RowMode, Submit } from '../messages.ts';

/** Iterates over the SQL statements of a request, which may be a single statement, a script or a batch. */
export interface WorkCursor {
  /** Number of the current statement, from 0. Failures of batches and scripts contain it. */
  readonly index: number;
  readonly rows: RowMode;
  /** SQL from the current statement on, used to guess its kind; undefined = no statement is left. */
  readonly sql: string | undefined;
  /**
   * Compiles the current statement; undefined = only white space and comments are left. `quotes` overrides how the
   * request reads double quotes.
   */
  prepare(connection: Connection, quotes?: DoubleQuotes): Statement | undefined;
  bind(statement: Statement): void;
  /** Whether the current statement's parameters come with counters. */
  hasCounters(): boolean;
  /** Moves on after the current statement was executed. */
  advance(): void;
}

/** Iterates over the statements of an SQL script. Also serves single-statement requests, and then stops after one. */
export class TextCursor implements WorkCursor {
  readonly rows: RowMode;
  readonly #isScript: boolean;
  readonly #format: RowFormat;
  readonly #parameters: ExtensionParameters;
  sql: string | undefined;
  index = 0;
  /** The whole script as UTF-8, set from the second statement on, and the byte offset of the current statement. */
  #text: Uint8Array | undefined;
  #offset = 0;
  #statement: Statement | undefined;
  /** Number of parameters that earlier statements used, and that the current one uses. */
  #taken = 0;
  #takenNow = 0;

  constructor({ action, sql, parameters, rows }: TextWork, format: RowFormat) {
    this.#isScript = action === 'script';
    this.#format = format;
    this.rows = rows;
    this.sql = sql;
    this.#parameters = parameters;
  }

  prepare(connection: Connection, quotes = quotesOf(this.#format)): Statement | undefined {
    const { sql = '' } = this;
    // The statement cache is keyed by a request's complete SQL, so later statements of a script bypass the cache.
    this.#statement =
      this.#text === undefined
        ? connection.prepare(sql, quotes)
        : connection.prepareAt(this.#text, this.#offset, quotes);
    return this.#isScript ? this.#statement : withoutTail(this.#statement, sql);
  }

  /**
   * Binds the parameters (client-protocol.md §6.2). Positional ones continue after those of earlier statements, and
   * missing ones stay NULL. Throws QuorateError PARAMETERS for parameters that do not fit.
   */
  bind(statement: Statement): void {
    const refuses = this.rows === 'send';
    const parameters = this.#parameters;
    statement.bindContext(parameters.context);
    if (parameters.kind === 'named') {
      for (const [name, value] of parameters.values) {
        const index = refuses ? parameterIndex(statement, name) : findParameter(statement, name);
        if (index > 0) bindValue(statement, index, value);
      }
      return;
    }
    const { values } = parameters;
    const from = this.#taken;
    const taken = Math.min(statement.parameterCount, Math.max(0, values.length - from));
    for (let i = 0; i < taken; i++) bindValue(statement, i + 1, values[from + i]);
    this.#takenNow = taken;
    if (!refuses || taken === values.length) return;
    // Too many parameters. dqlite clients get the vague message of C dqlite 1.18, Quorate clients a clear one.
    if (this.#format === 'dqlite') throw parameterError('leader exec failed', SQLITE.IOERR);
    throw tooManyParameters(values.length, statement);
  }

  hasCounters(): boolean {
    return this.#parameters.context?.counters !== undefined;
  }

  advance(): void {
    const { sql } = this;
    const statement = must(this.#statement);
    this.index++;
    this.sql = undefined;
    if (sql === undefined || !this.#isScript || statement.sql.length === sql.length) return;
    assert(statement.tail > this.#offset, 'a statement has zero length');
    this.#text ??= utf8(sql);
    this.#offset = statement.tail;
    this.#taken += this.#takenNow;
    // Slice the remaining SQL to avoid quadratic copying. Copy it if short, as it may then be kept as a cache key.
    this.sql =
      this.#text.length - this.#offset <= CLASSIFIED_LENGTH_MAX
        ? fromUtf8(this.#text.subarray(this.#offset))
        : sql.slice(statement.sql.length);
  }
}

export class BatchCursor implements WorkCursor {
  readonly rows = 'send';
  readonly #runs: readonly TextRun[];
  readonly #parameters: ByteReader;
  /** Position of the current statement's parameters, which may be bound more than once. */
  #start = 0;
  #run = 0;
  #inRun = 0;
  /**
   * The SQL whose dates must be checked. A client of 0.9.0 marks only the first repetition that has a `Date`, even if a
   * later one has another. Delete this in 0.11.0.
   */
  readonly #checked = new Set<string | undefined>();
  index = 0;

  constructor(statements: StatementBatch) {
    this.#runs = statements.runs;
    this.#parameters = new ByteReader(statements.parameters);
  }

  get sql(): string | undefined {
    return this.#runs[this.#run]?.sql;
  }

  prepare(connection: Connection, quotes?: DoubleQuotes): Statement | undefined {
    const { sql } = this.#runs[this.#run];
    return withoutTail(connection.prepare(sql, quotes), sql);
  }

  bind(statement: Statement): void {
    this.#parameters.offset = this.#start;
    statement.clearBindings();
    const parameters = readParameters(this.#parameters);
    const { context } = parameters;
    statement.bindContext(this.#checksDates() ? { ...context, hasDefaultDate: true } : context);
    if (statement.checksDates()) this.#checked.add(this.sql);
    if (parameters.kind === 'named') {
      for (const [name, value] of parameters.values) {
        bindValue(statement, parameterIndex(statement, name), value);
      }
      return;
    }
    const { values } = parameters;
    if (values.length > statement.parameterCount) throw tooManyParameters(values.length, statement);
    for (const [i, value] of values.entries()) bindValue(statement, i + 1, value);
  }

  hasCounters(): boolean {
    this.#parameters.offset = this.#start;
    return readParameters(this.#parameters).context?.counters !== undefined;
  }

  /** Whether the values of the current statement are checked for dates, even if they have no context. */
  #checksDates(): boolean {
    return this.#checked.size > 0 && this.#checked.has(this.sql);
  }

  /** The encoded parameters of the batch's next statements, as far as they repeat its SQL. */
  get rest(): Omit<PackedRows, 'add'> {
    const { bytes } = this.#parameters;
    const count = this.#runs[this.#run].count - this.#inRun;
    return { bytes, offset: this.#start, count, mayHaveDefaultDates: this.#checksDates() };
  }

  advance(): void {
    this.pass(1, this.#parameters.offset);
  }

  /** Moves past `count` executed statements with the same SQL. The next statement's parameters start at `offset`. */
  pass(count: number, offset: number): void {
    this.#start = offset;
    this.index += count;
    this.#inRun += count;
    if (this.#inRun < this.#runs[this.#run].count) return;
    this.#run++;
    this.#inRun = 0;
  }
}

/** Throws BATCH_TRANSACTION for a statement that begins or ends a transaction. Savepoints are allowed in a batch. */
export function checkWithinBatch(sql: string): void {
  const { kind } = classify(sql);
  if (kind !== 'begin' && kind !== 'commit' && kind !== 'rollback') return;
  throw new QuorateError(
    'BATCH_TRANSACTION',
    'a batch is already a transaction: remove BEGIN, COMMIT and ROLLBACK from it',
    {
      rawCode: SQLITE.ERROR,
    },
  );
}

/** Returns undefined for work without statements. */
export function workCursor({ work, format }: Submit): WorkCursor | undefined {
  if (work.action === 'statement' || work.action === 'script') return new TextCursor(work, format);
  return work.action === 'batch' ? new BatchCursor(work.statements) : undefined;
}

/** Compiles a statement and describes it. Throws QuorateError: SQLite's errors, EMPTY_STATEMENT. */
export function describe(connection: Connection, sql: string, format: RowFormat): Described {
  const statement = connection.prepare(sql, quotesOf(format));
  if (statement === undefined) throw new QuorateError('EMPTY_STATEMENT', 'empty statement');
  const { columns, parameterNames, readonly, tail } = statement;
  statement.release();
  const { names, types } = columns;
  return {
    kind: 'described',
    description: { parameters: parameterNames, columns: names, columnTypes: types, readonly, tail },
  };
}

/** Clients written for C dqlite may use double quotes for string literals. */
export function quotesOf(format: RowFormat): DoubleQuotes {
  return format === 'dqlite' ? 'names-and-texts' : 'names';
}

/** Throws STATEMENT_TAIL if more than white space, comments and semicolons follow the statement in its text. */
function withoutTail(statement: Statement | undefined, sql: string): Statement | undefined {
  if (statement === undefined || statement.sql.length === sql.length) return statement;
  const rest = sql.slice(statement.sql.length);
  if (statementStart(rest) >= rest.length) return statement;
  statement.release();
  const text = 'the SQL contains more than one statement: use executeMultiple() or batch()';
  throw new QuorateError('STATEMENT_TAIL', text, { rawCode: SQLITE.ERROR });
}

/** Integers arrive as bigint and floats as number, so 1.0 is bound as a float although it is a whole number. */
function bindValue(statement: Statement, index: number, value: Value): void {
  if (typeof value === 'number') statement.bindDouble(index, value);
  else statement.bind(index, value);
}

/** Returns the index of a parameter from its name, with or without prefix; 0 = there is none. */
function findParameter(statement: Statement, name: string): number {
  const names = statement.parameterNames;
  const index = names.findIndex((known) => known === name || known.slice(1) === name);
  return index >= 0 && names[index] !== '' ? index + 1 : 0;
}

/** Like `findParameter`, but throws PARAMETERS if there is none. */
export function parameterIndex(statement: Statement, name: string): number {
  const index = findParameter(statement, name);
  if (index === 0) throw parameterError(`the statement has no parameter ${name}`, SQLITE.RANGE);
  return index;
}

export function tooManyParameters(count: number, { parameterCount }: Statement): QuorateError {
  const message = `too many parameters: got ${count}, but the statement takes ${parameterCount}`;
  return parameterError(message, SQLITE.RANGE);
}

function parameterError(message: string, rawCode: number): QuorateError {
  return new QuorateError('PARAMETERS', message, { rawCode });
}
