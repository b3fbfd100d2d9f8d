import {
  failureOf,
  type LogIndex,
  logIndex,
  onAbort,
  PAGE_SIZE_BYTES,
  QuorateError,
} from '../../common/base/index.ts';
import {
  RESTORE_STEP_PAGES,
  type RestoreGoal,
  type RestoreStep,
  restoreStatement,
} from '../../common/wire/index.ts';
import type { Call } from '../call.ts';
import { closedError, connectionLost, hasCode, NotAnswered, withOutcome } from '../call-errors.ts';
import type { Dispatcher } from '../links/dispatcher.ts';
import { JsonResponse, type LinkStream, type RunRequest } from '../links/link.ts';
import { INTEGER_READERS } from '../rows/results.ts';
import type { CallOptions, CopyOptions, DatabaseRestoreResult } from '../types/index.ts';

/** Number of steps that are sent ahead of their answers, so that the leader does not wait for the network. */
const STEPS_AHEAD = 4;
/** While the commit waits for `approval`, the leader gets an empty step this often, or it would drop the restore. */
const KEEP_ALIVE_MS = 10_000;
const KEEP_ALIVE: RestoreStep = { step: 'pages', images: new Uint8Array(0) };
/** How often a restore is started before its failure is reported, if the failure is temporary and nothing changed. */
const ATTEMPTS = 3;

/** The content of a SQLite file, with a header as the cluster stores it. */
export interface PageImages {
  readonly pages: number;
  /** Yields all pages in order, in pieces of whole pages. Called once for each attempt. */
  chunks(): AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
}

export interface RestoreRequest
  extends RestoreGoal,
    Pick<CopyOptions, 'signal' | 'progress' | 'repeatMigrations'> {
  /** The database to write. */
  readonly database: string;
  /** The pages to send, or the name of the database that the leader copies. */
  readonly source: PageImages | string;
  /** A check of the source that runs while it is sent. The commit waits for it, and a rejection ends the restore. */
  readonly approval?: Promise<void> | undefined;
  /** The `contentDigest` that the database must still have at the commit. Otherwise DATABASE_CHANGED is thrown. */
  readonly expectedContent?: string | undefined;
}

/** The database handle whose calls carry a restore, so that closing it ends the restore. */
interface RestoreCaller {
  readonly context: { readonly dispatcher: Pick<Dispatcher, 'run'> };
  readonly position: { saw(index: LogIndex): void };
  begin(options: CallOptions): Call;
  finish(call: Call): void;
}

export interface RestoreOutcome
  extends Omit<DatabaseRestoreResult, 'backup' | 'loggedTo' | 'notes'> {
  /** With `tables`: the full-text indexes that were rebuilt. */
  readonly rebuilt?: readonly string[];
}

/**
 * Stages a source at the leader, and commits it as one transaction. If the leader fails before the commit, the restore
 * begins again at the next one. It is never repeated after an unknown outcome, since that would undo the writes that
 * followed the first commit. Each QuorateError has an `outcome`.
 */
export async function sendRestore(
  caller: RestoreCaller,
  request: RestoreRequest,
): Promise<RestoreOutcome> {
  for (let attempt = 1; ; attempt++) {
    const restore = new RestoreAttempt(caller, request);
    try {
      return await restore.run();
    } catch (error) {
      const failure = restore.errorForCaller(error);
      const isTemporary = failure.retryable || failure.code === 'NOT_LEADER';
      const mayRepeat = isTemporary && failure.outcome === 'rolled-back' && restore.hasBegun;
      if (!mayRepeat || attempt === ATTEMPTS) throw failure;
    } finally {
      restore.close();
    }
  }
}

/** Resolves to the error with which a restore of a database of this size would fail at its first step. Changes nothing. */
export async function earlyRefusal(
  caller: RestoreCaller,
  request: Pick<RestoreRequest, 'database' | 'replaces' | 'signal' | 'expectedContent'>,
  pages: number,
): Promise<QuorateError | undefined> {
  const source = { pages, chunks: () => [] };
  const restore = new RestoreAttempt(caller, { ...request, source, tables: [] });
  try {
    await restore.begin();
    return undefined;
  } catch (error) {
    return restore.errorForCaller(error);
  } finally {
    restore.close();
  }
}

