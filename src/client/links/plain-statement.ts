import { QuorateError, type Value } from '../../common/base/index.ts';
import { classify, placeholdersOf } from '../../common/sql/index.ts';
import {
  type ClientRequest,
  parameterSchema,
  RowSetReader,
  type StatementResult,
  WIRE_VALUE,
} from '../../common/wire/index.ts';
import type { Call } from '../call.ts';
import { atStatement, withOutcome } from '../call-errors.ts';
import { withoutContext } from '../dqlite/links/without-context.ts';
import type { RowsHandler, RunRequest, StatementText } from './link.ts';
import type { PlainConnection } from './plain-connection.ts';
import { refuseWrites } from './statement-effects.ts';

/** SQLite's text for success. A C dqlite node fails with it if a statement sent as a Query has no result columns. */
const NO_COLUMNS = 'not an error';

/** The connection, request and row handler that all statements of one request share. */
interface PlainRun {
  readonly connection: PlainConnection;
  /** Whether the node is C dqlite 1.11 or older, to which writes must not be sent as Query (client-protocol.md §13). */
  readonly old: boolean;
  readonly inTransaction: boolean;
  readonly run: RunRequest;
  readonly call: Call;
  readonly rows: RowsHandler | undefined;
}

/** Runs one statement. Throws QuorateError for failures, NotAnswered without an answer. */
async function runStatement(
  { connection, old, inTransaction, run, call, rows }: PlainRun,
  statement: StatementText,
  statementIndex = 0,
): Promise<StatementResult> {
  const plain = withoutContext(statement);
  const { sql } = plain;
  const parameters = positional(plain);
  const exact = statement.parameters.kind === 'positional' && statement.parameters.exact;
  const sent = { db: 0n, sql, schema: parameterSchema(parameters.length), parameters, exact };
  const classified = classify(sql);
  const { kind, isDml, isRead: reading } = classified;
  const ending = kind === 'commit' || kind === 'release';
  const committing = !reading && (!inTransaction || ending);
  const returning = classified.hasReturning();
  const execute = async (): Promise<StatementResult> => {
    const request = { type: 'exec-sql', ...sent } as const;
    const result = await connection.expect('result', request, call, committing);
    const rowsAffected = isDml ? Number(result.rowsAffected) : 0;
    const lastInsertRowid = rowsAffected > 0 ? result.lastInsertRowid : 0n;
    return { rowsAffected, lastInsertRowid, columns: [], columnTypes: [] };
  };
  if (!reading && kind !== 'pragma' && !returning) return execute();
  if (returning && old) {
    throw new QuorateError(
      'NOT_SUPPORTED',
      'the server runs C dqlite 1.11 or older, which would not replicate a write with RETURNING: remove the RETURNING clause, or upgrade the server',
      {
        outcome: 'rolled-back',
      },
    );
  }
  const request = { type: 'query-sql', ...sent } as const;
  let columns: readonly string[] = [];
  let count = 0;
  const take = (body: Uint8Array): void => {
    const reader = new RowSetReader(body, run.integers);
    columns = reader.columns;
    const batch: Value[][] = [];
    for (let row = reader.next(); row !== undefined; row = reader.next()) {
      reader.types.forEach((type, i) => {
        // In a date or time column, C nodes send NULL as an empty text (client-protocol.md §7.2).
        if (type === WIRE_VALUE.iso8601 && row?.[i] === '') row[i] = null;
      });
      batch.push(row);
    }
    count += batch.length;
    rows?.(statementIndex, columns, batch, () => undefined);
  };
  try {
    await connection.expect('rows', request, call, committing, take);
  } catch (error) {
    // C dqlite refuses a Query request for a pragma without result columns, so resend it as an Exec request.
    const isWithoutColumns = error instanceof QuorateError && error.message === NO_COLUMNS;
    if (kind !== 'pragma' || !isWithoutColumns) throw error;
    return execute();
  }
  const columnTypes = columns.map(() => '');
  return { rowsAffected: returning ? count : 0, lastInsertRowid: 0n, columns, columnTypes };
}

/** Builds the dqlite request that executes SQL without parameters. */
export function execSql(sql: string): ClientRequest {
  return { type: 'exec-sql', db: 0n, sql, schema: 0, parameters: [] };
}

export async function runPlain(
  { connection, old, inTransaction }: Pick<PlainRun, 'connection' | 'old' | 'inTransaction'>,
  run: RunRequest,
  call: Call,
): Promise<readonly StatementResult[]> {
  const plain: PlainRun = { connection, old, inTransaction, run, call, rows: run.rows?.() };
  const [first] = run.statements;
  if (run.kind === 'schema') {
    throw new QuorateError(
      'SCHEMA_UNAVAILABLE',
      'the leader runs C dqlite, which does not support schema migrations: move leadership to a Quorate node (quorate cluster transfer)',
      { retryable: true, outcome: 'rolled-back' },
    );
  }
  if (run.kind === 'statement') return [await runStatement(plain, first)];
  if (run.kind !== 'script') return runBatch({ ...plain, inTransaction: true }, inTransaction);
  await connection.expect('result', execSql(first.sql), call, true).catch((error: unknown) => {
    // Report a failed script's outcome as unknown: the server does not say how many of its statements took effect.
    throw error instanceof QuorateError ? withOutcome(error, 'unknown', false) : error;
  });
  return [];
}

/** `isNested` = a transaction is open already, so a savepoint makes the batch atomic. */
async function runBatch(plain: PlainRun, isNested: boolean): Promise<StatementResult[]> {
  const { mode = 'write', statements } = plain.run;
  // dqlite has no read-only mode, so refuse writes here. A read batch may be retried, which would repeat the write.
  if (mode === 'read') {
    for (const statement of statements)
      refuseWrites({ kind: 'statement', statements: [statement] });
  }
  const control = (sql: string): Promise<StatementResult> =>
    runStatement(plain, { sql, parameters: { kind: 'positional', values: [] } });
  const results: StatementResult[] = [];
  const undo = async (): Promise<void> => {
    if (isNested) await control('rollback to quorate_batch');
    await control(isNested ? 'release quorate_batch' : 'rollback');
  };
  const begin = mode === 'write' ? 'begin immediate' : 'begin';
  await control(isNested ? 'savepoint quorate_batch' : begin);
  for (const [i, statement] of statements.entries()) {
    try {
      results.push(await runStatement(plain, statement, i));
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      await undo().catch(() => plain.connection.destroy());
      throw atStatement(withOutcome(error, 'rolled-back'), i);
    }
  }
  await control(isNested ? 'release quorate_batch' : 'commit');
  return results;
}

/** Returns parameters by position, the only form in this protocol. */
function positional({ sql, parameters }: StatementText): readonly Value[] {
  if (parameters.kind === 'positional') return parameters.values;
  const given = new Map(parameters.values);
  const { count, names } = placeholdersOf(sql);
  return Array.from({ length: count }, (_, i) => {
    const name = names.get(i + 1) ?? '';
    return given.get(name) ?? given.get(name.slice(1)) ?? null;
  });
}
