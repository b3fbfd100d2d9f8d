import { CallError, call } from './call.ts';
import { type KeptReport, SQL_MAX, type SqlQuestion, type SqlReport } from './public.ts';
import { type FinishedRun, hasWrites, isInProgress, type OngoingRun, type Run } from './run.ts';
import { unreportedRun, unseenRuns } from './run-records.ts';

/** A write that is asked for again within this time comes from a double click, or a key that is pressed twice or held. */
const REPEAT_MS = 1_000;
const CANCELLED = 'the run was cancelled';
const ANSWER_LOST = 'the answer of the node was lost';

/** Why SQL was not run: another run is in progress, the same write has just run, or the node would not accept it. */
export type Refusal = 'busy' | 'repeat' | 'too-long';

type Asked = Omit<SqlQuestion, 'id'>;

/** Runs the editor's SQL, one run at a time. It outlives the view, so a run goes on while the user looks at another. */
class SqlRunner {
  #run: Run | undefined;
  #abort = new AbortController();
  #askedAt = 0;
  readonly #listeners = new Set<() => void>();

  get run(): Run | undefined {
    return this.#run;
  }

  /** Whether leaving the page would stop SQL that may write. */
  get isWriting(): boolean {
    const run = this.#run;
    return isInProgress(run) && run.question.mayWrite && !run.isInherited;
  }

  /** Calls `listener` after every change of `run` or of the unseen runs, until the returned function is called. */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Starts a run, or returns why it does not. */
  start(asked: Asked, isLocal: boolean): Refusal | undefined {
    const isRepeat = Date.now() - this.#askedAt < REPEAT_MS && this.#hasWritten(asked);
    this.#askedAt = Date.now();
    if (isInProgress(this.#run)) return 'busy';
    if (isRepeat) return 'repeat';
    if (asked.sql.length > SQL_MAX) return 'too-long';
    void this.#perform(asked, isLocal);
    return undefined;
  }

  /** If the run in progress cannot write, starts it anew on the node's local data. */
  moveToLocalData(): void {
    if (!isInProgress(this.#run) || this.#run.question.mayWrite) return;
    this.cancel();
    void this.#perform(this.#run.question, true);
  }

  cancel(): void {
    this.#abort.abort();
  }

  /** Takes over the run that was unreported when the page was reloaded, or the tab duplicated. */
  resume(): void {
    const started = unreportedRun.get();
    if (started !== undefined) void this.#follow(started.question, started.since);
  }

  /** Asks the node about a run whose outcome is unknown. */
  askAgain(question: SqlQuestion): void {
    if (!isInProgress(this.#run)) void this.#follow(question, Date.now());
  }

  /** Notes that the editor shows `run` to the user. That does not count if another run has just replaced it. */
  markSeen(run: Run): void {
    if (run !== this.#run) return;
    unseenRuns.delete(run.question.id);
    this.#notify();
  }

  /** Removes the notice of an unseen run for good. */
  dismiss({ id }: SqlQuestion): void {
    unseenRuns.delete(id);
    unreportedRun.delete(id);
    this.#notify();
  }

  /** Whether the last run was the same, and has written. */
  #hasWritten({ database, sql, mayWrite }: Asked): boolean {
    if (!mayWrite || this.#run === undefined || isInProgress(this.#run)) return false;
    const { question, report } = this.#run;
    return question.database === database && question.sql === sql && hasWrites(report);
  }

  async #perform(asked: Asked, isLocal: boolean): Promise<void> {
    const id = crypto.getRandomValues(new Uint32Array(4)).join('-');
    const question = { ...asked, id, mayWrite: asked.mayWrite && !isLocal };
    const run = { question, state: 'running', since: Date.now(), isInherited: false } as const;
    const signal = this.#begin(run);
    try {
      this.#end(question, await call<SqlReport>(isLocal ? 'local-sql' : 'sql', question, signal));
    } catch (error) {
      // The run has moved to local data.
      if (this.#run !== run) return;
      const failure = signal.aborted ? new Error(CANCELLED) : asError(error);
      if (question.mayWrite) await this.#stop(run, failure);
      else this.#end(question, { statements: [], error: failure.message });
    }
  }

  /** Waits for the report on an earlier run. Only Cancel stops the run, since another tab may still be waiting for it. */
  async #follow(question: SqlQuestion, since: number): Promise<void> {
    const run = { question, state: 'running', since, isInherited: true } as const;
    unseenRuns.delete(question.id);
    const signal = this.#begin(run);
    const answer = await askAbout('await-sql', question, signal);
    if (answer?.report !== undefined) this.#end(question, answer.report);
    else if (signal.aborted) await this.#stop(run, new Error(CANCELLED));
    else this.#lose(question, ANSWER_LOST);
  }

  /** Returns the signal that Cancel aborts. */
  #begin(run: OngoingRun): AbortSignal {
    this.#abort = new AbortController();
    if (run.question.mayWrite) unreportedRun.set(run);
    this.#show(run);
    return this.#abort.signal;
  }

  /** Stops a run that has got no answer because of `failure`, and shows how far it got. */
  async #stop(run: OngoingRun, failure: Error): Promise<void> {
    const { question } = run;
    this.#show({ ...run, state: 'stopping' });
    const answer = await askAbout('stop-sql', question);
    const error = failure.message;
    // If the node has answered with an error and does not know the run, it has refused to start it.
    const isRefused = failure instanceof CallError && failure.code !== undefined;
    if (answer?.report !== undefined) this.#end(question, answer.report);
    else if (answer !== undefined && isRefused) this.#end(question, { statements: [], error });
    else this.#lose(question, error);
  }

  #end(question: SqlQuestion, report: SqlReport): void {
    unreportedRun.delete(question.id);
    this.#finish({ question, state: 'ended', report });
  }

  #lose(question: SqlQuestion, error: string): void {
    const failed = { sql: question.sql, outcome: 'unknown', notRun: 0 } as const;
    this.#finish({ question, state: 'lost', report: { statements: [], error, failed } });
  }

  /** A report on writes, also on those that an error has prevented, is unseen until the editor says otherwise. */
  #finish(run: FinishedRun): void {
    const { question, report } = run;
    if (question.mayWrite && (hasWrites(report) || report.error !== undefined)) unseenRuns.add(run);
    this.#show(run);
  }

  #show(run: Run): void {
    this.#run = run;
    this.#notify();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}

/** Returns undefined if the call fails. */
function askAbout(
  name: 'await-sql' | 'stop-sql',
  { id }: SqlQuestion,
  signal?: AbortSignal,
): Promise<KeptReport | undefined> {
  return call<KeptReport>(name, { id }, signal).catch(() => undefined);
}

function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}

export const sqlRunner = new SqlRunner();
