import type { Readiness } from '../../common/base/public.ts';
import type { SchemaEvent } from './events.ts';
import type { Finding, NamespaceReport, NamespaceStatus, Wait } from './status-types.ts';

/** The migrations of one namespace, made by `defineMigrations`. */
export interface DeclaredMigrations {
  readonly namespace: string;
}

/** Options for taking part in the migrations of a database (docs/migrations.md). */
export interface SchemaOptions {
  /** Migrations that the program's code knows. Several namespaces are independent of each other. */
  readonly migrations: DeclaredMigrations | readonly DeclaredMigrations[];
  /**
   * Who applies migrations. 'coordinate' (default): this program, as soon as they are allowed. 'wait': other programs.
   * 'require': other programs, and `ready` fails unless everything is applied.
   */
  readonly mode?: 'coordinate' | 'wait' | 'require' | undefined;
  /** Name of the program's release, as it is shown in messages and reports. */
  readonly release?: string | undefined;
  readonly onEvent?: ((event: SchemaEvent) => void) | undefined;
  readonly hooks?: SchemaHooks | undefined;
  readonly policy?: SchemaPolicy | undefined;
}

/**
 * Functions that run around migrations, outside their transactions. If one throws, nothing is undone: the error is
 * reported as an event (`hook`), and the function runs again within seconds. So it must be safe to run it twice.
 */
export interface SchemaHooks {
  /** Runs before this program applies its first migration. While it fails, this program applies nothing. */
  readonly beforeAll?: SchemaHook | undefined;
  /** Runs when this program has applied all migrations that it can apply now. */
  readonly afterAll?: SchemaHook | undefined;
  /** Runs when this program may use the database for the first time. */
  readonly onReady?: SchemaHook | undefined;
}

export type SchemaHook = (context: { readonly signal: AbortSignal }) => Promise<void> | void;

/** Decisions that the program makes automatically, instead of waiting for an operator. */
export interface SchemaPolicy {
  /**
   * What to do when older code has blocked a migration for `waitMs`. 'alert' reports it (event `lagging`). 'exclude'
   * also stops waiting for that code, which is locked out (fenced) when the migration is applied. 'fail-start' also
   * makes `ready` fail with MIGRATION_BLOCKED if this program waits for that migration.
   */
  readonly lagging?:
    | { readonly waitMs: number; readonly then: 'alert' | 'exclude' | 'fail-start' }
    | undefined;
  /**
   * Like `lagging`, but for older code on a node that has been unreachable for `waitMs`, at least 15 000 ms. A new
   * leader restarts the count. A client that has been unreachable for a minute never blocks a migration.
   */
  readonly absent?:
    | { readonly waitMs: number; readonly then: 'alert' | 'exclude' | 'fail-start' }
    | undefined;
  /** Whether migrations that break older code wait for `finalize`. An operator's decision takes precedence. */
  readonly finalize?: 'auto' | 'manual' | undefined;
  /** What sessions may do if they do not declare which schema they know. An operator's decision takes precedence. */
  readonly undeclaredSessions?: 'allow' | 'read-only' | 'refuse' | undefined;
}

/** Namespace and reason of a decision such as `hold`. The namespace is needed only if the program has several. */
export interface SchemaDecision {
  readonly namespace?: string | undefined;
  readonly reason?: string | undefined;
}

/** Options of `Schema.up` and `Schema.wait`: the migration to reach, and a signal that aborts the wait. */
export interface SchemaGoal {
  /** Name of a migration. Default: all. */
  readonly to?: string | undefined;
  /** Needed only if several namespaces have a migration of this name. */
  readonly namespace?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Events of a database handle that takes part in migrations. */
export interface DatabaseEvents {
  /** `gen` counts every change of the schema's state. */
  schema: { readonly namespace: string; readonly gen: number; readonly version: number };
  /** A migration that breaks this program's code was applied. */
  fenced: { readonly reason: string };
}

/** Pending migrations and what they wait for. */
export interface SchemaPlan {
  readonly namespace: string;
  /** The pending migrations, in the order in which they will be applied. */
  readonly pending: readonly { readonly name: string; readonly kind: string }[];
  readonly waits: readonly Wait[];
}

/** The schema of a database, for a program that takes part in its migrations. */
export interface Schema extends AsyncDisposable {
  /**
   * Resolves when the program may use the database. Throws QuorateError: SCHEMA_TOO_NEW, SCHEMA_DIVERGED,
   * SCHEMA_EPOCH_GAP, MIGRATION_OUT_OF_ORDER, the error of a failed migration, CLOSED.
   */
  ready(options?: { readonly signal?: AbortSignal | undefined }): Promise<void>;
  /** Whether this program can take over traffic in a rolling upgrade, as of the last check of the migration state. */
  readonly readiness: Readiness;
  /** The migration state that the database reported at the last check, one report for each namespace. */
  readonly reports: readonly NamespaceReport[];
  /** Checks the migration state now, instead of at the next regular check a few seconds later. */
  poke(): void;
  /**
   * Returns the status of all namespaces of the database, even while this program may not use it. Throws QuorateError.
   */
  status(): Promise<readonly NamespaceStatus[]>;
  /**
   * Yields events until the loop ends, the signal is aborted or the schema is closed. Buffers at most 1000 events.
   * @example for await (const event of db.schema.watch()) console.log(event.kind);
   */
  watch(options?: {
    readonly signal?: AbortSignal | undefined;
  }): AsyncIterableIterator<SchemaEvent>;
  /** Returns this program's pending migrations. Throws QuorateError. */
  plan(): Promise<readonly SchemaPlan[]>;
  /**
   * Applies migrations up to `to`, or all, and resolves when they are applied. In the mode 'wait', only this call makes
   * the program apply migrations. Throws QuorateError: the error of a failed migration, MIGRATION_UNKNOWN, CLOSED, and
   * the errors of `ready`.
   */
  up(options?: SchemaGoal): Promise<void>;
  /** Waits until any program has applied the migrations up to `to`, or all. Throws the errors of `up`. */
  wait(options?: SchemaGoal): Promise<void>;
  /** Checks that the database is as its migrations made it; reads all of it. Throws QuorateError. */
  verify(): Promise<readonly Finding[]>;
  /**
   * Pauses all migrations until `release` is called. Like the other decisions, such as `exclude` and `finalize`, the
   * hold is recorded in the database with this program as its author.
   */
  hold(decision?: SchemaDecision): Promise<void>;
  release(decision?: SchemaDecision): Promise<void>;
  /** Excludes a participant, so that migrations no longer wait for it. Throws QuorateError PARTICIPANT_NOT_FOUND. */
  exclude(participant: string, decision?: SchemaDecision): Promise<void>;
  include(participant: string, decision?: SchemaDecision): Promise<void>;
  /** Lets this migration, or all, break older code. This is needed with the policy `finalize: 'manual'`. */
  finalize(migration?: string, decision?: SchemaDecision): Promise<void>;
  /** Lets a migration that failed too often be tried again. */
  repair(migration: string, decision?: SchemaDecision): Promise<void>;
  /**
   * Marks everything up to this migration as applied without executing it. Throws QuorateError BASELINE_REFUSED,
   * MIGRATION_UNKNOWN.
   */
  baseline(migration: string, decision?: SchemaDecision): Promise<void>;
  /** Returns metrics of the migrations in the text format of Prometheus. Throws QuorateError. */
  metrics(): Promise<string>;
  /** Stops taking part, so that no other program waits for this one. */
  close(): Promise<void>;
}
