import {
  codeOf,
  type Deadlines,
  type Expiring,
  type LogIndex,
  logIndex,
  messageOf,
} from '../../common/base/index.ts';
import { APPLICATION_LIMITS } from '../../common/paths/index.ts';
import { classify } from '../../common/sql/index.ts';
import { Call } from '../call.ts';
import { transactionClosed } from '../call-errors.ts';
import type { LeaderTracker } from '../links/leader-tracker.ts';
import type {
  Endpoint,
  LinkStream,
  RunRequest,
  RunResponse,
  StreamOptions,
} from '../links/link.ts';
import type { LocalSnapshot } from './node.ts';

const NO_RESULT = { rowsAffected: 0, lastInsertRowid: 0n, columns: [], columnTypes: [] };

/** A read-only transaction whose BEGIN has met its consistency level in this process. */
export interface BegunSnapshot {
  readonly begin: RunRequest;
  /** The log index that the transaction must see, and that the node has applied. */
  readonly index: LogIndex;
  readonly snapshot: LocalSnapshot;
  readonly tenant: Call['tenant'];
  readonly options: StreamOptions;
  /** For how long its BEGIN could have waited for a stream, and so its move may. */
  readonly timeoutMs: number;
}

/** What a transaction needs of `InProcessReads`. */
interface Reads extends Pick<RunResponse, 'executedBy'> {
  readonly tracker: Pick<LeaderTracker, 'backoff'>;
  suits(run: RunRequest): boolean;
  read(run: RunRequest, call: Call, within: BegunSnapshot): Promise<RunResponse | undefined>;
}

/**
 * A read-only transaction that runs its queries on the caller's thread. It moves to a reader thread, with its snapshot
 * (M36), for anything but a short query that succeeds, and once it has been open for a while. Short queries go on here
 * until the node has taken it over, since those who hold the node's streams may be waiting for this transaction.
 */
export class SnapshotStream implements LinkStream, Expiring {
  readonly endpoint: Endpoint;
  readonly deadline: number;
  deadlineNumber = 0;
  /** A stream to this process's node, which hears of it only if the transaction moves. */
  #stream: LinkStream;
  readonly #begun: BegunSnapshot;
  readonly #reads: Reads;
  readonly #deadlines: Deadlines;
  #moved: Promise<void> | undefined;
  /** True once a request has had to wait for the move. Later ones must not overtake it. */
  #needsNode = false;
  /** The move serves all later requests, so it must not end with the call that has caused it. */
  #moveCall: Call | undefined;
  /** Limits the wait for a stream, from the first time that the node has none to spare. */
  #streamWait: Call | undefined;
  /** Until the node has the transaction, it can end here, even if the move has failed. */
  #isAtNode = false;

  constructor(endpoint: Endpoint, begun: BegunSnapshot, reads: Reads, deadlines: Deadlines) {
    this.endpoint = endpoint;
    this.#stream = endpoint.openStream(begun.options);
    this.#begun = begun;
    this.#reads = reads;
    this.#deadlines = deadlines;
    this.deadline = deadlines.clock.now() + APPLICATION_LIMITS.readTransactionMs;
    deadlines.add(this);
  }

  get closed(): boolean {
    return this.#stream.closed;
  }

  async run(run: RunRequest, call: Call): Promise<RunResponse> {
    if (!this.#isAtNode && !this.closed && isEnd(run)) {
      const { executedBy } = this.#reads;
      return { index: this.#begun.index, executedBy, inTransaction: false, results: [NO_RESULT] };
    }
    if (!this.#needsNode && !this.closed) {
      const answer = this.#reads.suits(run) && (await this.#reads.read(run, call, this.#begun));
      if (answer) return answer;
    }
    this.#needsNode = true;
    if (!this.closed) await call.waitFor(this.#move(), () => this.#describeWait());
    // A request on a closed stream would open it at the node, and run outside of the transaction.
    if (this.closed && !this.endpoint.closed) throw transactionClosed();
    return await this.#stream.run(run, call);
  }

  #describeWait(): string {
    const refusal = this.#streamWait?.lastFailure;
    return refusal === undefined ? '' : `the transaction waits for a stream: ${messageOf(refusal)}`;
  }

  expire(): void {
    // The next query reports a failure.
    this.#move().catch(() => undefined);
  }

  #move(): Promise<void> {
    this.#moved ??= this.#beginAtNode();
    return this.#moved;
  }

  async #beginAtNode(): Promise<void> {
    const { begin, snapshot, tenant } = this.#begun;
    const request: RunRequest = {
      ...begin,
      consistency: begin.consistency === 'local' ? 'local' : 'session',
      minimumIndex: logIndex(snapshot.leave() ?? 0),
      continuesSnapshot: true,
    };
    const call = new Call(this.#deadlines, Number.POSITIVE_INFINITY, undefined);
    call.tenant = tenant;
    this.#moveCall = call;
    try {
      await this.#runWithStream(request, call);
      this.#isAtNode = true;
    } catch (error) {
      if (!this.closed) throw error;
    } finally {
      call.finish();
      this.#streamWait?.finish();
      this.#moveCall = undefined;
      this.#streamWait = undefined;
      this.#release();
    }
  }

  /** Tries again, like a BEGIN, for as long as the node has no stream to spare. */
  async #runWithStream(request: RunRequest, call: Call): Promise<RunResponse> {
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.#stream.run(request, call);
      } catch (error) {
        if (codeOf(error) !== 'TOO_MANY_STREAMS' || this.closed) throw error;
        this.#stream.close();
        this.#stream = this.endpoint.openStream(this.#begun.options);
        this.#streamWait ??= new Call(this.#deadlines, this.#begun.timeoutMs);
        this.#streamWait.lastFailure = error;
        await this.#reads.tracker.backoff(attempt, this.#streamWait);
      }
    }
  }

  #release(): void {
    this.#deadlines.remove(this);
    this.#begun.snapshot.end();
  }

  close(): void {
    this.#release();
    this.#stream.close();
    // A move that has not been sent yet would open a stream that nobody closes.
    this.#moveCall?.end(transactionClosed());
    this.#streamWait?.end(transactionClosed());
  }
}

/** Whether a request is nothing but a COMMIT or ROLLBACK. */
function isEnd({ kind, statements: [{ sql, parameters }] }: RunRequest): boolean {
  if (kind !== 'statement' || parameters.values.length > 0) return false;
  const statement = classify(sql);
  const ends = statement.kind === 'commit' || statement.kind === 'rollback';
  return ends && statement.control?.isAlone === true;
}
