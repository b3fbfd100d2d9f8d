import { failureOf, QuorateError } from '../../../../common/base/index.ts';
import type { MigrationClaim, MigrationOptions } from '../../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import { SchemaStore } from '../../../schema/index.ts';
import type { RequestFailure } from '../../messages.ts';
import { contextOf, refuseAheadOfTemplate } from './migration-attempts.ts';
import type { SchemaWork } from './schema-work.ts';

/** The errors with which a migration is put off before it has begun, and of which nothing is recorded. */
const WAITS: ReadonlySet<string> = new Set([
  'MIGRATION_HELD',
  'MIGRATION_BLOCKED',
  'MIGRATION_OUT_OF_ORDER',
  'MIGRATION_STUCK',
  'UNSAFE_MIGRATION',
  'DRIFT_DETECTED',
]);

/** Finds out, without writing, why a migration may not begin; undefined = the attempt needs the write lock. */
export function whyPutOff(
  work: SchemaWork,
  sql: InternalSql,
  request: MigrationClaim & MigrationOptions,
): RequestFailure | undefined {
  const store = new SchemaStore(sql, request.namespace);
  const entry = store.registered(request.manifest).entry(request.name);
  // An online migration copies its tables while it waits.
  if (entry === undefined || store.job(entry).isOnline) return undefined;
  try {
    const context = contextOf(work, sql, request, '');
    if (context !== undefined) refuseAheadOfTemplate(work, context);
    return undefined;
  } catch (error) {
    if (!(error instanceof QuorateError && WAITS.has(error.code))) throw error;
    work.participants.recordContact(request.by);
    return failureOf(error);
  }
}
