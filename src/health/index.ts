export { type AskStarting, askAll, askMembers, askNode } from './ask.ts';
export type { MemberHealth } from './availability.ts';
export { assessCluster, type ClusterHealth } from './health.ts';
export {
  type CheckAnswer,
  type CheckedInstance,
  type CheckName,
  InstanceChecks,
  isCheckName,
  promptReadiness,
} from './instance-checks.ts';
export { withLeaderContacts } from './leader-contacts.ts';
export { leaderEvidence } from './leader-evidence.ts';
export { diagnoseLeaderless } from './leaderless.ts';
export { memberFacts } from './member-facts.ts';
export {
  copyReadiness,
  instanceReadiness,
  nodeReadiness,
  RELAY_PROBE_MS,
} from './node-readiness.ts';
export { pendingRoleProblem } from './pending-role.ts';
export { configuredByOf } from './replacement.ts';
export type { ReplicaHealth } from './replicas.ts';
export { resourceWarnings } from './resource-warnings.ts';
export { roleReadiness } from './role-readiness.ts';
export { foreignAddresses, splitBrainWarning } from './split-brain.ts';
export {
  type ClusterReplies,
  leaderOf,
  type MemberReply,
  newestMembers,
  replyOf,
  type StatusReply,
  statusReportsOf,
} from './status-reply.ts';
