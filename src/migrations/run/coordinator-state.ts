import type { NamespaceReport, SchemaOptions } from '../../client/index.ts';
import { notReady, type QuorateError, type Readiness, SERVING } from '../../common/base/index.ts';
import type { Migrations } from '../define.ts';
import type { Registered } from '../schema-client.ts';
import type { Step } from '../steps.ts';
import { type MigrationError, migrationKey, type Reconciliation } from './reconciliation.ts';

/** Whether the application may use the database. */
export type ServingDecision =
  /** At the start, and when the reason for a refusal may have gone. */
  | { readonly kind: 'undecided'; readonly error?: undefined; readonly readiness: Readiness }
  | { readonly kind: 'serving'; readonly error?: undefined }
  /** `readiness`: whether this instance may replace an older one meanwhile. */
  | { readonly kind: 'waiting'; readonly error: QuorateError; readonly readiness: Readiness }
  | { readonly kind: 'refused'; readonly error: QuorateError };

/** What the driver does next. Each task ends with one `TaskResult`. */
export type CoordinatorTask =
  /** Send the migration list to the leader. `isCompared`: the list was just brought in line with the history. */
  | { readonly kind: 'register'; readonly isCompared: boolean }
  /** Give the list the kinds and checksums in the history. If that changes nothing, `outcome` of `register` stands. */
  | { readonly kind: 'compare'; readonly outcome: Registered | QuorateError }
  | MigrateTask
  | RepeatTask
  /** Start the hooks and tasks that are due, and carry out the policies. */
  | { readonly kind: 'hooks'; readonly reconciliation: Reconciliation }
  /** Find out whether only older instances delay the migrations that this one needs. */
  | { readonly kind: 'check-readiness' }
  /** Sleep for about `ms`. With `watches`, a change of the migration tables ends the pause. */
  | { readonly kind: 'pause'; readonly ms: number; readonly watches: boolean };

export interface MigrateTask {
  readonly kind: 'migrate';
  readonly migrations: Migrations;
  readonly step: Step;
  /** Set if it follows another migration without a registration in between: the schema version after that one. */
  readonly version?: number;
}

/** Run the repeatable SQL (triggers, views) of a namespace. `again`: this instance has run it before. */
export interface RepeatTask {
  readonly kind: 'repeat';
  readonly namespace: string;
  readonly sql: string;
  readonly again: boolean;
}

/** The result of the current task. */
export type TaskResult =
  | { readonly kind: 'registered'; readonly registered: Registered }
  /** `lists`: the migration lists, if the comparison has changed them. */
  | { readonly kind: 'compared'; readonly lists: readonly Migrations[] | undefined }
  /**
   * 'image': the leader has copied the result of this and all later migrations. 'other': another instance was faster.
   * 'postponed': a `before` hook has not finished, or batches are left.
   */
  | { readonly kind: 'migrated'; readonly by: 'self' | 'image' | 'other' | 'postponed' }
  | { readonly kind: 'repeated' }
  /** `refusal`: a policy says to give up waiting. */
  | { readonly kind: 'hooked'; readonly refusal: QuorateError | undefined }
  | { readonly kind: 'readiness-checked'; readonly readiness: Readiness }
  | { readonly kind: 'woke' }
  | { readonly kind: 'error'; readonly error: QuorateError };

/** Something that happens while a task runs. It changes the state, but not the task. */
export type Notice =
  /** `Schema.up` asks for these migrations. */
  | { readonly kind: 'allowed'; readonly keys: readonly string[] }
  /** An operator has allowed another attempt at a migration. */
  | { readonly kind: 'repaired'; readonly key: string }
  /** A backfill has finished a batch. */
  | { readonly kind: 'progress'; readonly name: string; readonly done: number }
  /** Something may have changed that the current round has not seen. */
  | { readonly kind: 'poked' };

