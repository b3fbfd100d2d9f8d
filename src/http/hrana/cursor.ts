import { type Database, RowBuffer } from '../../client/index.ts';
import { onAbort } from '../../common/base/index.ts';
import { classify } from '../../common/sql/index.ts';
import { failureOf } from './hrana-failure.ts';
import { bound, holds, type Statement, type Step, type StepEnd } from './hrana-request.ts';
import { columnsJson, countersJson, rowJson } from './result-text.ts';
import type { SqlStream } from './stream.ts';

/**
 * Runs a batch lazily, yielding each row and each statement's start and end as JSON. `return()` cancels it. `unwanted`
 * says that nobody will read further rows. It cancels only a query at the end of the batch, on which nothing depends.
 */
export async function* cursorEntries(
  stream: SqlStream,
  steps: readonly Step[],
  unwanted?: AbortSignal,
): AsyncGenerator<string, undefined, undefined> {
  const ends: StepEnd[] = [];
  for (const [number, { condition, statement }] of steps.entries()) {
    if (!holds(condition, ends, stream.isAutocommit)) {
      ends.push(undefined);
      continue;
    }
    const isFinalQuery = number === steps.length - 1 && classify(statement.sql).isRead;
    try {
      yield* stepEntries(stream, number, statement, isFinalQuery ? unwanted : undefined);
      ends.push('ok');
    } catch (error) {
      ends.push('error');
      yield `{"type":"step_error","step":${number},"error":${JSON.stringify(failureOf(error))}}`;
    }
  }
}

async function* stepEntries(
  stream: SqlStream,
  step: number,
  statement: Statement,
  signal: AbortSignal | undefined,
): AsyncGenerator<string, undefined, undefined> {
  if (signal?.aborted) return;
  const arrivals = new RowBuffer();
  const abort = new AbortController();
  const unlisten = onAbort(signal, () => abort.abort());
  const statements = [bound(statement)];
  // Column types come only with a statement's final result. Rows that arrive earlier get theirs from `typesOf`.
  let types: readonly string[] | undefined;
  const request = { kind: 'statement', statements, ...arrivals.request } as const;
  const ended = stream.run(request, { signal: abort.signal });
  void ended
    .then(({ columnTypes }) => (types = columnTypes))
    .catch(() => undefined)
    .finally(() => arrivals.end());
  const begin = (columns: readonly string[], declared: readonly string[]): string =>
    `{"type":"step_begin","step":${step},"cols":${columnsJson(columns, declared)}}`;
  try {
    let begun = false;
    for (;;) {
      await arrivals.ready();
      const arrived = arrivals.shift();
      if (arrived === undefined) break;
      if (!begun) {
        const described = types ?? (await typesOf(statement.sql, arrived.columns, stream.database));
        yield begin(arrived.columns, types ?? described);
        begun = true;
      }
      const rows = statement.wantsRows ? arrived.rows : [];
      for (const row of rows) yield `{"type":"row","row":${rowJson(row)}}`;
      arrived.taken();
    }
    const result = await ended;
    if (!begun) yield begin(result.columns, result.columnTypes);
    yield `{"type":"step_end",${countersJson(result)}}`;
  } finally {
    unlisten();
    // Cancels the statement if it is still running.
    abort.abort();
    arrivals.abandon();
  }
}

/** Gets a query's declared column types on another connection; empty if that cannot see the tables (temp, say). */
async function typesOf(
  sql: string,
  columns: readonly string[],
  database: Database,
): Promise<readonly string[]> {
  try {
    const description = await database.prepare(sql).describe();
    return description.columns.join('\0') === columns.join('\0') ? description.columnTypes : [];
  } catch {
    return [];
  }
}
