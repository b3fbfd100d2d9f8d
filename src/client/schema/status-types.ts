import type { OpenTask, ParticipantStatus, Trial } from '../../common/migration-rules/public.ts';

export type {
  NamespaceReport,
  Obstacle,
  OpenTask,
  ParticipantStatus,
  Trial,
  Wait,
} from '../../common/migration-rules/public.ts';

/** A pending migration, with what the registered programs know about it. */
export interface PendingStatus {
  readonly name: string;
  readonly kind: string;
  /** Ids of active participants whose code does not know the migration and would break. */
  readonly blockedBy: readonly string[];
  /** Unfinished tasks that must be done first; absent = none. */
  readonly openTasks?: readonly OpenTask[] | undefined;
  readonly attempts: number;
  /** Error of the last attempt. */
  readonly error: string;
  /** Number of rows that a backfill migration has processed in its current pass over the table. */
  readonly done: number;
  /** True if the program that began the migration was stopped, and no running program has the migration. */
  readonly leftBehind?: boolean | undefined;
  /** Result of a trial on a copy of the data, made while older code blocks the migration; absent = not tried. */
  readonly trial?: Trial | undefined;
}

export interface AppliedStatus {
  readonly name: string;
  readonly kind: string;
  readonly version: number;
  readonly by: string;
  readonly release: string;
  readonly finishedMs: number;
  readonly pages: number;
}

/** Complete status of one namespace. */
export interface NamespaceStatus {
  readonly namespace: string;
  readonly version: number;
  readonly floor: number;
  readonly phase: string;
  readonly participants: readonly ParticipantStatus[];
  readonly pending: readonly PendingStatus[];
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
  | 'failed'
  | 'tasks'
  | 'nodes';

/** One result of a verification. */
export interface Finding {
  readonly check: FindingKind;
  readonly ok: boolean;
  /** Name of a namespace or node; '' for the whole database. */
  readonly subject: string;
  readonly text: string;
  /** Arguments of `quorate migrate` that would solve the problem. */
  readonly commands: readonly (readonly string[])[];
}
