import { channel } from 'node:diagnostics_channel';
import { isOwnStatement } from '../../common/metrics/index.ts';
import type { Call } from '../call.ts';
import { asQuorateError } from '../call-errors.ts';
import type { RowsHandler, RunRequest, RunResponse } from '../links/link.ts';
import type { StatementEvent } from '../types/index.ts';

export const STATEMENTS = channel('quorate:statement');

/** Runs a request, and reports it on the channel `quorate:statement` when it has ended. */
export async function runAndPublish(
  run: RunRequest,
  call: Call,
  perform: (run: RunRequest) => Promise<RunResponse>,
): Promise<RunResponse> {
  if (isOwn(run)) return perform(run);
  const publish = publisher(run, call);
  let rows = 0;
  const counting = (): RowsHandler => {
    const take = run.rows?.();
    rows = 0;
    return (statementIndex, columns, values, taken) => {
      rows += values.length;
      if (take === undefined) taken();
      else take(statementIndex, columns, values, taken);
    };
  };
  try {
    const end = await perform({ ...run, rows: counting });
    publish(rows, end, undefined);
    return end;
  } catch (error) {
    publish(rows, undefined, asQuorateError(error));
    throw error;
  }
}

/** Begins a transaction or a savepoint. That is reported only if it has waited for the write lock, or has a reason to take it. */
export async function beginAndPublish<T>(
  run: RunRequest,
  call: Call,
  begin: () => Promise<T>,
): Promise<T> {
  const publish = publisher(run, call);
  let failure: StatementEvent['error'];
  try {
    return await begin();
  } catch (error) {
    failure = asQuorateError(error);
    throw error;
  } finally {
    if ((call.waitedMs >= 1 || call.lockReason !== undefined) && !isOwn(run))
      publish(0, undefined, failure);
  }
}

/** Whether a request contains none of the application's SQL. */
function isOwn({ kind, database, statements }: RunRequest): boolean {
  if (kind === 'schema' || kind === 'dry-run') return true;
  return statements.every(({ sql }) => isOwnStatement(database, sql));
}

/** Starts timing a request. Returns the function that publishes its message. */
function publisher(
  run: RunRequest,
  call: Call,
): (rows: number, end: RunResponse | undefined, error: StatementEvent['error']) => void {
  const { clock } = call;
  const startedAt = clock.wallMs();
  const beganAt = clock.now();
  return (rows, end, error) => {
    const event: StatementEvent = {
      database: run.database,
      sql: run.statements.map(({ sql }) => sql).join('; '),
      startedAt,
      durationMs: clock.now() - beganAt,
      waitedMs: call.waitedMs,
      lockReason: call.lockReason,
      rows,
      rowsAffected: end?.results.reduce((sum, each) => sum + each.rowsAffected, 0) ?? 0,
      error,
      parameters: () =>
        run.statements.map(({ parameters: { kind, values } }) =>
          kind === 'named' ? Object.fromEntries(values) : values,
        ),
    };
    STATEMENTS.publish(event);
  };
}
