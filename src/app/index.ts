export {
  directoryUser,
  exitDespiteLookups,
  isLookupRunning,
  makeTemporary,
  onStopSignal,
  openNetwork,
  systemClock,
  timeLimit,
} from '../common/platform/index.ts';
export { missingText } from '../core/offline/index.ts';
export { directoryAddress } from '../host/index.ts';
export { type ClusterClient, openClient } from './cluster-client.ts';
export { type ConnectOptions, connect } from './connect.ts';
export { credentialSources } from './credentials/credential-files.ts';
export { type DumpResult, dumpDatabase } from './directories/dump-database.ts';
export { type InspectedDirectory, inspectDirectory } from './directories/inspect.ts';
export { planRecovery, type RecoveryPlan, recoverCluster } from './directories/recover.ts';
export { restoreCluster } from './directories/restore-cluster.ts';
export {
  type EachDatabaseOptions,
  type EachDatabaseResult,
  forEachDatabase,
} from './each-database.ts';
export { backupDestination } from './files/backup-destination.ts';
export { checkWithoutCluster } from './files/check-migrations.ts';
export { importModule } from './files/import-module.ts';
export { migrationFiles, migrationsFromFolder } from './files/migration-files.ts';
export { restoreToFile } from './files/restore-to-file.ts';
export { type AdoptedTransaction, AdoptedTransactions } from './in-process/adopted-transactions.ts';
export { type ColumnOrigin, columnOrigins, DEFINITIONS } from './in-process/column-origins.ts';
export { HostedNode } from './in-process/hosted-node.ts';
export { LeasedReader } from './in-process/leased-reader.ts';
export { openReplica, type SharedReplica } from './in-process/shared-replica.ts';
export { loggerFor, recordText } from './logging.ts';
export { MemberReadiness } from './members/member-readiness.ts';
export { RoleManager } from './members/role-manager.ts';
export { RollCall } from './members/roll-call.ts';
export { DEFAULT_DIRECTORY, readNodeOptions } from './node-options/declarations.ts';
export { flagsIn } from './node-options/flags.ts';
export { lineSink, logFormatOf } from './node-options/log-lines.ts';
export { namingFor } from './node-options/naming.ts';
export { storedTokens } from './node-server/stored-tokens.ts';
export { openConfiguredClient } from './open/configured-client.ts';
export { startConfiguredNode, takeOverNode } from './open/configured-node.ts';
export { startDevelopmentNode, startOrFindNode } from './open/development-node.ts';
export { hasDirectory } from './open/directory-node.ts';
export { dropInNode } from './open/drop-in-node.ts';
export { checkedOptions } from './option-checks/check-options.ts';
export type { LogRecord, NodeOptions, QuorateNode, ReplicaOptions, S3Options } from './options.ts';
export { READY_MS, startWatchingNode } from './running-node.ts';
export { AddressClaims } from './start/address-claims.ts';
export { joinCluster } from './start/join.ts';
export { bootstrapWithPeers, isPeer } from './start/peers.ts';
export { isFresh, recordPlan } from './start/record-plan.ts';
export { othersToJoin, planStart } from './start/start-plan.ts';
export { startingWork } from './start/starting-answer.ts';
export { startNode } from './start-node.ts';
export {
  type ClusterSettings,
  clusterSettingsOf,
  consistencyOf,
  type Environment,
  NODE_ONLY,
  type NodeSettings,
  TLS_FILES,
  variablesOf,
} from './variables/cluster-variables.ts';
export { checkUnreadVariables } from './variables/ignored-variables.ts';
export { developmentSettingsOf, modeOf } from './variables/mode.ts';
export { NODE_VARIABLES } from './variables/node-variables.ts';
export { requirePeers } from './variables/require-peers.ts';
export { unknownVariableWarnings } from './variables/unknown-variables.ts';
