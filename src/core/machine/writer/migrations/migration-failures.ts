import {
  DQLITE,
  failureOf,
  ignoreFailure,
  QuorateError,
  SQLITE,
} from '../../../../common/base/index.ts';
import {
  ATTEMPTS_MAX,
  type BrokenCode,
  IN_BATCHES,
  type ManifestEntry,
  MIGRATION_FAILURES,
  type MigrationClaim,
  type MigrationOptions,
  type SchemaRequest,
  stallLimit,
  stallText,
  type Wait,
} from '../../../../common/migration-rules/index.ts';
import { GivenUp, SchemaStore, waitError } from '../../../schema/index.ts';
import type { RequestFailure } from '../../messages.ts';
import { explain } from '../explanation.ts';
import { type SchemaWork, write } from './schema-work.ts';

/** Thrown if a running migration turns out to break an older release. With `wait`, it is a breaking migration. */
export class BreaksOlderCode extends QuorateError {
  readonly broken: BrokenCode;

  constructor(migration: string, broken: BrokenCode, wait?: Wait) {
    const cause = broken.contract ? broken.why : `older code would break: ${broken.why}`;
    const why = `${migration} cannot be applied yet, because ${cause}`;
    const { code, message } = wait ? waitError(wait) : { code: 'MIGRATION_BLOCKED', message: why };
    super(code, message);
    this.broken = broken;
  }
}

/** Returns why a migration failed, naming the limit that it exceeded and the statement where that happened. */
export function reasonOf(
  work: SchemaWork,
  request: MigrationClaim & MigrationOptions,
  error: unknown,
): RequestFailure {
  const { state, job, connection, limitMs = stallLimit(request) } = work;
  const { name } = request;
  if (connection.tooLarge) {
    const message = `${name}: ${state.members.tooLarge}; ${IN_BATCHES}`;
    return { ...failureOf(error), code: 'MIGRATION_TOO_LARGE', message, rawCode: SQLITE.FULL };
  }
  const plain = explain(job, connection, state, error);
  if (plain.retryable || plain.rawCode === DQLITE.NOT_LEADER) return plain;
  // The database's size limit and a deferred foreign key fail the COMMIT, and wrong SQL may be that of a check query.
  if (['SQLITE_FULL', 'SQLITE_CONSTRAINT', 'SQLITE_ERROR'].includes(plain.code)) {
    return { ...plain, code: 'MIGRATION_FAILED', message: `${name}: ${plain.message}` };
  }
  const place = failureOf(error).message;
  const stall = { ...plain, code: 'MIGRATION_STALL' };
  switch (job.stop) {
    case 'total':
      return { ...stall, message: `${stallText(name, limitMs)} (${place})` };
    case 'statement':
      return { ...stall, message: `${name}: ${plain.message} (${place})` };
    case 'timeout': {
      const limit = `the request to apply this migration timed out after ${job.submit.timeoutMs} ms`;
      return { ...plain, message: `${name}: ${limit} (${place})` };
    }
    default:
      return plain;
  }
}

/**
 * Records a failed migration in a separate transaction. If it would break an older release of the application, it is not
 * retried until that release has stopped. `countsNow` = the attempt was not counted when it began.
 */
export function noteFailure(
  work: SchemaWork,
  claim: MigrationClaim,
  error: unknown,
  reason: RequestFailure,
  countsNow = false,
): void {
  const { job, state } = work;
  if (error instanceof BreaksOlderCode) {
    note(work, claim, (store, entry) => {
      store.job(entry).breaks(error.broken);
      SchemaStore.touch(store.sql);
    });
  }
  if (error instanceof GivenUp) {
    note(work, claim, (store, entry) => {
      store.job(entry).givenUp(error.why);
      recordFailure(store, entry, { reason: error.why, isLate: false }, state.clock.wallMs());
    });
  }
  if (!MIGRATION_FAILURES.has(reason.code) && job.stop !== 'timeout') return;
  if (reason.retryable || state.epoch === undefined || job.stop === 'closed') return;
  const isLate = reason.code === 'MIGRATION_STALL' || job.stop === 'timeout';
  job.stop = undefined;
  note(work, claim, (store, entry) => {
    if (countsNow) store.job(entry).attempt(reason.message);
    recordFailure(store, entry, { reason: reason.message, isLate }, state.clock.wallMs());
  });
}

/** Changes the record of a migration in a transaction of its own, after its attempt has failed. */
export function note(
  work: SchemaWork,
  { namespace, manifest, name }: MigrationClaim,
  run: (store: SchemaStore, entry: ManifestEntry) => void,
): void {
  const connection = work.database.openPrivate();
  try {
    write({ ...work, connection }, (sql) => {
      const store = new SchemaStore(sql, namespace);
      const entry = store.registered(manifest).entry(name);
      if (entry !== undefined) run(store, entry);
    });
    work.state.sealer.sealAll();
  } catch (error) {
    // Ignore a failure to write the record: the caller gets the migration's own error in any case.
    ignoreFailure(error);
  } finally {
    connection.close();
  }
}

/** Records why the last attempt failed, and gives the migration up after `ATTEMPTS_MAX` attempts. */
export function recordFailure(
  store: SchemaStore,
  entry: ManifestEntry,
  { reason, isLate }: Pick<SchemaRequest<'failed'>, 'reason' | 'isLate'>,
  nowMs: number,
): void {
  const job = store.job(entry);
  if (isLate) job.tookTooLong(reason, nowMs);
  else job.failed(reason);
  if (job.attempts.attempts >= ATTEMPTS_MAX) store.putState({ phase: 'failed' });
  SchemaStore.touch(store.sql);
}
