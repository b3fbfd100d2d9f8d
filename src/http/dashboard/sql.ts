import {
  changesData,
  concernsConnection,
  type Database,
  type DatabaseRequest,
  runRaw,
  type StatementResult,
} from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { classify, placeholdersOf, splitStatements } from '../../common/sql/index.ts';
import type { KeptReport, SqlReport, StatementReport } from '../../dashboard/public.ts';
import { reading } from '../hrana/read-only.ts';
import { SqlStream, type StatementLimits } from '../hrana/stream.ts';
import { type HttpContext, withDatabase } from '../http-context.ts';
import type { JsonRequest } from '../json-request.ts';
import { type Call, mayChange } from './dashboard-call.ts';
import { Outcomes } from './outcomes.ts';
import { ShownRows } from './shown-rows.ts';
import { errorText, HAS_PLACEHOLDER, LEFT_OPEN, refusalOfWrite } from './sql-errors.ts';
import { SqlRuns } from './sql-runs.ts';

/** Maximum length of all results together, in JSON characters. */
const ANSWER_MAX = 4 * 1024 * 1024;
const STATEMENTS_MAX = 100;
const QUERY_MS = 30_000;
const NO_VALUES = { kind: 'positional', values: [], exact: true } as const;

/** Where the statements of a run go. */
interface Target {
  readonly readOnly: boolean;
  /** True outside a transaction. */
  readonly isAutocommit: boolean;
  run(request: DatabaseRequest, limits: StatementLimits, isLast: boolean): Promise<StatementResult>;
}

type SqlCallName = 'sql' | 'local-sql' | 'await-sql' | 'stop-sql';

/** Returns the calls of the SQL editor. */
export function sqlCalls(): Readonly<Record<SqlCallName, Call>> {
  const runs = new SqlRuns();
  return {
    sql: (request, context, signal) => {
      const mayWrite =
        mayChange(request, context) && request.flag('mayWrite') && !request.flag('isPlan');
      if (!mayWrite) return read(request, context, signal, false);
      if (!request.has('id')) return write(request, context, signal);
      return runs.start(request.text('id'), (stop) =>
        write(request, context, AbortSignal.any([signal, stop])),
      );
    },
    'local-sql': (request, context, signal) => read(request, context, signal, true),
    'await-sql': async (request): Promise<KeptReport> => ({
      report: await runs.report(request.text('id')),
    }),
    'stop-sql': async (request): Promise<KeptReport> => ({
      report: await runs.stop(request.text('id')),
    }),
  };
}

/** Runs each statement on a reader, this node's if it has data. In a batch of mode 'read', SQLite refuses writes. */
function read(
  request: JsonRequest,
  context: HttpContext,
  signal: AbortSignal,
  isLocal: boolean,
): Promise<SqlReport> {
  const texts = splitStatements(request.text('sql'));
  const prefix = request.flag('isPlan') ? 'EXPLAIN QUERY PLAN ' : '';
  const refusal = refusalOfWrite(request, context, isLocal);
  const readerOf = (database: Database): Target => ({
    readOnly: true,
    isAutocommit: true,
    async run({ statements: [statement], rows }, limits) {
      const statements = [{ ...statement, sql: prefix + statement.sql }];
      const batch = { kind: 'batch', mode: 'read', statements, rows } as const;
      const consistency = isLocal ? 'local' : undefined;
      const options = { ...limits, readFrom: 'any', consistency, integers: 'bigint' } as const;
      const [result] = await reading(() => runRaw(database, batch, options), refusal);
      return result;
    },
  });
  const run = (database: Database): Promise<SqlReport> => runAll(texts, readerOf(database), signal);
  return withDatabase(context, request.database, run, request.caller);
}

/** Runs SQL that may write on a stream of the HTTP API, so that it passes the same guards. */
async function write(
  request: JsonRequest,
  context: HttpContext,
  signal: AbortSignal,
): Promise<SqlReport> {
  const texts = splitStatements(request.text('sql'));
  if (texts.every(isPlainRead)) return await read(request, context, signal, false);
  if (texts.some((sql) => changesData(sql) && placeholdersOf(sql).count > 0))
    return { statements: [], error: HAS_PLACEHOLDER };
  const { client, tenant, certificate } = request.caller;
  const caller = { client, tenant, certificate, database: request.database };
  const stream = new SqlStream(context, caller, false);
  try {
    return await runAll(texts, stream, signal);
  } finally {
    stream.close();
  }
}

/** Whether SQL is safe for a reader. EXPLAIN is not: it is refused there if its SQL changes a setting. */
function isPlainRead(sql: string): boolean {
  const { isRead, kind } = classify(sql);
  return isRead && kind !== 'explain' && !concernsConnection(sql);
}

/** Runs statements until one fails, and reports what has become of each. */
async function runAll(
  texts: readonly string[],
  target: Target,
  signal: AbortSignal,
): Promise<SqlReport> {
  if (texts.length > STATEMENTS_MAX) {
    return {
      statements: [],
      error: `the dashboard runs at most ${STATEMENTS_MAX} statements at a time: use quorate shell for longer scripts`,
    };
  }
  const ran: StatementReport[] = [];
  const outcomes = new Outcomes();
  const outcomeAt = (at: number): StatementReport['outcome'] =>
    hasOutcome(texts[at]) && !target.readOnly ? outcomes.at(at) : undefined;
  const statements = (): StatementReport[] =>
    ran.map((statement, at) => ({ ...statement, outcome: outcomeAt(at) }));
  let sizeLeft = ANSWER_MAX;
  for (const [at, sql] of texts.entries()) {
    const rows = new ShownRows(sizeLeft, classify(sql).isRead);
    const notRun = texts.length - at - 1;
    try {
      ran.push(await runOne(target, sql, rows, signal, notRun === 0));
    } catch (error) {
      const outcome = error instanceof QuorateError ? (error.outcome ?? 'rolled-back') : 'unknown';
      outcomes.failed(sql, outcome);
      const failed = { sql, outcome: outcomeAt(at), notRun };
      return { statements: statements(), error: errorText(error), failed };
    }
    outcomes.succeeded(sql, !target.isAutocommit);
    sizeLeft -= rows.size;
  }
  return { statements: statements(), error: outcomes.isOpen ? LEFT_OPEN : undefined };
}

function hasOutcome(sql: string): boolean {
  return changesData(sql) || classify(sql).kind === 'commit';
}

async function runOne(
  target: Target,
  sql: string,
  rows: ShownRows,
  cancel: AbortSignal,
  isLast: boolean,
): Promise<StatementReport> {
  const { kind, isRead, isDml } = classify(sql);
  // Abort a read once it has more rows than are shown. A write is not aborted: it has ended when its rows arrive.
  const signal = isRead ? AbortSignal.any([cancel, rows.enough]) : cancel;
  const statements = [{ sql, parameters: NO_VALUES }];
  const request = { kind: 'statement', statements, rows: () => rows.handler() } as const;
  const began = performance.now();
  let changed: number | undefined;
  try {
    const limits = { signal, timeoutMs: QUERY_MS };
    // A last statement is refused if it changes a setting in vain. But nobody explains a PRAGMA for its effect.
    const result = await target.run(request, limits, isLast && kind !== 'explain');
    rows.columns = result.columns;
    // Only DML updates SQLite's `changes()`. After any other statement, that count is a stale value.
    if (isDml) changed = result.rowsAffected;
  } catch (error) {
    if (!signal.aborted || cancel.aborted) throw error;
  }
  const { columns, shown, cut } = rows;
  return { sql, columns, rows: shown, cut, changed, ms: performance.now() - began };
}
