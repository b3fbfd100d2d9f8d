import { setNewest } from '../../common/base/index.ts';
import type { SqlReport, StatementReport } from '../../dashboard/public.ts';

/** A page asks for its run right after it has lost the answer, so only the newest runs are needed. */
const RUNS_MAX = 32;

interface Run {
  readonly stop: AbortController;
  /** Undefined if the run was refused before its first statement. */
  readonly report: Promise<SqlReport | undefined>;
}

/**
 * The latest runs of SQL that may write, by the random id that their page has given them. A page that has cancelled
 * a run, was reloaded or duplicated, or has lost the answer learns from here what was committed.
 */
export class SqlRuns {
  readonly #runs = new Map<string, Run>();

  /** Calls `run`, but only once for an id: a browser repeats a request by itself if a reused connection breaks. */
  async start(id: string, run: (stop: AbortSignal) => Promise<SqlReport>): Promise<SqlReport> {
    const earlier = this.#runs.has(id) ? await this.report(id) : undefined;
    if (earlier !== undefined) return earlier;
    const stop = new AbortController();
    const running = run(stop.signal);
    const report = running.then(
      (whole) => ({ ...whole, statements: whole.statements.map(withoutRows) }),
      () => undefined,
    );
    setNewest(this.#runs, id, { stop, report }, RUNS_MAX);
    return await running;
  }

  /** Waits for the end of a run, and reports how far it got. Returns undefined if the run is not known here. */
  async report(id: string): Promise<SqlReport | undefined> {
    return await this.#runs.get(id)?.report;
  }

  /** Like `report`, but stops the run if it has not ended. */
  async stop(id: string): Promise<SqlReport | undefined> {
    this.#runs.get(id)?.stop.abort();
    return await this.report(id);
  }
}

function withoutRows(statement: StatementReport): StatementReport {
  if (statement.columns.length === 0) return statement;
  const cut = 'the rows are not shown, because this page has missed the answer that had them';
  return { ...statement, columns: [], rows: [], cut };
}
