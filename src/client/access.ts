import { QuorateError } from '../common/base/index.ts';
import type { StatementResult } from '../common/wire/index.ts';
import type { DeclaredCode } from './context.ts';
import { DatabaseHandle, TransactionalHandle } from './database.ts';
import type { DatabaseRequest } from './links/link.ts';
import { ExecutorBase } from './statements/executor.ts';
import type { OpenMigration } from './transactions/transaction.ts';
import type {
  AnyDatabase,
  CallOptions,
  Database,
  DatabaseConnection,
  Transactional,
  TransactionOptions,
} from './types.ts';

/** Functions beyond SQL that migrations need from a database. */
export interface SchemaAccess {
  /** Sends a schema request to the leader, as the JSON that `migration-rules` defines. Throws QuorateError. */
  schemaRequest(json: string, options?: CallOptions): Promise<string>;
  /** Tries migrations on a scratch copy of one node's data. `json` is a `DryRunRequest`. Throws QuorateError. */
  dryRun(json: string, options?: CallOptions): Promise<string>;
  /** Sets the schema version that all later requests declare to the server; '' = none. */
  declare(declaration: string): void;
  readonly declared?: DeclaredCode | undefined;
  openMigration(json: string, options: TransactionOptions): Promise<OpenMigration>;
  /**
   * Returns a database handle that declares no schema version. It can read the migration tables even while the
   * program's own requests are refused because of their version.
   */
  observer(): Database;
}

/** Returns a database that this library has opened, with its functions for migrations. */
export function schemaAccess(database: AnyDatabase): DatabaseHandle {
  return ours(database, DatabaseHandle);
}

/**
 * Runs statements for a front end such as the HTTP server: values keep their exact types, and rows are forwarded as
 * they arrive. Returns one result per statement, or none for a multi-statement script. Throws QuorateError.
 */
export function runRaw(
  place: Database | DatabaseConnection,
  request: DatabaseRequest,
  options?: CallOptions,
): Promise<readonly StatementResult[]> {
  return ours(place, ExecutorBase).runRaw(request, options);
}

/** Returns the database that a session or connection of this library belongs to, which gives access to locks. */
export function wholeDatabase(place: Transactional): DatabaseHandle {
  return ours(place, TransactionalHandle).whole;
}

function ours<T>(place: object, type: abstract new (...args: never[]) => T): T {
  if (place instanceof type) return place;
  throw new QuorateError('INVALID_ARGUMENT', 'this is no database that Quorate has opened');
}
