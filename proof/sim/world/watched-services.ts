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

/**
 * Called when a linearizable request arrives. The returned function is called when an answer is sent that depends on
 * the content of the database.
 */
export type Arrival = () => () => void;

/** Returns the services of a node, and reports when requests arrive and answers leave. */
export function watchedServices(node: NodeServices, arrives: Arrival): NodeServices {
  return {
    status: () => node.status(),
    who: (question) => node.who(question),
    leaderHint: () => node.leaderHint(),
    isLeader: () => node.isLeader(),
    openSession: (options) => watchedSession(node.openSession(options), arrives),
    execute: (request, sink) => node.execute(request, watchedSink(request, sink, arrives)),
    readIndex: (timeoutMs) => node.readIndex(timeoutMs),
    confirmVoter: (question) => node.confirmVoter(question),
    add: (id, address) => node.add(id, address),
    assign: (id, role) => node.assign(id, role),
    remove: (id) => node.remove(id),
    transfer: (to) => node.transfer(to),
    image: (database) => node.image(database),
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
  if (request.consistency !== 'linearizable' || request.work.action === 'describe') return sink;
  const leaves = arrives();
  return {
    rows: (batch) => sink.rows(batch),
    end: (result) => {
      if (result.kind !== 'failed' || saysSomething(result)) leaves();
      sink.end(result);
    },
  };
}

/** For a transaction, the time of its beginning counts, and for requests that wait the arrival of the first one. */
function watchedSession(session: NodeSession, arrives: Arrival): NodeSession {
  let leaves = (): void => undefined;
  let unanswered = 0;
  return {
    get inTransaction() {
      return session.inTransaction;
    },
    submit: (request, sink) => {
      if (!session.inTransaction && unanswered === 0) leaves = arrives();
      unanswered++;
      const isWatched = request.consistency === 'linearizable';
      const end = (result: RequestResult): void => {
        unanswered--;
        if (isWatched && saysSomething(result)) leaves();
        sink.end(result);
      };
      return session.submit(request, { rows: (batch) => sink.rows(batch), end });
    },
    close: () => session.close(),
  };
}

/** An answer that only confirms a write needs no check, because the write's own log entry proves it. */
function saysSomething(result: RequestResult): boolean {
  if (result.kind === 'failed') return SAYS_SOMETHING.has(result.failure.code);
  if (result.kind === 'described' || result.results instanceof Uint8Array) return false;
  return result.results.some(({ columns }) => columns.length > 0);
}