/** Adds the ways that have no limit. The client does this, since it knows the source, and the leader may be older. */
function withWayOut(error: QuorateError, { source, tables }: RestoreRequest): QuorateError {
  if (error.code !== 'TX_TOO_LARGE') return error;
  const read =
    'To read a backup of any size, use quorate shell --backup, or write it to a SQLite file with quorate restore --output';
  const ways = {
    copy: 'To copy a database of any size, save it with quorate backup. Read that file with any SQLite, or create another cluster from it with quorate restore --dir',
    tables: `Restore fewer tables at a time. ${read}`,
    database: `${read}. To serve it, create a new cluster with quorate restore --dir`,
  };
  const restored = tables.length > 0 ? 'tables' : 'database';
  const message = `${error.message}. ${ways[typeof source === 'string' ? 'copy' : restored]}`;
  return new QuorateError(error.code, message, { ...failureOf(error), cause: error });
}

/** A restore on one stream to one leader. */
class RestoreAttempt {
  readonly #caller: RestoreCaller;
  readonly #request: RestoreRequest;
  #stream: LinkStream | undefined;
  #isCommitting = false;

  constructor(caller: RestoreCaller, request: RestoreRequest) {
    this.#caller = caller;
    this.#request = request;
  }

  get hasBegun(): boolean {
    return this.#stream !== undefined;
  }

  /** Announces the source to the leader, which checks its size. */
  async begin(): Promise<{ readonly stream: LinkStream; readonly pages: number }> {
    const begun = await this.#within({ signal: this.#request.signal }, (call) => this.#begin(call));
    this.#stream = begun.stream;
    return begun;
  }

  async run(): Promise<RestoreOutcome> {
    const { signal } = this.#request;
    // Only the search for a leader has a time limit. After that, the connection notices a silent server by itself.
    const { stream, pages } = await this.begin();
    const timeoutMs = Number.POSITIVE_INFINITY;
    await this.#within({ signal, timeoutMs }, (call) => this.#stage(stream, pages, call));
    return await this.#within({ timeoutMs }, (call) => this.#commit(stream, call));
  }

