import { channel } from 'node:diagnostics_channel';
import type { Call } from '../call.ts';
import { asQuorateError } from '../errors.ts';
import type { RowsHandler, Run, RunEnd } from '../links/link.ts';
import type { StatementEvent } from '../types.ts';

export const STATEMENTS = channel('quorate:statement');

/** Runs a request, and reports it on the channel `quorate:statement` when it has ended. */
export async function announced(
  run: Run,
  call: Call,
  perform: (run: Run) => Promise<RunEnd>,
): Promise<RunEnd> {
  // Schema requests and dry runs are not reported, because they contain none of the program's SQL.
  if (run.kind === 'schema' || run.kind === 'dry-run') return perform(run);
  const { clock } = call;
  const startedAt = clock.wallMs();
  const beganAt = clock.now();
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
  const tell = (end: RunEnd | undefined, error: StatementEvent['error']): void => {
    const event: StatementEvent = {
      database: run.database,
      sql: run.statements.map(({ sql }) => sql).join('; '),
      startedAt,
      durationMs: clock.now() - beganAt,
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
  try {
    const end = await perform({ ...run, rows: counting });
    tell(end, undefined);
    return end;
  } catch (error) {
    tell(undefined, asQuorateError(error));
    throw error;
  }
}
