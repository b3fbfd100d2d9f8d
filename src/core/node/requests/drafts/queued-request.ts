import { assert } from '../../../../common/base/index.ts';
import type {
  AnswerSink,
  NodeRequest,
  NodeSession,
  RequestResult,
  RunningRequest,
} from '../../contract.ts';
import { INTERRUPTED } from '../failures.ts';

interface Answer {
  readonly result: Exclude<RequestResult, { readonly kind: 'described' }>;
  readonly rows: readonly Uint8Array[];
}

/** A client's request in a `ConcurrentSession`. Other requests may run on its behalf before it is answered or passed on. */
export class QueuedRequest implements RunningRequest {
  readonly request: NodeRequest;
  readonly sink: AnswerSink;
  readonly #now: () => number;
  readonly #deadline: number;
  #running: RunningRequest | undefined;
  #isInterrupted = false;
  /** Set when the session has closed. The caller then gets no answer. */
  isAbandoned = false;

  constructor(request: NodeRequest, sink: AnswerSink, now: () => number) {
    this.request = request;
    this.sink = sink;
    this.#now = now;
    this.#deadline = now() + request.timeoutMs;
  }

  /** Returns the request with the time that is left, and optionally with other work. */
  #requestFor(work?: NodeRequest['work']): NodeRequest {
    const { request } = this;
    const timeoutMs =
      request.timeoutMs === 0 ? 0 : Math.max(1, Math.ceil(this.#deadline - this.#now()));
    if (work === undefined) return { ...request, timeoutMs };
    return { ...requestWith(request, work), timeoutMs };
  }

  /** Runs other work on behalf of this request. Never resolves if the session closes meanwhile. */
  ask(session: Pick<NodeSession, 'submit'>, work: NodeRequest['work']): Promise<Answer> {
    const rows: Uint8Array[] = [];
    if (this.#isInterrupted || this.isAbandoned) {
      const result = {
        kind: 'failed',
        failure: INTERRUPTED,
        results: [],
        inTransaction: false,
      } as const;
      return Promise.resolve({ result, rows });
    }
    return new Promise((resolve) => {
      this.#running = session.submit(this.#requestFor(work), {
        rows: (batch) => rows.push(batch),
        waited: (ms, holder) => this.sink.waited?.(ms, holder),
        locked: (reason) => this.sink.locked?.(reason),
        end: (result) => {
          assert(result.kind !== 'described', 'the answer to steps is a description');
          resolve({ result, rows });
        },
      });
    });
  }

  /** Lets a session answer the request itself. */
  passOn(session: NodeSession): void {
    if (this.isAbandoned) return;
    this.#running = session.submit(this.#requestFor(), this.sink);
    if (this.#isInterrupted) this.#running.interrupt();
  }

  end(result: RequestResult): void {
    if (!this.isAbandoned) this.sink.end(result);
  }

  credit(batches: number): void {
    this.#running?.credit(batches);
  }

  interrupt(): void {
    this.#isInterrupted = true;
    this.#running?.interrupt();
  }
}

/** Returns a request of the node's own, for the database of a client's request. Only steps need a proof of leadership. */
export function requestWith(request: NodeRequest, work: NodeRequest['work']): NodeRequest {
  const consistency =
    work.action === 'draft' || work.action === 'replay' ? 'linearizable' : 'local';
  return { ...request, work, consistency, format: 'extension', inTransaction: false };
}
