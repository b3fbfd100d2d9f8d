import { type Expiring, type LogIndex, logIndex, must } from '../../../common/base/index.ts';
import {
  CONSENSUS_LIMITS,
  isPlainBegin,
  plainEnd,
  takesWriteLock,
} from '../../../common/paths/index.ts';
import { classify } from '../../../common/sql/index.ts';
import { NO_RESULT } from '../../../common/wire/index.ts';
import type { EncodingSnapshot, SessionState } from '../../machine/index.ts';
import type { Trail } from '../activity/trail.ts';
import type {
  AnswerSink,
  NodeRequest,
  RequestFailure,
  RequestResult,
  RunningRequest,
} from '../contract.ts';
import type { RequestContext } from './request-context.ts';
import { RequestMeter } from './request-meter.ts';
import { FRESH, READING } from './routing.ts';

/** The part of `RequestSession` that a read-only transaction needs. */
interface ReadingSession {
  /** True if it is read-only, has no transaction, and has no request behind the current one. */
  readonly mayBeginSnapshot: boolean;
  readonly trail: Trail | undefined;
  readonly state: SessionState;
  snapshot: ConsensusSnapshot | undefined;
  moved(state: SessionState, isSame: boolean): void;
  submit(request: NodeRequest, sink: AnswerSink): RunningRequest;
  lose(failure: RequestFailure): void;
}

/** Whether a request is a plain BEGIN of a read-only transaction, which the consensus thread may run itself. */
export function beginsSnapshot(
  { shortReads }: RequestContext,
  session: ReadingSession,
  { work, format, continuesSnapshot }: NodeRequest,
): boolean {
  if (!shortReads.isOffered || !session.mayBeginSnapshot) return false;
  if (format !== 'extension' || continuesSnapshot === true) return false;
  if (work.action !== 'statement' || work.parameters.values.length > 0) return false;
  const statement = classify(work.sql);
  return isPlainBegin(statement) && !takesWriteLock(statement);
}

/** Call this once the BEGIN has met its consistency level at `index`. Returns false if a reader must run it after all. */
export function beginSnapshot(
  context: RequestContext,
  session: ReadingSession,
  begin: NodeRequest,
  index: LogIndex,
): boolean {
  const snapshot = session.mayBeginSnapshot ? context.shortReads.snapshot(begin) : undefined;
  if (snapshot === undefined) return false;
  session.snapshot = new ConsensusSnapshot(context, session, { begin, index, snapshot });
  session.moved(READING, false);
  return true;
}

interface Begun {
  readonly begin: NodeRequest;
  /** The log index that the transaction must see, and that this node has applied. */
  readonly index: LogIndex;
  readonly snapshot: EncodingSnapshot;
}

/**
 * A read-only transaction that runs on the consensus thread, which owns its client's socket. It answers each request at
 * once. For anything but a short query that succeeds, and once it has been open for a while, it moves to its session's
 * reader, and takes its version along (M36).
 */
export class ConsensusSnapshot implements Expiring {
  readonly deadline: number;
  deadlineNumber = 0;
  readonly #context: RequestContext;
  readonly #session: ReadingSession;
  readonly #begun: Begun;
  #isMoving = false;

  constructor(context: RequestContext, session: ReadingSession, begun: Begun) {
    this.#context = context;
    this.#session = session;
    this.#begun = begun;
    this.deadline = context.clock.now() + CONSENSUS_LIMITS.readTransactionMs;
    context.deadlines.add(this);
  }

  /** Answers a request, or returns false. The session must then queue it, behind the move. */
  answer(request: NodeRequest, sink: AnswerSink): boolean {
    if (this.#isMoving) return false;
    if (this.#answerHere(request, sink)) return true;
    this.#move();
    return false;
  }

  #answerHere(request: NodeRequest, sink: AnswerSink): boolean {
    const { work } = request;
    const { begin, index, snapshot } = this.#begun;
    if (work.action !== 'statement' || request.declaration !== begin.declaration) return false;
    if (plainEnd(work.sql) !== undefined && work.parameters.values.length === 0) {
      this.end();
      this.#session.moved(FRESH, true);
      sink.end({ kind: 'done', index, results: [NO_RESULT], inTransaction: false });
      return true;
    }
    const { shortReads, clock, node } = this.#context;
    if (!shortReads.takes('consensus-read', work, 'follower')) return false;
    const meter = new RequestMeter();
    meter.arrivedAt = clock.now();
    meter.sentAt = meter.arrivedAt;
    const answer = shortReads.withinTurn(work, true, () => snapshot.read(work));
    if (answer === undefined) return false;
    const { rows, result } = answer.taken;
    const seen = logIndex(Math.max(index, answer.index));
    const end = { kind: 'done', index: seen, results: [result], inTransaction: true } as const;
    const now = clock.now();
    meter.record(node.options.recorder.requests, request, end, now);
    must(this.#session.trail).ran(work.sql, now);
    if (rows !== undefined) sink.rows(rows);
    sink.end(end);
    return true;
  }

  expire(): void {
    this.#move();
  }

  /** The version stays pinned until the reader has answered. */
  #move(): void {
    const { begin, snapshot } = this.#begun;
    this.#isMoving = true;
    this.#context.deadlines.remove(this);
    const minimumIndex = logIndex(snapshot.leave() ?? 0);
    this.#session.submit(
      { ...begin, minimumIndex, continuesSnapshot: true, timeoutMs: 0 },
      { rows: () => undefined, end: (result) => this.#moved(result) },
    );
  }

  /** After a failure, nothing may run outside of the transaction (M12). A reader sees to that, unless it could not start. */
  #moved(result: RequestResult): void {
    this.end();
    if (result.kind === 'failed' && !this.#session.state.aborted)
      this.#session.lose(result.failure);
  }

  /** Releases the version, and leaves the session. */
  end(): void {
    this.#context.deadlines.remove(this);
    this.#begun.snapshot.end();
    this.#session.snapshot = undefined;
  }
}
