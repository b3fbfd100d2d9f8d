import type { Readiness } from '../../common/base/public.ts';
import type { SchemaEvent } from './events.ts';
import type { Finding, NamespaceReport, NamespaceStatus, Wait } from './status-types.ts';

/** One named list of migrations (a namespace), as returned by `defineMigrations`. */
export interface DeclaredMigrations {
  readonly namespace: string;
}

/** Options for taking part in the migrations of a database (docs/migrations/write-and-deploy.md). */
export interface SchemaOptions {
  /** The application's migrations: one list, or several named lists (namespaces) that are independent. */
  readonly migrations: DeclaredMigrations | readonly DeclaredMigrations[];
  /**
   * Who applies migrations. 'coordinate' (default): this instance, as soon as nothing blocks them. 'wait': other
   * instances. 'require': other instances, and `Schema.ready` fails instead of waiting if a migration is not applied.
   */
  readonly mode?: 'coordinate' | 'wait' | 'require' | undefined;
  /** Name or version of the application's release, as shown in messages and reports. */
  readonly release?: string | undefined;
  /**
   * Makes this database the template of all databases that match a pattern, such as `'customer-*'`. They get each
   * migration after the template, and this instance's requests to them are protected as if they had the option `schema`
   * (docs/build/tenants.md).
   */
  readonly databases?: string | undefined;
  /** Called for each migration event of this instance, for example to log it. */
  readonly onEvent?: ((event: SchemaEvent) => void) | undefined;
  /** Functions that run as the migrations proceed. */
  readonly hooks?: SchemaHooks | undefined;
  /** Decides automatically what would otherwise wait for an operator. */
  readonly policy?: SchemaPolicy | undefined;
}

/**
 * Functions that run around migrations, outside their transactions. If one throws, nothing is undone: the error is
 * reported as an event (`hook`), and the function runs again within seconds. So it must be safe to run it twice.
 */
export interface SchemaHooks {
  /** Runs before this instance applies its first migration. Until it succeeds, no migration is applied here. */
  readonly beforeAll?: SchemaHook | undefined;
  /** Runs when this instance has applied all migrations that it can apply now. */
  readonly afterAll?: SchemaHook | undefined;
  /** Runs when this instance may use the database for the first time. */
  readonly onReady?: SchemaHook | undefined;
}

/** One of the functions in `SchemaHooks`. */
export type SchemaHook = (context: { readonly signal: AbortSignal }) => Promise<void> | void;

/** Policies that decide automatically what would otherwise wait for an operator. */
export interface SchemaPolicy {
  /**
   * What to do when a migration has waited `waitMs` for running instances with older code, which it would break.
   * 'alert' emits the event `lagging`. 'exclude' alerts and stops waiting, so those instances are locked out once the
   * migration is applied. 'fail-start' alerts and makes `ready` fail with MIGRATION_BLOCKED if this instance needs the
   * migration.
   */
  readonly lagging?:
    | { readonly waitMs: number; readonly then: 'alert' | 'exclude' | 'fail-start' }
    | undefined;
  /**
   * Like `lagging`, but for a migration that waits for a node that has been unreachable for `waitMs` (at least 15 000).
   * That time restarts with each new leader. Without this policy, a node that was killed delays migrations for only 5 s.
   */
  readonly absent?:
    | { readonly waitMs: number; readonly then: 'alert' | 'exclude' | 'fail-start' }
    | undefined;
  /** 'manual': migrations that break older code wait for `Schema.finalize()`. An operator's setting overrides this. */
  readonly finalize?: 'auto' | 'manual' | undefined;
  /** Access for clients that do not say which migrations their code knows. An operator's setting overrides this. */
  readonly undeclaredSessions?: 'allow' | 'read-only' | 'refuse' | undefined;
}

/** Options of `Schema.hold`, `exclude` and similar calls. `namespace` is needed only if the application has several. */
export interface SchemaDecision {
  readonly namespace?: string | undefined;
  /** Why the decision was made, for the audit log. */
  readonly reason?: string | undefined;
}

