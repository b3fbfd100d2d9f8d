import { logIndex } from '../../../common/base/index.ts';
import type { DatabaseChanges } from '../../../common/cluster/index.ts';
import type { RequestFailure, WatchSink } from '../contract.ts';
import * as failures from './failures.ts';
import type { RequestContext } from './request-context.ts';
import { LONG_POLL_MS } from './waiting-read.ts';

/**
 * Tells a client which databases have changed, as soon as this node has applied an entry after the index `after`, and
 * after `LONG_POLL_MS` at the latest. The node keeps nothing between two requests, so the next may go to any node and
 * still miss no change (TOLD). Returns a function that ends the wait, which is then answered at once.
 */
export function watch(context: RequestContext, after: number, sink: WatchSink): () => void {
  const { node, clock } = context;
  let isAnswered = false;
  let cancelWait: (() => void) | undefined;
  const answer = (): void => {
    if (isAnswered) return;
    isAnswered = true;
    cancelLimit();
    cancelWait?.();
    const refusal = staleRefusal(context, after);
    if (refusal === undefined) sink.changed(changesAfter(context, after));
    else sink.failed(refusal);
  };
  const next = logIndex(Math.min(after + 1, Number.MAX_SAFE_INTEGER));
  const cancelLimit = context.at(clock.now() + LONG_POLL_MS, answer);
  if (staleRefusal(context, after) !== undefined) answer();
  else cancelWait = node.localData.applied.when(next, answer);
  return answer;
}

/**
 * A node that is cut off, or gets no entries, must not say that nothing has changed. Nor may a detached one, which would
 * report the changes of long ago. The client asks the leader.
 */
function staleRefusal({ node }: RequestContext, after: number): RequestFailure | undefined {
  if (node.localData.isDetached()) return failures.DETACHED;
  const { applied, ageMs, lag } = node.localData.staleness();
  const isStale = applied <= after && ageMs > LONG_POLL_MS;
  return isStale ? failures.tooStale(ageMs, lag) : undefined;
}

function changesAfter({ node }: RequestContext, after: number): DatabaseChanges {
  const { applied, changedDatabases } = node.localData;
  // A client that has just begun has no use for the names of all databases.
  const databases = after === 0 ? undefined : changedDatabases.after(after);
  return { index: applied.index, isKnown: databases !== undefined, databases: databases ?? [] };
}
