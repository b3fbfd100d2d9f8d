import { Arrivals, type Database } from '../../client/index.ts';
import { failureOf } from './failure.ts';
import { bound, holds, type Statement, type Step, type StepEnd } from './request.ts';
import { columnsJson, countersJson, rowJson } from './result-text.ts';
import type { SqlStream } from './stream.ts';

/**
 * Runs a batch and lazily yields the entries of its cursor as JSON. Closing the generator cancels the running
 * statement.
 */
export async function* cursorEntries(
  stream: SqlStream,
  steps: readonly Step[],
): AsyncGenerator<string, undefined, undefined> {
  const ends: StepEnd[] = [];
  for (const [number, { condition, statement }] of steps.entries()) {
    if (!holds(condition, ends, stream.isAutocommit)) {
      ends.push(undefined);
      continue;
    }
    try {
      yield* stepEntries(stream, number, statement);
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
): AsyncGenerator<string, undefined, undefined> {
  const arrivals = new Arrivals();
  const abort = new AbortController();
  const statements = [bound(statement)];
  // Column types arrive only when the statement ends, which for a small result is before its rows are sent.
  let types: readonly string[] | undefined;
  const ended = stream.run({ kind: 'statement', statements, ...arrivals.request }, abort.signal);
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
    // Cancels the statement if it is still running.
    abort.abort();
    arrivals.leave();
  }
}

/** Returns the declared types of a running statement's columns, or none if only its own connection knows the tables. */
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
