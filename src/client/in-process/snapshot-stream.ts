import { type Deadlines, type Expiring, type LogIndex, logIndex } from '../../common/base/index.ts';
import { APPLICATION_LIMITS } from '../../common/paths/index.ts';
import { classify } from '../../common/sql/index.ts';
import { Call } from '../call.ts';
import type { Endpoint, LinkStream, RunRequest, RunResponse } from '../links/link.ts';
import type { LocalSnapshot } from './node.ts';

const NO_RESULT = { rowsAffected: 0, lastInsertRowid: 0n, columns: [], columnTypes: [] };

/** A read-only transaction whose BEGIN has met its consistency level in this process. */
export interface BegunSnapshot {
  readonly begin: RunRequest;
  /** The log index that the transaction must see, and that the node has applied. */
  readonly index: LogIndex;
  readonly snapshot: LocalSnapshot;
  readonly tenant: Call['tenant'];
}

/** What a transaction needs of `InProcessReads`. */
interface Reads extends Pick<RunResponse, 'executedBy'> {
  suits(run: RunRequest): boolean;
  read(run: RunRequest, call: Call, within: BegunSnapshot): Promise<RunResponse | undefined>;
}

/**
 * A read-only transaction that runs its queries on the caller's thread. It moves to a reader thread, with its snapshot
 * (M36), for anything but a short query that succeeds, and once it has been open for a while.
 */
export class SnapshotStream implements LinkStream, Expiring {
  readonly endpoint: Endpoint;
  readonly deadline: number;
  deadlineNumber = 0;
  /** A stream to this process's node, which hears of it only if the transaction moves. */
  readonly #stream: LinkStream;
  readonly #begun: BegunSnapshot;
  readonly #reads: Reads;
  readonly #deadlines: Deadlines;
  #moved: Promise<unknown> | undefined;
  /** Until the node has the transaction, it can end here, even if the move has failed. */
  #isAtNode = false;

  constructor(stream: LinkStream, begun: BegunSnapshot, reads: Reads, deadlines: Deadlines) {
    this.endpoint = stream.endpoint;
    this.#stream = stream;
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
    if (this.#moved === undefined && !this.closed) {
      const answer = this.#reads.suits(run) && (await this.#reads.read(run, call, this.#begun));
      if (answer) return answer;
    }
    if (!this.closed) await call.race(this.#move());
    return await this.#stream.run(run, call);
  }

  expire(): void {
    // The next query reports a failure.
    this.#move().catch(() => undefined);
  }

  #move(): Promise<unknown> {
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
    // The move serves all later requests, so it must not end with the call that has caused it.
    const call = new Call(this.#deadlines, Number.POSITIVE_INFINITY, undefined);
    call.tenant = tenant;
    try {
      await this.#stream.run(request, call);
      this.#isAtNode = true;
    } finally {
      call.finish();
      this.#release();
    }
  }

  #release(): void {
    this.#deadlines.remove(this);
    this.#begun.snapshot.end();
  }

  close(): void {
    this.#release();
    this.#stream.close();
  }
}

/** Whether a request is nothing but a COMMIT or ROLLBACK. */
function isEnd({ kind, statements: [{ sql, parameters }] }: RunRequest): boolean {
  if (kind !== 'statement' || parameters.values.length > 0) return false;
  const statement = classify(sql);
  const ends = statement.kind === 'commit' || statement.kind === 'rollback';
  return ends && statement.control?.isAlone === true;
}
