import { type Clock, pause } from '../../common/base/index.ts';
import type { Step } from '../../common/drafts/index.ts';
import { FastPaths } from '../../common/paths/index.ts';
import type { Call } from '../call.ts';
import type { Endpoint, LinkStream, RunRequest, StreamOptions } from '../links/link.ts';
import { type Borrower, BorrowingStream, type KeptLoan } from './borrowing-stream.ts';
import { LagWatch } from './lag-watch.ts';
import { type InProcessNode, type LocalStatementResult, statementOf } from './node.ts';
import { type Pipeline, PipelinedStream } from './pipelined-stream.ts';
import { ProgressReports } from './progress-reports.ts';

/** Maximum number of databases whose write lock is kept for the next transaction. Each ties up a server connection. */
const KEPT_MAX = 64;
/**
 * Maximum time in ms for which consecutive statements occupy the thread before yielding to the event loop. The
 * statements run synchronously, so awaiting them does not let timers or sockets run.
 */
const BUSY_MS = 4;
/** The same after a write to a virtual table, since the next one may merge a full-text index and so use all of its time. */
const VIRTUAL_BUSY_MS = 1;

/**
 * Runs the write transactions of a client that shares its process with a node. The leader grants the write lock, the
 * statements run on the caller's thread against the local replica, and COMMIT sends the changed pages to the leader. A
 * round trip to the leader for each statement would cost many times as much as running most statements.
 */
export class InProcessTransactions implements Borrower {
  readonly node: InProcessNode;
  readonly lag: LagWatch;
  readonly reports: ProgressReports;
  readonly #paths: FastPaths;
  readonly #kept = new Map<string, KeptLoan>();
  readonly #pipelines = new Map<string, Pipeline>();
  #busySince = 0;
  #lastTurn: Promise<void> = Promise.resolve();

  constructor(node: InProcessNode, clock: Clock) {
    this.reports = new ProgressReports(clock);
    this.node = node;
    this.lag = new LagWatch(node, clock);
    this.#paths = new FastPaths(node.forcedPaths);
  }

  /** Opens a stream (an SQLite connection at the leader). If possible, its write transactions run on this thread. */
  openStream(endpoint: Endpoint, options: StreamOptions): LinkStream {
    if (options.readOnly || endpoint.protocol !== 'extension') return endpoint.openStream(options);
    // The node of a relayed client gets no log, so the transaction would wait for it in vain, with the write lock.
    if (endpoint.relay !== undefined) return endpoint.openStream(options);
    const openBorrowing = (): BorrowingStream =>
      new BorrowingStream(this, endpoint.openStream(options), options);
    if (options.pipelined !== true) return openBorrowing();
    return new PipelinedStream(
      { pipelines: this.#pipelines, tlsFlags: this.node.tlsFlags, openBorrowing },
      endpoint,
      options.idleMs,
    );
  }

  takes(run: RunRequest, isBorrowed: boolean): boolean {
    if (run.kind !== 'statement') return false;
    if (!isBorrowed && this.node.isDetached) return false;
    const situation = isBorrowed ? 'borrowed' : 'leader';
    return this.#paths.takes('application-transaction', statementOf(run), situation);
  }

  /** Whether to try these steps of a concurrent transaction on this thread. */
  takesSteps(steps: readonly Step[]): boolean {
    return steps.every(({ sql, parameters }) =>
      this.#paths.takes(
        'application-transaction',
        { action: 'statement', sql, parameters },
        'draft',
      ),
    );
  }

  keep(database: string, loan: KeptLoan): void {
    this.#kept.get(database)?.stream.close();
    this.#kept.set(database, loan);
    if (this.#kept.size <= KEPT_MAX) return;
    const [[oldest, { stream }]] = this.#kept;
    this.#kept.delete(oldest);
    stream.close();
  }

  take(database: string): KeptLoan | undefined {
    const loan = this.#kept.get(database);
    this.#kept.delete(database);
    return loan;
  }

  /**
   * Resolves when a draft may begin. Each may have to open a connection and parse the schema, so those that one read index
   * has confirmed take turns, and let the event loop run in between.
   */
  takeTurn(call: Call): Promise<void> {
    this.#lastTurn = this.#lastTurn.then(() => this.giveWay(call));
    return this.#lastTurn;
  }

  giveWay({ clock }: Call, last?: LocalStatementResult): Promise<void> | undefined {
    const limitMs = last?.writesVirtualTable === true ? VIRTUAL_BUSY_MS : BUSY_MS;
    if (clock.now() - this.#busySince < limitMs) return undefined;
    return pause(clock, 0).then(() => {
      this.#busySince = clock.now();
    });
  }
}