  async #within<T>(options: CallOptions, run: (call: Call) => Promise<T>): Promise<T> {
    const call = this.#caller.begin(options);
    try {
      return await run(call);
    } finally {
      this.#caller.finish(call);
    }
  }

  #begin(call: Call): Promise<{ readonly stream: LinkStream; readonly pages: number }> {
    const { database, source, replaces, tables } = this.#request;
    const step: RestoreStep =
      typeof source === 'string'
        ? { step: 'begin copy', from: source, replaces, tables }
        : { step: 'begin', pages: source.pages, replaces, tables };
    const task = { write: false, readFrom: 'leader' };
    return this.#caller.context.dispatcher.run(task, call, async (endpoint) => {
      if (endpoint.protocol === 'plain') throw notSupported(endpoint.address);
      const stream = endpoint.openStream({ database, readOnly: false, idleMs: 0 });
      try {
        const answer = new JsonResponse();
        await stream.run(this.#runOf(step, answer), call);
        const { pages } = JSON.parse(answer.text);
        return { stream, pages: Number(pages) };
      } catch (error) {
        stream.close();
        throw hasCode(error, 'SQLITE_ERROR') ? notSupported(endpoint.address) : error;
      }
    });
  }

  async #stage(stream: LinkStream, pages: number, call: Call): Promise<void> {
    const { source, progress, approval } = this.#request;
    const unanswered: Promise<number>[] = [];
    const awaitOldest = async (): Promise<void> => {
      const donePages = await unanswered.shift();
      // The last report says that the commit begins.
      progress?.(Math.min(donePages ?? pages, pages - 1), pages);
    };
    let sentPages = 0;
    progress?.(0, pages);
    for await (const step of stepsOf(source, pages)) {
      call.check();
      sentPages +=
        step.step === 'pages' ? step.images.length / PAGE_SIZE_BYTES : RESTORE_STEP_PAGES;
      const donePages = sentPages;
      const answered = stream.run(this.#runOf(step), call).then(() => donePages);
      // After a failure the later steps fail too, and only the first failure is reported.
      answered.catch(() => undefined);
      unanswered.push(answered);
      if (unanswered.length >= STEPS_AHEAD) await awaitOldest();
    }
    while (unanswered.length > 0) await awaitOldest();
    if (approval !== undefined) await this.#awaitApproval(stream, approval, call);
    call.check();
    progress?.(pages, pages);
  }

  async #awaitApproval(stream: LinkStream, approval: Promise<void>, call: Call): Promise<void> {
    let isApproved = false;
    const approved = approval.then(() => {
      isApproved = true;
    });
    for (;;) {
      await call.sleep(KEEP_ALIVE_MS, approved);
      if (isApproved) return;
      await stream.run(this.#runOf(KEEP_ALIVE), call);
    }
  }

  async #commit(stream: LinkStream, call: Call): Promise<RestoreOutcome> {
    const { database, signal, repeatMigrations, expectedContent } = this.#request;
    const refusesRepetition = repeatMigrations !== true;
    const commit: RestoreStep = { step: 'commit', refusesRepetition, expectedContent };
    // Withdraw the commit as `close` does. Unlike an abort, that waits a moment for the leader to tell the outcome.
    const cancelCommit = (): void => call.end(closedError('restore'));
    if (signal?.aborted) cancelCommit();
    const unlisten = onAbort(signal, cancelCommit);
    try {
      for (;;) {
        call.check();
        this.#isCommitting = true;
        const answer = new JsonResponse();
        const { index } = await stream.run(this.#runOf(commit, answer), call);
        const { waitMs, ...outcome } = JSON.parse(answer.text);
        // Reads with the consistency 'session' must see the restore, like any other write of this handle.
        this.#caller.position.saw(index);
        if (waitMs === undefined) return { database, index, ...outcome };
        // The leader has changed nothing, since it has yet to learn whether an instance is still running.
        this.#isCommitting = false;
        await call.sleep(waitMs);
      }
    } finally {
      unlisten();
    }
  }

  #runOf(step: RestoreStep, answer?: JsonResponse): RunRequest {
    return {
      kind: 'statement',
      restores: true,
      statements: [restoreStatement(step)],
      database: this.#request.database,
      write: true,
      rows: answer?.rows,
      // Staging needs no proof of leadership: the first step and the commit have theirs.
      consistency: step.step === 'pages' || step.step === 'copy' ? 'local' : 'linearizable',
      minimumIndex: logIndex(0),
      maxStalenessMs: undefined,
      maxStalenessEntries: undefined,
      declaration: '',
      inTransaction: false,
      readFrom: 'leader',
      integers: INTEGER_READERS.auto,
      form: 'indexed',
    };
  }

  /** Returns the error for the caller, which says whether the database has changed. Throws errors that are not ours. */
  errorForCaller(error: unknown): QuorateError {
    if (!(error instanceof NotAnswered || error instanceof QuorateError)) throw error;
    const { database, signal } = this.#request;
    const isSilence = error instanceof NotAnswered;
    const failure = isSilence ? (error.ended ?? connectionLost(error)) : error;
    const mayBeCommitted = isSilence ? error.sent : error.outcome !== 'rolled-back';
    if (this.#isCommitting && mayBeCommitted) {
      const why = signal?.aborted ? 'it was too late to abort' : failure.message;
      return new QuorateError(
        signal?.aborted ? 'ABORTED' : 'OUTCOME_UNKNOWN',
        `the commit had already begun (${why}), so the database ${database} has either all of the new content or none of it: check its content before you retry`,
        { outcome: 'unknown', cause: failure },
      );
    }
    if (!signal?.aborted) return withOutcome(withWayOut(failure, this.#request), 'rolled-back');
    const options = { outcome: 'rolled-back', cause: signal.reason } as const;
    return new QuorateError(
      'ABORTED',
      `the call was aborted, and the database ${database} is unchanged`,
      options,
    );
  }

  /** Makes the leader drop whatever is still staged. */
  close(): void {
    this.#stream?.close();
  }
}

async function* stepsOf(source: PageImages | string, pages: number): AsyncGenerator<RestoreStep> {
  if (typeof source === 'string') {
    for (let copied = 0; copied < pages; copied += RESTORE_STEP_PAGES) yield { step: 'copy' };
  } else for await (const images of source.chunks()) yield { step: 'pages', images };
}

function notSupported(address: string): QuorateError {
  return new QuorateError(
    'NOT_SUPPORTED',
    `the leader ${address} runs C dqlite, which cannot restore or copy a database in a running cluster: transfer leadership to a Quorate node`,
  );
}
