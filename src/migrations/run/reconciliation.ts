import type { Database, NamespaceReport, SchemaEvent } from '../../client/index.ts';
import { type Clock, type Logger, QuorateError, type Random } from '../../common/base/index.ts';
import { MIGRATION_FAILURES, type ParticipantClaim } from '../../common/migration-rules/index.ts';
import type { Migrations } from '../define.ts';
import type { SchemaClient } from '../schema-client.ts';

/** What migrations need from the process. */
export interface SchemaPlatform {
  readonly clock: Clock;
  /** Clock for pauses that must not keep a process alive; default `clock`. */
  readonly pauses?: Clock | undefined;
  readonly random: Random;
  /** Receives the events of all databases, for tracing. */
  readonly sink?: ((database: string, event: SchemaEvent) => void) | undefined;
  /** Called once for each distinct error that an event listener throws. */
  readonly warn?: ((error: QuorateError) => void) | undefined;
  /** Is told why the application has to wait for a migration, and why one has failed. */
  readonly log?: Logger | undefined;
  /** Calls a migration's function, and fails if a promise that it has created is rejected and nobody handles that. */
  readonly watchRejections?: ((run: () => Promise<void>) => Promise<void>) | undefined;
  /** Called when `Schema.readiness` has changed. */
  readonly onReadiness?: (() => void) | undefined;
}

/** An instance that takes part in the migrations of a database. */
export interface Instance {
  readonly client: SchemaClient;
  readonly clock: Pick<Clock, 'now' | 'wallMs' | 'after'>;
  readonly participant: ParticipantClaim;
  readonly migrations: readonly Migrations[];
  /** The application's own database handle. Its calls wait until the needed migrations are applied. */
  readonly database: Database;
  /** A second database handle for internal use, which can read even before the needed migrations are applied. */
  readonly observer: Database;
  /** Aborted when the instance closes. This ends its hooks, tasks and dry runs. */
  readonly closing: AbortController;
  onEvent(event: SchemaEvent): void;
  /** Wakes the migration loop. Call this after finishing work that a migration may be waiting for. */
  poke(): void;
}

export interface MigrationError {
  readonly namespace: string;
  readonly name: string;
  readonly error: QuorateError;
}

/** The error of a migration that has failed in a dry run, which also keeps the earlier ones from being applied. */
export class DryRunFailure extends QuorateError {
  readonly migration: string;

  constructor(migration: string, code: string, message: string) {
    const isOfMigration = MIGRATION_FAILURES.has(code) || code === 'MIGRATION_INVALID';
    super(isOfMigration ? code : 'MIGRATION_FAILED', message);
    this.migration = migration;
  }
}

/** Returns a migration's key in maps. It includes the namespace, because names are unique only within one. */
export function migrationKey(namespace: string, name: string): string {
  return `${namespace} ${name}`;
}

/** Results of one iteration of the coordinator's loop. */
export interface Reconciliation {
  readonly reports: readonly NamespaceReport[];
  readonly serving: boolean;
  /** Migrations that the database refused to start. */
  readonly blocked: readonly MigrationError[];
  /** Migrations that this instance has applied since it started, each as its `migrationKey`. */
  readonly applied: readonly string[];
}
