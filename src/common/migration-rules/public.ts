// The part of this folder that belongs to the package's public API.

export type {
  DryRunReport,
  Footprint,
  KeyAction,
  MigrationDryRun,
  NeedlessRebuild,
  RowChange as RowCountChange,
  TableFacts,
} from './dry-run-report.ts';
export {
  type Base,
  type ManifestEntry,
  type MigrationKind,
  Program,
  type TaskScope,
} from './manifest.ts';
export type { MigrationProgress, MigrationStage } from './progress.ts';
export type { NamespaceReport } from './schema-state.ts';
export type { BrokenStatement, SentStatement } from './sent-statement.ts';
export { SchemaTables, type Situation, type Trial } from './situation.ts';
export type { Obstacle, OpenTask, ParticipantStatus, Presence, Wait } from './waits.ts';
export type { WrongDefault } from './wrong-default.ts';
