import type { LogIndex } from '../../../src/common/base/index.ts';
import { classify } from '../../../src/common/sql/index.ts';
import type {
  AnswerSink,
  NodeRequest,
  NodeServices,
  NodeSession,
  RequestResult,
} from '../../../src/core/node/index.ts';

/**
 * Errors that say something about the content of the database. Others mean that the request was not carried out, or
 * that its outcome is unknown.
 */
const SAYS_SOMETHING: ReadonlySet<string> = new Set(['SQLITE_CONSTRAINT', 'SQLITE_ERROR']);

/** Called when an answer is sent that depends on the content of the database. A failure has no `index`. */
type Departure = (consistency: 'linearizable' | 'lease', index: LogIndex | undefined) => void;

/**
 * Called when a request arrives. A read-only transaction that moves here from a program (M36) has begun earlier, at the
 * index `begunAt`. It was confirmed then, which READ and LEASE check.
 */
export type Arrival = (database: string, begunAt?: LogIndex) => Departure;

/** Returns the services of a node, and reports when requests arrive and answers leave. */
export function watchedServices(node: NodeServices, arrives: Arrival): NodeServices {
  return {
    status: () => node.status(),
    appliedIndex: () => node.appliedIndex(),
    who: (question) => node.who(question),
    leaderHint: () => node.leaderHint(),
    staysSilent: (member) => node.staysSilent(member),
    isLeader: () => node.isLeader(),
    openSession: (options) => watchedSession(node.openSession(options), options.readOnly, arrives),
    execute: (request, sink) => node.execute(request, watchedSink(request, sink, arrives)),
    watch: (after, sink) => node.watch(after, sink),
    readIndex: (timeoutMs) => node.readIndex(timeoutMs),
    leadership: (timeoutMs) => node.leadership(timeoutMs),
    follow: (question) => node.follow(question),
    confirmVoter: (question) => node.confirmVoter(question),
    add: (id, address) => node.add(id, address),
    assign: (id, role) => node.assign(id, role),
    remove: (id) => node.remove(id),
    transfer: (to) => node.transfer(to),
    image: (database) => node.image(database),
    activity: () => node.activity(),
    reportJob: (report) => node.reportJob(report),
    delayed: (database, waitedMs) => node.delayed(database, waitedMs),
    cancel: (id, caller) => node.cancel(id, caller),
    scrub: (index) => node.scrub(index),
    get failureDomain() {
      return node.failureDomain;
    },
    set failureDomain(value) {
      node.failureDomain = value;
    },
    get weight() {
      return node.weight;
    },
    set weight(value) {
      node.weight = value;
    },
    on: (listener) => node.on(listener),
  };
}

function watchedSink(request: NodeRequest, sink: AnswerSink, arrives: Arrival): AnswerSink {
  // A deposed leader may answer a read that its client has to confirm (M38). What the client returns is checked.
  if (request.work.action === 'describe' || request.confirmedBy !== undefined) return sink;
  const leaves = arrives(request.database);
  return {
    rows: (batch) => sink.rows(batch),
    end: (result) => {
      if (result.kind !== 'failed' || saysSomething(request, result))
        report(leaves, request, result);
      sink.end(result);
    },
  };
}

/** For a transaction, the time of its beginning counts, and for requests that wait the arrival of the first one. */
function watchedSession(session: NodeSession, isReadOnly: boolean, arrives: Arrival): NodeSession {
  let leaves: Departure = () => undefined;
  let unanswered = 0;
  return {
    get inTransaction() {
      return session.inTransaction;
    },
    submit: (request, sink) => {
      const isMoved = isReadOnly && request.consistency === 'session';
      if (!session.inTransaction && unanswered === 0)
        leaves = arrives(request.database, isMoved ? request.minimumIndex : undefined);
      unanswered++;
      const end = (result: RequestResult): void => {
        unanswered--;
        if (saysSomething(request, result)) report(leaves, request, result);
        sink.end(result);
      };
      return session.submit(request, { rows: (batch) => sink.rows(batch), end });
    },
    progress: (progress) => session.progress?.(progress),
    close: () => session.close(),
  };
}

function report(leaves: Departure, { consistency }: NodeRequest, result: RequestResult): void {
  if (consistency !== 'linearizable' && consistency !== 'lease') return;
  leaves(consistency, result.kind === 'done' ? result.index : undefined);
}

/** An answer that only confirms a write needs no check, because the write's own log entry proves it. */
function saysSomething({ work }: NodeRequest, result: RequestResult): boolean {
  if (result.kind === 'failed') return SAYS_SOMETHING.has(result.failure.code);
  if (result.kind === 'described' || result.results instanceof Uint8Array) return false;
  const isDml = work.action === 'statement' && classify(work.sql).isDml;
  return result.results.some(
    ({ columns, rowsAffected }) => columns.length > 0 || (isDml && rowsAffected === 0),
  );
}
