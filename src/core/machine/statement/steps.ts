/* Runs the steps of a concurrent transaction. A draft on any thread and the replay all use this code. */
import {
  failureOf,
  LIMITS,
  type LockReason,
  NO_ROWID,
  QuorateError,
  SQLITE,
} from '../../../common/base/index.ts';
import {
  conflictAt,
  differenceOf,
  lockReasonOf,
  NO_BYTES,
  type Shown,
  type Step,
  type StepResult,
  shownOf,
} from '../../../common/drafts/index.ts';
import { classify, HIDES_ROWID } from '../../../common/sql/index.ts';
import { NO_RESULT } from '../../../common/wire/index.ts';
import {
  type Connection,
  hasAutoincrement,
  InternalSql,
  isConflict,
  RandomRecord,
  type Statement,
} from '../../engine/index.ts';
import { TextCursor } from './cursor.ts';
import { EMPTY_STATEMENT, errorOf, needsOwnConnection } from './failure.ts';
import { rowsNotExpected, StatementRun } from './run.ts';
import { resultOf } from './sql-job.ts';

/** Thrown for a step that no draft can run. */
export class NeedsLock extends QuorateError {
  readonly reason: LockReason;

  constructor(reason: LockReason) {
    super(
      'SQLITE_MISUSE',
      `the statement cannot be a step of a concurrent transaction (${reason})`,
      {
        rawCode: SQLITE.MISUSE,
      },
    );
    this.reason = reason;
  }
}

const REPEATABLE: ReadonlySet<number> = new Set([
  SQLITE.ERROR,
  SQLITE.CONSTRAINT,
  SQLITE.MISMATCH,
  SQLITE.TOOBIG,
  SQLITE.RANGE,
  SQLITE.AUTH,
]);

/** Whether an error depends only on the statement and the data, and not on time, memory or a quota. */
function isRepeatable(error: unknown): error is QuorateError {
  if (!(error instanceof QuorateError) || error.code === 'RESULT_TOO_LARGE') return false;
  if (error.code === 'EMPTY_STATEMENT' || error.code === 'PARAMETERS') return true;
  return REPEATABLE.has((error.rawCode ?? 0) & 255);
}

const NOTHING_DONE = { ...NO_RESULT, lastInsertRowid: NO_ROWID };
const RAISE = 'UPDATE sqlite_sequence SET seq = max(seq, ?2) WHERE name = ?1';
const START = 'INSERT INTO sqlite_sequence (name, seq) VALUES (?1, ?2)';
/** By table and not by statement, since some ORMs write their values into the SQL. */
const hiddenRowids = new WeakMap<Connection, { schema: number; byTable: Map<string, boolean> }>();

/**
 * Runs a step for the first time, in the connection's open transaction. A repeatable error is part of the result, and
 * any other is thrown. So is one that has ended the transaction.
 *
 * With `mayFail`, a write that fails is undone as on the SQL thread (M21). That needs a savepoint, so callers leave it
 * out if they drop the transaction after any error but a violated constraint, which SQLite handles itself.
 */
export function runStep(connection: Connection, step: Step, mayFail: boolean): StepResult {
  const reason = lockReasonOf(step.sql);
  if (reason !== undefined) throw new NeedsLock(reason);
  for (const { table, seq } of step.sequences ?? []) skipIds(connection, table, seq);
  const { sql, parameters, rows, format } = step;
  const cursor = new TextCursor({ action: 'statement', sql, parameters, rows }, format);
  const random = new RandomRecord(step.random ?? NO_BYTES);
  let statement: Statement | undefined;
  connection.recordRandom(random);
  try {
    statement = cursor.prepare(connection);
    if (statement === undefined) throw errorOf(EMPTY_STATEMENT);
    return execute(connection, step, statement, cursor, random, mayFail);
  } catch (error) {
    if (needsOwnConnection(error)) throw new NeedsLock('connection-state');
    if (statement !== undefined || !isRepeatable(error)) throw error;
    return failed(failureOf(error), NO_BYTES, false);
  } finally {
    connection.recordRandom(undefined);
  }
}

/** Makes AUTOINCREMENT go on after `seq`, as SQLite allows. This counts neither for changes() nor for a fast path's limit. */
function skipIds(connection: Connection, table: string, seq: number): void {
  if (seq === 0) return;
  const sql = new InternalSql(connection);
  connection.uninterrupted(() => sql.rows(RAISE, table, BigInt(seq)));
  if (connection.changes === 0n && hasAutoincrement(connection, table))
    sql.rows(START, table, BigInt(seq));
}

