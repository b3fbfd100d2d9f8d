import { ANY_VERSION, choosePath, type Proof } from '../../../common/paths/index.ts';
import type { SessionState } from '../../machine/index.ts';
import type { NodeRequest } from '../contract.ts';

/** The initial state of a session, which has not run any statement yet. */
export const FRESH: SessionState = { transaction: 'none', aborted: false, ownConnection: false };

/** The state of a session whose transaction has not written. */
export const READING: SessionState = { ...FRESH, transaction: 'read' };

export interface RouteQuestion {
  /** This node is the leader and not handing leadership over. */
  readonly leader: boolean;
  readonly request: Pick<NodeRequest, 'work' | 'consistency' | 'continuesSnapshot'>;
  readonly session: { readonly readOnly: boolean; readonly state: SessionState } | undefined;
  /** The caller has a read-only token. */
  readonly onlyReads?: boolean | undefined;
  readonly redirectedBy: readonly ThreadKind[];
  /** This node knows that everything the session has seen is committed. */
  readonly reached: boolean;
}

export type ThreadKind = 'machine' | 'reader';

/** The consistency condition that must hold before a read runs, or before its answer is sent to the client. */
export type ReadCondition =
  /** No condition: the read uses the version that its transaction has pinned, or accepts any version. */
  | 'none'
  | 'minimum-index'
  /** The data is not older than the caller allows. */
  | 'staleness'
  /** A quorum has confirmed this node's leadership, in a round of heartbeats that began after the read arrived. */
  | 'read-round'
  /** Like `read-round`, but without the round while the leader's lease is valid. */
  | 'lease'
  /** The node has applied the log up to a read index that it fetched from the leader after the read arrived. */
  | 'leader-index';

export type Route =
  /** Runs on the SQL thread. Without a `proof`, the request must obtain one before its answer leaves. */
  | { readonly target: 'machine'; readonly proof: Proof | undefined }
  | { readonly target: 'reader'; readonly condition: ReadCondition }
  | { readonly target: 'refused'; readonly code: 'NOT_LEADER' | 'REDIRECTED' | 'READ_ONLY' };

const NOT_LEADER: Route = { target: 'refused', code: 'NOT_LEADER' };
const REDIRECTED: Route = { target: 'refused', code: 'REDIRECTED' };
const READ_ONLY: Route = { target: 'refused', code: 'READ_ONLY' };

/** Chooses the thread for a request. The SQL text is only a hint: a thread that cannot run it answers `redirect`. */
export function route(question: RouteQuestion): Route {
  const { request, session, leader, redirectedBy, reached } = question;
  const { work, consistency } = request;
  const { transaction, aborted, ownConnection } = session?.state ?? FRESH;
  if (session?.readOnly) {
    if (redirectedBy.length > 0) return REDIRECTED;
    // A read-only transaction keeps the version that its first statement saw, so later statements need not wait.
    const hasBegun = transaction !== 'none' || aborted || request.continuesSnapshot === true;
    const condition = hasBegun ? 'none' : readCondition(consistency, leader);
    return { target: 'reader', condition };
  }
  // A reader can neither write nor take the write lock. The SQL thread checks the rights of a schema request itself.
  if (question.onlyReads === true && work.action !== 'schema') {
    if (redirectedBy.length > 0) return READ_ONLY;
    return { target: 'reader', condition: readCondition(consistency, leader) };
  }
  // An aborted transaction stays on the SQL thread, even on a follower: all statements fail until ROLLBACK (M12).
  if (aborted) return { target: 'machine', proof: ANY_VERSION };
  let target = firstThread(work, leader);
  if (transaction !== 'none' || ownConnection) {
    if (!leader) return NOT_LEADER;
    target = 'machine';
  } else if (redirectedBy.length > 0) {
    target = redirectedBy.includes('reader') ? 'machine' : 'reader';
    if (redirectedBy.includes(target)) return REDIRECTED;
  }
  if (target === 'reader') return { target, condition: readCondition(consistency, leader) };
  if (!leader) return NOT_LEADER;
  // A deposed leader may lack the session's writes. Skip the leadership check only if they are committed here (M6).
  const acceptsAny = consistency === 'local' || (consistency === 'session' && reached);
  return { target, proof: acceptsAny ? ANY_VERSION : undefined };
}

function readCondition(consistency: NodeRequest['consistency'], leader: boolean): ReadCondition {
  if (consistency === 'session') return 'minimum-index';
  if (consistency === 'local') return 'staleness';
  if (!leader) return 'leader-index';
  return consistency === 'lease' ? 'lease' : 'read-round';
}

/** Returns the thread of the request's path. A thread redirects the request if SQLite finds it to be of another kind. */
function firstThread(work: NodeRequest['work'], leader: boolean): ThreadKind {
  if (work.action === 'changes') return 'machine';
  const path = choosePath(work, leader ? 'leader' : 'follower');
  return path === 'reader' || path === 'dry-run' ? 'reader' : 'machine';
}