/** A round goes from one pause to the next: register, apply what may be applied, decide. */
export interface Round {
  /** The migrations or repeatable scripts that come after the current one. */
  readonly queue: readonly (MigrateTask | RepeatTask)[];
  /** Whether a migration was applied since the last registration. */
  readonly hasMigrated: boolean;
  /** Whether the round has found a database without migrations. */
  readonly isBuilding: boolean;
  /** The error of a migration that was sent without a registration. It is handled after the next one. */
  readonly early: MigrationError | undefined;
  /** Whether repeatable SQL had to be left for a later round. */
  readonly hasSkipped: boolean;
  readonly blocked: readonly MigrationError[];
  /** Whether an operator has repaired a migration. Failures seen in this round may be older than that. */
  readonly isRepaired: boolean;
  /** Whether somebody has asked for another round during this one. */
  readonly isPoked: boolean;
}

export interface CoordinatorState {
  readonly mode: NonNullable<SchemaOptions['mode']>;
  readonly lists: readonly Migrations[];
  readonly task: CoordinatorTask;
  readonly round: Round;
  /** The leader's latest answer to the migration list. */
  readonly registered: Registered | undefined;
  readonly verdict: ServingDecision;
  /** 'first': this instance has not run the repeatable SQL yet. 'again': the schema may have changed since it has. */
  readonly repeatable: 'first' | 'again' | 'done';
  /** By `migrationKey`: the last error of each migration that has failed. */
  readonly failures: ReadonlyMap<string, QuorateError>;
  /** Keys of the migrations that `Schema.up` has asked for. They are applied in any `mode`. */
  readonly allowed: ReadonlySet<string>;
  /** Keys of the migrations that this instance has applied. */
  readonly applied: readonly string[];
}

export const NEW_ROUND: Round = {
  queue: [],
  hasMigrated: false,
  isBuilding: false,
  early: undefined,
  hasSkipped: false,
  blocked: [],
  isRepaired: false,
  isPoked: false,
};

export const NOT_STARTED = notReady(
  'the instance has not checked its migrations against the database yet',
);

export function initialState(
  mode: CoordinatorState['mode'],
  lists: readonly Migrations[],
): CoordinatorState {
  return {
    mode,
    lists: [...lists],
    task: { kind: 'register', isCompared: false },
    round: NEW_ROUND,
    registered: undefined,
    verdict: { kind: 'undecided', readiness: NOT_STARTED },
    repeatable: 'first',
    failures: new Map(),
    allowed: new Set(),
    applied: [],
  };
}

const NO_REPORTS: readonly NamespaceReport[] = [];

export function reportsOf({ registered }: CoordinatorState): readonly NamespaceReport[] {
  return registered?.namespaces ?? NO_REPORTS;
}

export function reportOf(state: CoordinatorState, namespace: string): NamespaceReport | undefined {
  return reportsOf(state).find((each) => each.namespace === namespace);
}

/** Whether this instance is ready to replace an older one. */
export function readinessOf({ verdict }: CoordinatorState): Readiness {
  if (verdict.kind === 'serving') return SERVING;
  return verdict.kind === 'refused' ? notReady(verdict.error.message) : verdict.readiness;
}

/**
 * Returns why the instance does not serve after a round: what the leader has said to its next migration, or else
 * `readiness`. A blocked `contract` is no reason, since no instance needs it.
 */
export function whyWaiting({ round, lists }: CoordinatorState, readiness: Readiness): string {
  const needed = round.blocked.find(({ namespace, name }) => {
    const list = lists.find((each) => each.namespace === namespace);
    return list?.program.ordinal(name) !== undefined;
  });
  return needed?.error.message ?? readiness.reason;
}

/** Returns the error of the first of these migrations that has failed. */
export function failureOf(
  { failures }: CoordinatorState,
  namespace: string,
  names: Iterable<string>,
): QuorateError | undefined {
  return Array.from(names, (name) => failures.get(migrationKey(namespace, name))).find(Boolean);
}
