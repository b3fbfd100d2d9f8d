import { type AutoTerms, EMPTY_CHAIN, type MigrationKind } from './manifest.ts';

/** The migration state that a database stores for one namespace. */
export interface SchemaState {
  readonly namespace: string;
  /** Schema version: the number of applied migrations, not counting clean-up migrations (the kind `contract`). */
  readonly version: number;
  /** Schema version of the newest applied `breaking` migration; 0 = none. Code that predates it is locked out. */
  readonly floor: number;
  /** Schema version of the newest rename whose old names are served; missing if there is none above `floor`. */
  readonly renamed?: number | undefined;
  readonly chain: string;
  /** SHA-256 of the schema after the last migration; '' = not recorded. */
  readonly fingerprint: string;
  /** Counter that increases with every change of the namespace's state. */
  readonly generation: number;
  readonly phase: Phase;
  /** Checksums by name of the applied `contract` migrations, which remove what only older code needed. */
  readonly contracts: Readonly<Record<string, string>>;
}

/** `failed`: a migration has failed too often, and is not tried again automatically. */
export type Phase = 'idle' | 'backfill' | 'held' | 'failed';

/** The state of a namespace that no instance has migrated yet. */
export function emptyState(namespace: string): SchemaState {
  const nothing = { version: 0, floor: 0, chain: EMPTY_CHAIN, fingerprint: '', generation: 0 };
  return { namespace, ...nothing, phase: 'idle', contracts: {} };
}

export interface AppliedMigration {
  readonly sequence: number;
  /** Schema version that the migration led to; 0 for a clean-up migration (kind `contract`), which has no version. */
  readonly version: number;
  readonly name: string;
  readonly kind: MigrationKind;
  readonly checksum: string;
  readonly chain: string;
  readonly by: string;
  readonly release: string;
  readonly finishedMs: number;
  /** Id of the attempt that applied the migration. */
  readonly run: string;
}

/** Error codes for a migration that ran and failed, as opposed to one that could not start. */
export const MIGRATION_FAILURES: ReadonlySet<string> = new Set([
  'MIGRATION_FAILED',
  'MIGRATION_TOO_LARGE',
  'MIGRATION_STALL',
  'PRECHECK_FAILED',
  'POSTCHECK_FAILED',
  'ROWCOUNT_TRIPWIRE',
  'FK_VIOLATION',
  'DANGLING_OBJECT',
  'BACKFILL_INCOMPLETE',
]);

/** State of a registered node or client. Migrations wait for its upgrade only while it is 'active'. */
export type MemberState = 'active' | 'draining' | 'excluded';

/** A node or client that uses the database and has registered the migrations that its code knows. */
export interface Participant {
  readonly id: string;
  readonly kind: 'node' | 'client';
  /** Random id, different for each start of the instance. */
  readonly boot: string;
  readonly state: MemberState;
  readonly release: string;
  /** Hash of the list of migrations (manifest) that this node or client knows for this namespace. */
  readonly manifest: string;
  readonly seenMs: number;
  /** Its process and host, for status reports; missing if it did not say. */
  readonly process?: string | undefined;
  /** True for an instance that sends heartbeats, so that a missing connection means that it has ended. */
  readonly heartbeats?: boolean | undefined;
  /** For status reports: the terms of its migrations without a stated kind that were pending when it started. */
  readonly auto?: Readonly<Record<string, AutoTerms>> | undefined;
}

/** The state of one namespace, as the database reports it to an instance. */
export interface NamespaceReport {
  readonly namespace: string;
  /** Schema version: the number of applied migrations, not counting clean-up migrations (the kind `contract`). */
  readonly version: number;
  /** Schema version of the newest applied migration of the kind `breaking`, which locks out older code. */
  readonly floor: number;
  /** Grows with every change of the namespace's state. */
  readonly generation: number;
  readonly phase: string;
  /** Whether the instance may use the database. */
  readonly canServe: boolean;
  /** Why the instance cannot serve, and the error code; '' if it can. */
  readonly reason: string;
  readonly code: string;
  /** Names of the migrations that are due next, including delayed ones. */
  readonly pending: readonly string[];
  /** Why a pending migration is not tried again automatically. */
  readonly stuck?: string;
}
