// The exports of src/migrations that belong to the package's public API.

export type {
  Base as HistoryBase,
  BrokenStatement,
  DryRunReport,
  Footprint,
  KeyAction,
  MigrationDryRun,
  MigrationKind,
  NeedlessRebuild,
  RowCountChange,
  SentStatement,
  TableFacts,
  TaskScope,
  WrongDefault,
} from '../common/migration-rules/public.ts';
export { changeColumns } from './change-columns.ts';
export {
  defineMigrations,
  type HistoryEnd,
  Migrations,
  type MigrationsOptions,
  type SquashedHistory,
} from './define.ts';
export { type Adoption, type AdoptOptions, adoptHistory } from './import/adopt.ts';
export type { HistoryTool } from './import/foreign-history.ts';
export type { ModuleFiles, TransactionHandle } from './import/modules.ts';
export type { FolderFormat, FolderOptions, MigrationFiles } from './import/types.ts';
export {
  type MigrationPlan,
  type PlanOptions,
  type PreflightReport,
  planMigrations,
  preflight,
} from './inspect/plan.ts';
export type { Precheck } from './inspect/prechecks.ts';
export type { LintCode, LintFinding } from './lint/finding.ts';
export { type NodeTask, nodeTask, type TaskContext } from './node-task.ts';
export { type RebuildOptions, rebuildTable } from './rebuild.ts';
export {
  type BatchMigrationOptions,
  type BatchStep,
  batchMigration,
  type Check,
  type CodeMigrationOptions,
  type CodeStep,
  codeMigration,
  type NamedStep,
  type SqlStep,
  type Step,
  type StepHooks,
  type StepOptions,
  type StepOrigin,
  sqlMigration,
} from './steps.ts';
