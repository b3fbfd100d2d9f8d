import {
  type CallOptions,
  type Database,
  type DatabaseConnection,
  type DatabaseRequest,
  type RowsHandler,
  runRaw,
} from '../../client/index.ts';
import type { Value } from '../../common/base/index.ts';
import { classify, splitStatements } from '../../common/sql/index.ts';
import type { Cell, SqlReport, StatementReport } from '../../dashboard/public.ts';
import { failureOf } from '../hrana/hrana-failure.ts';
import { reading } from '../hrana/read-only.ts';
import { withDatabase } from '../http-context.ts';
import { cellOf, sizeOf } from './cells.ts';
import { type Call, mayChange } from './dashboard-call.ts';

/** Maximum number of rows shown. A person reads no more, and a query can use LIMIT and OFFSET. */
const ROWS_MAX = 1_000;
/** Maximum length of all results together, in JSON characters. */
const ANSWER_MAX = 4 * 1024 * 1024;
const STATEMENTS_MAX = 100;
const QUERY_MS = 30_000;
/** Message for a BEGIN without COMMIT. A later request cannot continue the transaction, so it is rolled back. */
const OPEN = 'the transaction was rolled back, because the SQL left it open: end it with COMMIT';

const READ_ONLY =
  'this dashboard is read-only, but the statement would write data or change connection state. To allow that, start the node with --http-dashboard write, and use a token that can write';

const NOT_ASKED_FOR =
  'the statement was not run, because it would write data or change connection state: press Run to execute it';

/** Request type for SQL that may only read. In a batch of mode 'read', SQLite checks each statement for writes. */
const READ = { kind: 'batch', mode: 'read' } as const;
const WRITE = { kind: 'statement', mode: 'write' } as const;
const NO_VALUES = { kind: 'positional', values: [], exact: true } as const;

export const reportSql: Call = async (request, context, signal): Promise<SqlReport> => {
  const canWrite = mayChange(request, context);
  const texts = splitStatements(request.text('sql'));
  const isPlan = request.flag('isPlan');
  const mayWrite = canWrite && !isPlan && request.flag('mayWrite');
  const refusal = canWrite ? NOT_ASKED_FOR : READ_ONLY;
  const limits = { signal, timeoutMs: QUERY_MS };
  // Reads are sent to a reader, this node's if it has data. That is opened read-only, and so refuses other statements.
  const consistency = request.flag('local') ? 'local' : undefined;
  const here: CallOptions = { ...limits, readFrom: 'any', consistency };
  if (texts.length > STATEMENTS_MAX) {
    return {
      statements: [],
      error: `the dashboard runs at most ${STATEMENTS_MAX} statements at a time: use quorate shell for longer scripts`,
    };
  }
  const run = async (database: Database): Promise<SqlReport> => {
    if (!mayWrite || texts.every(isPlainRead)) {
      return await runAll(texts, (sql, rows) => {
        const asked = isPlan ? `EXPLAIN QUERY PLAN ${sql}` : sql;
        return reading(() => runOne(database, READ, asked, rows, here), refusal);
      });
    }
    const connection = await database.connection({ signal });
    try {
      const report = await runAll(texts, (sql, rows) =>
        runOne(connection, WRITE, sql, rows, limits),
      );
      const isOpen = connection.inTransaction && report.error === undefined;
      return isOpen ? { ...report, error: OPEN } : report;
    } finally {
      await connection.close();
    }
  };
  return await withDatabase(context, request.database, run, request.caller);
};

/** Whether SQL is safe for a read-only connection. EXPLAIN is not: it is refused there if its SQL changes a setting. */
function isPlainRead(sql: string): boolean {
  const { isRead, kind } = classify(sql);
  return isRead && kind !== 'explain';
}

type RunOne = (sql: string, rows: ShownRows) => Promise<number>;

async function runAll(texts: readonly string[], run: RunOne): Promise<SqlReport> {
  const statements: StatementReport[] = [];
  let sizeLeft = ANSWER_MAX;
  for (const sql of texts) {
    const rows = new ShownRows(sizeLeft);
    const began = performance.now();
    try {
      const changed = await run(sql, rows);
      const { columns, shown, cut } = rows;
      statements.push({ columns, rows: shown, cut, sql, changed, ms: performance.now() - began });
    } catch (error) {
      return { statements, error: failureOf(error).message };
    }
    sizeLeft -= rows.size;
  }
  return { statements };
}

async function runOne(
  target: Database | DatabaseConnection,
  way: Pick<DatabaseRequest, 'kind' | 'mode'>,
  sql: string,
  rows: ShownRows,
  options: CallOptions,
): Promise<number> {
  // Abort a read once it has more rows than are shown. A write is not aborted: it has ended when its rows arrive.
  const enough = way.mode === 'read' || classify(sql).isRead ? rows.enough : undefined;
  const signal = AbortSignal.any([options.signal, enough].filter((each) => each !== undefined));
  const statements = [{ sql, parameters: NO_VALUES }];
  const request = { ...way, statements, rows: () => rows.handler() };
  try {
    const [result] = await runRaw(target, request, { ...options, signal, integers: 'bigint' });
    rows.columns = result?.columns ?? [];
    // Only DML updates SQLite's `changes()`. After any other statement, that count is a stale value.
    return classify(sql).isDml ? (result?.rowsAffected ?? 0) : 0;
  } catch (error) {
    if (enough?.aborted === true && options.signal?.aborted !== true) return 0;
    throw error;
  }
}

class ShownRows {
  readonly #sizeMax: number;
  readonly #enough = new AbortController();
  /** Aborted when no further row will be shown. */
  readonly enough = this.#enough.signal;
  columns: readonly string[] = [];
  shown: Cell[][] = [];
  /** Why further rows are left out. */
  cut: string | undefined;
  #attempts = 0;
  size = 0;

  constructor(sizeMax: number) {
    this.#sizeMax = sizeMax;
  }

  handler(): RowsHandler {
    const attempt = ++this.#attempts;
    this.shown = [];
    this.size = 0;
    return (_statement, columns, rows, taken) => {
      // If the statement was retried, ignore rows that still arrive from an earlier attempt.
      if (attempt === this.#attempts) {
        this.columns = columns;
        for (const row of rows) this.#add(row);
      }
      taken();
    };
  }

  #add(row: readonly Value[]): void {
    if (this.cut !== undefined) return;
    const cells = row.map(cellOf);
    const size = cells.reduce((sum: number, cell) => sum + sizeOf(cell), 2);
    if (this.shown.length >= ROWS_MAX) {
      this.cut = `only the first ${ROWS_MAX} rows are shown; use LIMIT and OFFSET to see others`;
    } else if (this.size + size > this.#sizeMax) {
      this.cut = `only the first ${this.shown.length} rows fit into the size limit of a response`;
    } else {
      this.shown.push(cells);
      this.size += size;
      return;
    }
    this.#enough.abort();
  }
}