/** Options of `Schema.up` and `Schema.wait`: the migration to reach, and a signal that aborts the wait. */
export interface SchemaGoal {
  /** Name of the last migration to apply or to wait for. Default: all migrations. */
  readonly to?: string | undefined;
  /** Namespace of the migration named in `to`. Needed only if several namespaces have a migration of that name. */
  readonly namespace?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Events of a database handle that takes part in migrations. */
export interface DatabaseEvents {
  /** The migration state of a namespace has changed. `gen` is a counter that grows with each such change. */
  schema: { readonly namespace: string; readonly gen: number; readonly version: number };
  /** A migration that breaks this instance's code was applied. */
  fenced: { readonly reason: string };
}

/** Pending migrations and what they wait for. */
export interface SchemaPlan {
  readonly namespace: string;
  /** The pending migrations, in the order in which they will be applied. */
  readonly pending: readonly { readonly name: string; readonly kind: string }[];
  readonly waits: readonly Wait[];
}

/** The schema of a database, for an instance that takes part in its migrations. */
export interface Schema extends AsyncDisposable {
  /**
   * Resolves when the instance may use the database. Throws QuorateError: SCHEMA_TOO_NEW, SCHEMA_DIVERGED,
   * SCHEMA_EPOCH_GAP, MIGRATION_OUT_OF_ORDER, the error of a failed migration, CLOSED.
   * @example
   * const db = connect({ servers, database: 'app', schema: { migrations } });
   * await db.schema?.ready();
   */
  ready(options?: { readonly signal?: AbortSignal | undefined }): Promise<void>;
  /** Whether this instance can take over traffic in a rolling upgrade, as of the last check of the migration state. */
  readonly readiness: Readiness;
  /** The migration state that the database reported at the last check, one report for each namespace. */
  readonly reports: readonly NamespaceReport[];
  /** Checks the migration state now, instead of at the next regular check a few seconds later. */
  poke(): void;
  /**
   * Returns the status of all namespaces of the database, even while this instance may not use it. Throws QuorateError.
   */
  status(): Promise<readonly NamespaceStatus[]>;
  /**
   * Yields events until the loop ends, the signal is aborted or the schema is closed. Buffers at most 1000 events.
   * @example for await (const event of db.schema.watch()) console.log(event.kind);
   */
  watch(options?: {
    readonly signal?: AbortSignal | undefined;
  }): AsyncIterableIterator<SchemaEvent>;
  /** Returns this instance's pending migrations. Throws QuorateError. */
  plan(): Promise<readonly SchemaPlan[]>;
  /**
   * Applies migrations up to the one named in `to`, or all, and resolves when they are applied. This works even with
   * the option `mode: 'wait'`, with which the instance applies nothing by itself. Throws QuorateError: the error of a
   * failed migration, MIGRATION_UNKNOWN, CLOSED, and the errors of `ready`.
   */
  up(options?: SchemaGoal): Promise<void>;
  /** Waits until any instance has applied the migrations up to `to`, or all. Throws the errors of `up`. */
  wait(options?: SchemaGoal): Promise<void>;
  /** Checks that the database matches its migrations. This reads the whole database. Throws QuorateError. */
  verify(): Promise<readonly Finding[]>;
  /**
   * Pauses all migrations until `release` is called. Like the other decisions, such as `exclude` and `finalize`, the
   * hold is recorded in the database with this instance as its author.
   */
  hold(decision?: SchemaDecision): Promise<void>;
  /** Ends a `hold`, so that migrations continue. */
  release(decision?: SchemaDecision): Promise<void>;
  /** Lets migrations proceed without waiting for this node or client. Throws QuorateError PARTICIPANT_NOT_FOUND. */
  exclude(participant: string, decision?: SchemaDecision): Promise<void>;
  /** Reverses `exclude`, so that migrations wait for this node or client again. */
  include(participant: string, decision?: SchemaDecision): Promise<void>;
  /** Allows the named migration, or all migrations, to break older code. Needed with the policy `finalize: 'manual'`. */
  finalize(migration?: string, decision?: SchemaDecision): Promise<void>;
  /** Lets a migration that failed too often be tried again. */
  repair(migration: string, decision?: SchemaDecision): Promise<void>;
  /**
   * Marks everything up to this migration as applied without executing it. Throws QuorateError BASELINE_REFUSED,
   * MIGRATION_UNKNOWN.
   */
  baseline(migration: string, decision?: SchemaDecision): Promise<void>;
  /** Returns metrics of the migrations in the Prometheus text format. Throws QuorateError. */
  metrics(): Promise<string>;
  /** Stops taking part in migrations, so that migrations of other instances no longer wait for this instance. */
  close(): Promise<void>;
}