function failed(failure: StepResult['failure'], random: Uint8Array, writes: boolean): StepResult {
  return {
    failure,
    result: NOTHING_DONE,
    rows: [],
    random,
    writes,
    table: '',
    isRowidHidden: false,
  };
}

function execute(
  connection: Connection,
  step: Step,
  statement: Statement,
  cursor: TextCursor,
  random: RandomRecord,
  mayFail: boolean,
): StepResult {
  const writes = !statement.readonly && !statement.isExplain;
  const hasSavepoint = writes && mayFail && statement.mayWriteSeveralRows;
  let hasStarted = false;
  let ran: Pick<StepResult, 'result' | 'rows'>;
  try {
    if (writes && !classify(step.sql).isDml) throw new NeedsLock('schema');
    cursor.bind(statement);
    if (writes && step.rows === 'refuse' && statement.hasColumns) throw rowsNotExpected();
    if (hasSavepoint) connection.savepoint.open();
    hasStarted = true;
    ran = runToEnd(connection, step, statement, writes);
  } catch (error) {
    // After any other exception, SQLite must not be called again.
    if (!(error instanceof QuorateError)) throw error;
    statement.release();
    if (!isRepeatable(error) || connection.autocommit) throw error;
    const keepsChanges = writes && hasStarted && settle(connection, error, hasSavepoint);
    const failure = failureOf(error);
    const drawn = random.drawn ?? NO_BYTES;
    return failed(keepsChanges ? { ...failure, outcome: 'unknown' } : failure, drawn, writes);
  }
  statement.release();
  if (hasSavepoint) connection.savepoint.release();
  const { result, rows } = ran;
  const isNewRowid = step.shown === undefined && result.lastInsertRowid !== NO_ROWID;
  // For a release with old names, SQLite knows the table by its old name, here and in its pragmas.
  const table = isNewRowid ? (statement.insertedTable ?? '') : '';
  const isRowidHidden = table !== '' && hasHiddenRowid(connection, table);
  return {
    failure: undefined,
    result,
    rows,
    random: random.drawn ?? NO_BYTES,
    writes,
    table,
    isRowidHidden,
  };
}

function runToEnd(
  connection: Connection,
  step: Step,
  statement: Statement,
  writes: boolean,
): Pick<StepResult, 'result' | 'rows'> {
  const rows: Uint8Array[] = [];
  let bytes = 0;
  for (const run = new StatementRun(statement, step.format, step.rows); !run.done;) {
    const batch = run.advance();
    if (batch === undefined) continue;
    bytes += batch.length;
    if (bytes > LIMITS.concurrentBytes) throw new NeedsLock('size');
    rows.push(batch);
  }
  const changed = connection.count(writes);
  const result = resultOf('extension', connection.counters, changed, statement);
  const hasInserted = changed !== 0 && connection.hasInserted;
  return { result: hasInserted ? result : { ...result, lastInsertRowid: NO_ROWID }, rows };
}

/** Counts and undoes a write that has failed. Returns true if some of its changes stay, as with OR FAIL. */
function settle(connection: Connection, error: QuorateError, hasSavepoint: boolean): boolean {
  const hasChanged = connection.countFailure();
  if (isConflict(error)) {
    if (hasSavepoint) connection.savepoint.release();
    return hasChanged;
  }
  if (hasSavepoint) connection.savepoint.rollBack();
  connection.counters.changes = 0n;
  return false;
}

function hasHiddenRowid(connection: Connection, table: string): boolean {
  const ask = (): boolean => new InternalSql(connection).has(HIDES_ROWID, table);
  // An old name may mean another table.
  if (!connection.names.areStored) return ask();
  const { schema } = connection.file.visible;
  const known = hiddenRowids.get(connection);
  const byTable = known?.schema === schema ? known.byTable : new Map<string, boolean>();
  const isHidden = byTable.get(table) ?? ask();
  hiddenRowids.set(connection, { schema, byTable: byTable.set(table, isHidden) });
  return isHidden;
}

/** Runs a step again, and returns its row id. Throws a conflict unless it shows what it has shown before. */
export function replayStep(connection: Connection, step: Step, shown: Shown): bigint {
  let again: StepResult;
  try {
    again = runStep(connection, step, shown.error !== '');
  } catch (error) {
    if (error instanceof NeedsLock && error.reason === 'size') throw conflictAt(step.sql, 'rows');
    throw isRepeatable(error) ? conflictAt(step.sql, 'error') : error;
  }
  const difference = differenceOf(shown, shownOf(again.result, again.rows, again.failure));
  if (difference !== undefined) throw conflictAt(step.sql, difference);
  return again.result.lastInsertRowid;
}
