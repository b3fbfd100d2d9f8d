import {
  count,
  decimal,
  flag,
  listOf,
  logIndex,
  type Member,
  type NodeId,
  objectOf,
  oneOf,
  optional,
  QuorateError,
  type Role,
  readJson,
  recordOf,
  type Shape,
  term,
  text,
} from '../../common/base/index.ts';
import { HEALTH_EVIDENCE } from '../../common/cluster/index.ts';
import type { NodeActivity, WorkProgress } from '../../common/metrics/index.ts';
import { LOCK_REASONS } from '../../common/wire/index.ts';
import type { NodeStatusReport } from '../types/index.ts';

const ROLES: readonly Role[] = ['voter', 'stand-by', 'spare'];

const index: Shape<ReturnType<typeof logIndex>> = (value, name) => logIndex(count(value, name));
/** Parses a node id. Ids above 2^53 are sent as text, since a JSON number would lose precision. */
const id: Shape<NodeId> = (value, name) => {
  return BigInt(typeof value === 'string' && /^\d{1,20}$/.test(value) ? value : count(value, name));
};

const MEMBER = objectOf({ id, address: text(), role: oneOf(...ROLES) });

const PROFILE = objectOf({
  version: text(),
  startedAt: count,
  certificateBeginsAt: optional(decimal),
  certificateEndsAt: optional(decimal),
  credentialsProblem: optional(text()),
  encryptionKeyId: optional(text()),
  startFlags: optional(listOf(text())),
  sharedSettings: optional(recordOf(text())),
  wantedRoles: optional(objectOf({ voters: count, standbys: count })),
  dashboard: optional(text()),
  freeBytes: optional(decimal),
  diskBytes: optional(decimal),
  residentBytes: optional(decimal),
  dataBytes: optional(decimal),
  dataBytesInMemory: optional(decimal),
  at: count,
  commits: objectOf({
    count,
    totalMs: decimal,
    boundsMs: listOf(decimal),
    counts: listOf(decimal),
  }),
});

const WORK = objectOf({
  task: text(),
  unit: oneOf('bytes', 'entries'),
  done: count,
  total: count,
  startedAt: count,
  remainingMs: optional(count),
});

const ACTIVITY = listOf(
  objectOf({
    id: text(),
    node: text(),
    database: text(),
    state: oneOf('holding', 'waiting', 'running'),
    client: text(),
    ageMs: count,
    idleMs: count,
    sql: text(),
    queued: optional(count),
    // A later release may have more reasons.
    lockReason: optional((value) => LOCK_REASONS.find((reason) => reason === value)),
  }),
);

const ACTIVITY_WITH_CONFLICTS = objectOf({
  entries: ACTIVITY,
  conflicts: listOf(
    objectOf({ node: text(), database: text(), sql: text(), client: text(), count, agoMs: count }),
  ),
});

/** A node of an older release sends only the entries. It runs no concurrent transactions, so it has no conflicts. */
const NODE_ACTIVITY: Shape<NodeActivity> = (value, name) =>
  Array.isArray(value)
    ? { entries: ACTIVITY(value, name), conflicts: [] }
    : ACTIVITY_WITH_CONFLICTS(value, name);

const STATUS = objectOf({
  id,
  address: text(),
  role: oneOf('leader', 'candidate', 'follower'),
  memberRole: optional(oneOf(...ROLES)),
  term: (value, name) => term(count(value, name)),
  leader: optional(objectOf({ id, address: text() })),
  members: listOf(MEMBER),
  lastIndex: index,
  stored: index,
  commit: index,
  applied: index,
  snapshotIndex: index,
  lastTerm: optional(count),
  databases: listOf(text()),
  quarantined: flag,
  diskFull: optional(flag, false),
  space: optional(
    objectOf({
      limitBytes: count,
      workingBytes: count,
      availableBytes: count,
      refusesWrites: flag,
    }),
  ),
  health: optional(HEALTH_EVIDENCE),
  logDowngrade: optional(oneOf('off', 'pending', 'done')),
  mismatch: optional(
    objectOf({ index: count, database: text(), ageMs: count, writer: optional(text()) }),
  ),
  commitAheadMs: optional(count),
  unreachableVoters: optional(listOf(id)),
  blockers: optional(ACTIVITY),
  longQueues: optional(listOf(objectOf({ database: text(), waiting: count, waitedMs: count }))),
  counters: recordOf(count),
  logBytes: count,
  followers: listOf(
    objectOf({ id, match: index, state: text(), lag: count, health: optional(HEALTH_EVIDENCE) }),
  ),
  work: optional(listOf(WORK), []),
  backup: optional(
    objectOf({
      last: text(),
      problem: text(),
      loggedTo: optional(count),
      lagMs: optional(count),
      place: optional(text()),
      keepsLog: optional(flag),
      keyIds: optional(listOf(text())),
      locked: optional(listOf(objectOf({ name: text(), keyId: text() }))),
      damaged: optional(listOf(text())),
      takenAfter: optional(count),
    }),
  ),
  archive: optional(
    objectOf({
      place: text(),
      end: optional(
        objectOf({
          index: count,
          term: optional(count),
          time: count,
          cluster: text(),
          isEncrypted: optional(flag),
        }),
      ),
      problem: optional(text()),
    }),
  ),
  readiness: optional(
    objectOf({ state: oneOf('serving', 'waiting', 'not-ready'), reason: text() }),
  ),
  bootstrap: optional(
    objectOf({ peers: listOf(text()), founder: optional(id), held: optional(text()) }),
  ),
  otherClusters: optional(listOf(text())),
  profile: optional(PROFILE),
});

/** Parses a node's status from JSON, ignoring properties that newer versions add. Throws QuorateError PROTOCOL. */
export function parseStatusReport(json: string): NodeStatusReport {
  return readJson(json, STATUS, refusal);
}

/** Parses only the members of a status, since other versions may omit other fields. Throws QuorateError PROTOCOL. */
export function parseMembers(json: string): readonly Member[] {
  return readJson(json, objectOf({ members: listOf(MEMBER) }), refusal).members;
}

/** Parses the progress report of a node that is starting. Throws QuorateError PROTOCOL. */
export function parseWork(json: string): readonly WorkProgress[] {
  return readJson(json, listOf(WORK), refusal);
}

/** Parses a node's answer to Activity. Throws QuorateError PROTOCOL. */
export function parseActivity(json: string): NodeActivity {
  return readJson(json, NODE_ACTIVITY, refusal);
}

function refusal(why: string, cause: unknown): QuorateError {
  return new QuorateError('PROTOCOL', `a node sent an invalid status report: ${why}`, {
    cause,
  });
}
