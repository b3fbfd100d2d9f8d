import { logIndex } from '../../../common/base/index.ts';
import { decodeSteps, draftAnswerRows, NO_PLACE } from '../../../common/drafts/index.ts';
import type { DraftWork } from '../../../common/wire/index.ts';
import { DirectRun } from '../fork/direct-run.ts';
import { Drafts } from '../fork/drafts.ts';
import type { SqlGuard } from '../statement/guard.ts';
import type { LoopOptions } from '../statement/request-loop.ts';
import type { ReaderDirectory } from '../store-directory.ts';
import type { ReaderJob, ReaderSession } from './reader-session.ts';

/** The drafts on a reader, where a statement may take as long as a query. */
export class ReaderDrafts {
  readonly #drafts: Drafts;
  readonly #guard: SqlGuard<ReaderSession>;

  constructor(
    options: LoopOptions & { readonly directory: ReaderDirectory },
    engineBytes: number,
    guard: SqlGuard<ReaderSession>,
  ) {
    const environment = {
      ...options,
      module: () => options.module,
      directory: () => options.directory,
      engineBytes,
      thread: 'reader' as const,
      mustNotWaitForDisk: false,
      // The guard keeps the time limits of this thread.
      run: new DirectRun({ statementMs: 0, nowMs: () => 0 }),
      hooks: guard.hooks,
    };
    this.#drafts = new Drafts(environment, false);
    this.#guard = guard;
  }

  /** Runs a request's steps, and adds the answer to its rows. The session is in a transaction while it has the draft. */
  run(job: ReaderJob, work: DraftWork): void {
    const { session, submit } = job;
    if (session.draft === undefined) this.#drafts.makeRoom();
    if (session.draft === undefined && this.#drafts.isFull) {
      job.rows.push(draftAnswerRows(NO_PLACE));
      return;
    }
    const steps = decodeSteps(work.steps);
    session.draft ??= this.#drafts.open(submit.database, submit.declaration);
    const { draft } = session;
    const answer = this.#guard.run(job, () => draft.run(steps));
    session.inTransaction = draft.isOpen;
    job.observe({ kind: 'published', index: logIndex(draft.index) });
    job.rows.push(draftAnswerRows(answer));
  }

  close(): void {
    this.#drafts.close();
  }
}
