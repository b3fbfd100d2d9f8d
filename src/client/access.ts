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
  /** Sends a request to the leader (room `migration-rules`, as JSON). Throws QuorateError. */
  schemaRequest(json: string, options?: CallOptions): Promise<string>;
  /**
   * Tries migrations on a copy at one node (`DryRunRequest` of room `migration-rules`, as JSON). Throws QuorateError.
   */
  dryRun(json: string, options?: CallOptions): Promise<string>;
  /** From now on, all sessions of the database declare that their code knows this; '' = nothing. */
  declare(declaration: string): void;
  readonly declared?: DeclaredCode | undefined;
  openMigration(json: string, options: TransactionOptions): Promise<OpenMigration>;
  /**
   * Returns a handle whose sessions declare nothing. It can read the tables of the schema while the program may not use
   * the database.
   */
  observer(): Database;
}

/** Returns a database that this library has opened, with its functions for migrations. */
export function schemaAccess(database: AnyDatabase): DatabaseHandle {
  return ours(database, DatabaseHandle);
}

/**
 * Runs statements for a server of other protocols: values keep their exact types, and rows go on as they arrive. Returns
 * a result for each statement, but none for a script. Throws QuorateError.
 */
export function runRaw(
  place: Database | DatabaseConnection,
  request: DatabaseRequest,
  options?: CallOptions,
): Promise<readonly StatementResult[]> {
  return ours(place, ExecutorBase).runRaw(request, options);
}

/** The database of a session or connection that this library has opened, with its locks. */
export function wholeDatabase(place: Transactional): DatabaseHandle {
  return ours(place, TransactionalHandle).whole;
}

function ours<T>(place: object, type: abstract new (...args: never[]) => T): T {
  if (place instanceof type) return place;
  throw new QuorateError('INVALID_ARGUMENT', 'this is no database that Quorate has opened');
}
