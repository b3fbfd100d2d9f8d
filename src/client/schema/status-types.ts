import type { RunningMigration } from '../../common/metrics/public.ts';
import type {
  MigrationProgress,
  OpenTask,
  ParticipantStatus,
  Trial,
} from '../../common/migration-rules/public.ts';

export type {
  MigrationProgress,
  MigrationStage,
  NamespaceReport,
  Obstacle,
  OpenTask,
  ParticipantStatus,
  Trial,
  Wait,
} from '../../common/migration-rules/public.ts';

/** A migration that is not applied yet, as reported by the instances that use the database. */
export interface PendingStatus extends MigrationProgress {
  readonly name: string;
  readonly kind: string;
  /** Ids of the running instances whose code does not know this migration and would be broken by it. */
  readonly blockedBy: readonly string[];
  /** Unfinished migration tasks that must complete before this migration can be applied; absent = none. */
  readonly openTasks?: readonly OpenTask[] | undefined;
  /** Number of attempts that have failed. */
  readonly attempts: number;
  /** Error of the last attempt; '' while another one runs. */
  readonly error: string;
  /** True if an attempt has begun and is not known to have ended. */
  readonly isAttempting?: boolean | undefined;
  /** True if the migration runs online, in batches. */
  readonly isOnline?: boolean | undefined;
  /** True if the instance that began the migration was stopped, and no running instance's code contains it. */
  readonly leftBehind?: boolean | undefined;
  /** Result of the dry run that is made while older instances block the migration. Missing if there was none. */
  readonly trial?: Trial | undefined;
}

/** A migration that has been applied. */
export interface AppliedStatus {
  readonly name: string;
  readonly kind: string;
  readonly version: number;
  readonly by: string;
  readonly release: string;
  readonly finishedMs: number;
  readonly pages: number;
}

/** Complete migration status of one namespace (an independent set of migrations in the database). */
export interface NamespaceStatus {
  readonly namespace: string;
  /** Schema version: the number of applied migrations, not counting those of kind `contract`. */
  readonly version: number;
  /** Schema version of the newest applied migration that locks out older code. */
  readonly floor: number;
  readonly phase: string;
  /** The instances of the application that have registered their migrations. */
  readonly participants: readonly ParticipantStatus[];
  readonly pending: readonly PendingStatus[];
  /** What the members are doing for pending migrations. Missing if nothing, or if they were not asked, as in a local read. */
  readonly running?: readonly RunningMigration[] | undefined;
  /** Applied migrations, the newest first. */
  readonly applied: readonly AppliedStatus[];
  /** Operator settings, by name: hold, finalize-policy, finalized, override-fence. */
  readonly controls: Readonly<Record<string, string>>;
}

/** The kinds of checks that `Schema.verify` makes. */
export type FindingKind =
  | 'history'
  | 'migrations'
  | 'drift'
  | 'foreign-keys'
  | 'integrity'
  | 'indexes'
  | 'failed'
  | 'tasks'
  | 'nodes';

/** One result of a verification. */
export interface Finding {
  readonly check: FindingKind;
  readonly ok: boolean;
  /** Name of the migration namespace or the node that the finding is about; '' for the whole database. */
  readonly subject: string;
  readonly text: string;
  /** Arguments of `quorate migrate` that would solve the problem. */
  readonly commands: readonly (readonly string[])[];
}
