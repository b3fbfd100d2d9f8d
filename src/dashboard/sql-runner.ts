import { CallError, call } from './call.ts';
import type { SqlQuestion, SqlReport, StopReport } from './public.ts';
import { tabStorage } from './tab-storage.ts';

/** Storage key of a run that may write, until the node has reported on it. It survives a reload. */
const UNREPORTED = 'run';
/** A write that is asked for again within this time comes from a double click, or a key that is pressed twice or held. */
const REPEAT_MS = 1_000;

export type Run = { readonly question: SqlQuestion } & (
  | { readonly state: 'running'; readonly since: number }
  /** The page is asking the node how far the run got. */
  | { readonly state: 'stopping' }
  /** 'lost': the node could not tell what was committed, and the report says so. */
  | { readonly state: 'ended' | 'lost'; readonly report: SqlReport }
);

/** Why SQL was not run: another run is in progress, or the same write has just run. */
export type Refusal = 'busy' | 'repeat';

export function isInProgress(run: Run | undefined): boolean {
  return run?.state === 'running' || run?.state === 'stopping';
}

/** Runs the editor's SQL, one run at a time. It outlives the view, so a run goes on while the user looks at another. */
class SqlRunner {
  #run: Run | undefined;
  #abort = new AbortController();
  #askedAt = 0;
  #listener: ((run: Run | undefined) => void) | undefined;

  constructor() {
    addEventListener('beforeunload', (event) => {
      if (isInProgress(this.#run) && this.#run?.question.mayWrite === true) event.preventDefault();
    });
  }

  get run(): Run | undefined {
    return this.#run;
  }

  /** Tells `listener` of every change, until the returned function is called. */
  watch(listener: (run: Run | undefined) => void): () => void {
    this.#listener = listener;
    listener(this.#run);
    if (this.#run === undefined) this.askAgain();
    return () => {
      this.#listener = undefined;
    };
  }

  /** Starts a run, or returns why it does not. */
  start(asked: Omit<SqlQuestion, 'id'>, isLocal: boolean): Refusal | undefined {
    const isRepeat = Date.now() - this.#askedAt < REPEAT_MS && this.#hasWritten(asked);
    this.#askedAt = Date.now();
    if (isInProgress(this.#run)) return 'busy';
    if (isRepeat) return 'repeat';
    const id = crypto.getRandomValues(new Uint32Array(4)).join('-');
    void this.#perform({ ...asked, id, mayWrite: asked.mayWrite && !isLocal }, isLocal);
    return undefined;
  }

  cancel(): void {
    this.#abort.abort();
  }

  /** Asks the node about a run whose outcome is unknown, also one from before a reload. */
  askAgain(): void {
    const kept = tabStorage.get(UNREPORTED);
    if (kept === undefined) return;
    void this.#stop(JSON.parse(kept), new CallError('the answer of the node was lost'));
  }

  /** Whether the last run was the same, and has written. */
  #hasWritten({ database, sql, mayWrite }: Omit<SqlQuestion, 'id'>): boolean {
    if (!mayWrite || this.#run === undefined || !('report' in this.#run)) return false;
    const { question, report } = this.#run;
    if (question.database !== database || question.sql !== sql) return false;
    return [...report.statements, report.failed].some((each) => each?.outcome !== undefined);
  }

  async #perform(question: SqlQuestion, isLocal: boolean): Promise<void> {
    this.#abort = new AbortController();
    this.#show({ question, state: 'running', since: Date.now() });
    try {
      if (question.mayWrite) tabStorage.set(UNREPORTED, JSON.stringify(question));
      const name = isLocal ? 'local-sql' : 'sql';
      this.#end(question, await call<SqlReport>(name, question, this.#abort.signal));
    } catch (error) {
      const failure = this.#abort.signal.aborted
        ? new Error('the run was cancelled')
        : asError(error);
      if (question.mayWrite) await this.#stop(question, failure);
      else this.#end(question, { statements: [], error: failure.message });
    }
  }

  /** Stops a run that has got no answer because of `failure`, and shows how far it got. */
  async #stop(question: SqlQuestion, failure: Error): Promise<void> {
    this.#show({ question, state: 'stopping' });
    const answer = await call<StopReport>('stop-sql', { id: question.id }).catch(() => undefined);
    const error = failure.message;
    // If the node has answered with an error and does not know the run, it has refused to start it.
    const isRefused = failure instanceof CallError && failure.code !== undefined;
    if (answer?.report !== undefined) this.#end(question, answer.report);
    else if (answer !== undefined && isRefused) this.#end(question, { statements: [], error });
    else {
      const failed = { sql: question.sql, outcome: 'unknown', notRun: 0 } as const;
      this.#show({ question, state: 'lost', report: { statements: [], error, failed } });
    }
  }

  #end(question: SqlQuestion, report: SqlReport): void {
    tabStorage.delete(UNREPORTED);
    this.#show({ question, state: 'ended', report });
  }

  #show(run: Run): void {
    this.#run = run;
    this.#listener?.(run);
  }
}

function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}

export const sqlRunner = new SqlRunner();
