import { failureOf, QuorateError } from '../../../../common/base/index.ts';
import {
  ATTEMPTS_MAX,
  backfillChecksum,
  DRY_RUN_MS,
  inLine,
  type SchemaRequest,
  schemaScript,
  sqlChecksum,
  stallLimit,
  type Wait,
} from '../../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import {
  type MigrationJob,
  OnlineMigrations,
  readCatalog,
  SchemaStore,
  whyNotOnline,
} from '../../../schema/index.ts';
import { demandOf } from './dry-run-first.ts';
import { already, contextOf, migrate, refuseAheadOfTemplate } from './migration-attempts.ts';
import { note, reasonOf } from './migration-failures.ts';
import { reportBatch } from './phase-reports.ts';
import { type SchemaWork, writeWithin } from './schema-work.ts';

type Request = SchemaRequest<'migrate'>;

/** A migration that new code needs is copied while it waits for these, so that nobody waits for the copy afterwards. */
const AWAITED: readonly Wait['obstacle'][] = ['older-code', 'finalize', 'member', 'fence', 'task'];
/** With a lower `stallMs`, an online migration could neither catch up with busy writers nor switch on a busy host. */
const STALL_MS_MIN = 1_000;
const TOO_MUCH = new Set(['MIGRATION_STALL', 'MIGRATION_TOO_LARGE']);
/** The answer that makes the client ask again. */
const COPYING = { outcome: 'begun', complete: false, done: 0 };

/** Returns what this leader knows of the online migrations and backfills of the request's database. */
export function onlineOf({ state, database }: SchemaWork): OnlineMigrations {
  database.online ??= new OnlineMigrations(state.clock, state.sha256, state.limits, state.members);
  return database.online;
}

/** Runs one batch of a backfill. Unlike other migrations, it is recorded as an attempt only if it fails. */
export function batch(work: SchemaWork, request: SchemaRequest<'batch'>): object {
  return writeWithin(work, stallLimit(request), (sql) => {
    const context = contextOf(work, sql, request, backfillChecksum(request.batch));
    if (context === undefined) return { ...already(sql, request), complete: true };
    refuseAheadOfTemplate(work, context);
    if (request.rehearse === 'always') return demandOf(work, context);
    context.store.reopen();
    reportBatch(work, request, context.store.job(context.entry).phase);
    return onlineOf(work).backfill(context, request);
  });
}

/** Applies a migration that is written as an SQL script, or does one batch if it runs online. */
export function migrateOrCopy(work: SchemaWork, request: Request): object {
  const online = { ...request, stallMs: Math.max(stallLimit(request), STALL_MS_MIN) };
  return advanceOrPause(work, online) ?? migrateAtOnce(work, request);
}

/** A step may be slow because the host is busy. So the migration only pauses, unless that happens again without progress. */
function advanceOrPause(work: SchemaWork, request: Request): object | undefined {
  try {
    return advance(work, request);
  } catch (error) {
    const { code, message } = reasonOf(work, request, error);
    if (code !== 'MIGRATION_STALL') throw error;
    const pauses = recover(work, request, (job) => {
      if (!job.isOnline || job.timesLate + 1 >= ATTEMPTS_MAX) return false;
      job.tookTooLong(message, work.state.clock.wallMs());
      return true;
    });
    if (!pauses) throw error;
    const why = `${request.name} goes on after a pause, because one of its steps blocked writers for more than ${stallLimit(request)} ms`;
    throw new QuorateError('MIGRATION_BLOCKED', why);
  }
}

/** Does one batch, and the switch if nothing is left. Returns undefined if the migration does not run online. */
function advance(work: SchemaWork, request: Request): object | undefined {
  const progress = copySome(work, request);
  if (progress === undefined) return undefined;
  const { maySwitch, reached: _, isFirstBatch: __, resume: ___, ...told } = progress;
  if (!maySwitch) return { ...COPYING, ...told };
  // This request has the write lock until it ends, so the shadows still lack nothing.
  const answer = migrate(work, request, onlineOf(work).prepared(request));
  if ('outcome' in answer && answer.outcome === 'rehearse')
    onlineOf(work).keep(request, DRY_RUN_MS);
  else onlineOf(work).forget(request);
  return answer;
}

/** Returns undefined if the migration does not run online. A batch is recorded as an attempt only if it fails. */
function copySome(work: SchemaWork, request: Request) {
  const { state, database } = work;
  const copy = (sql: InternalSql) => {
    const store = new SchemaStore(sql, request.namespace);
    const entry = store.registered(request.manifest).entry(request.name);
    if (entry === undefined || !store.job(entry).isOnline) return undefined;
    const ignored = inLine(entry) ? AWAITED : [];
    const context = contextOf(work, sql, request, sqlChecksum(request.sql), ATTEMPTS_MAX, ignored);
    if (context === undefined) return undefined;
    refuseAheadOfTemplate(work, context);
    reportBatch(work, request, store.job(entry).phase);
    const allowed = state.engine.pagesAllowed(database.store) - database.store.head.pages;
    const growth = Math.min(state.space.pagesLeft, allowed);
    const progress = onlineOf(work).step(
      sql,
      request,
      schemaScript(request.sql, request.lenient),
      growth,
      store.job(entry).recordedCopy,
    );
    if (progress === undefined) store.job(entry).forgetOnline();
    else store.job(entry).putOnline(progress, state.clock.wallMs());
    return progress;
  };
  try {
    return writeWithin(work, stallLimit(request), copy);
  } catch (error) {
    database.online?.forget(request);
    const { code, message } = failureOf(error);
    if (code === 'MIGRATION_FAILED' || code === 'SQLITE_FULL')
      note(work, request, (store, entry) => {
        store.job(entry).attempt(message);
        store.job(entry).forgetResumePoint();
      });
    throw error;
  }
}

/** A dry run knows neither the leader's load nor the size that a C member accepts, so it may have been too hopeful. */
function migrateAtOnce(work: SchemaWork, request: Request): object {
  try {
    return migrate(work, request);
  } catch (error) {
    if (!TOO_MUCH.has(reasonOf(work, request, error).code)) throw error;
    const isOnline = recover(work, request, (job, sql) => {
      const catalog = readCatalog(sql, new Set());
      if (
        whyNotOnline(sql, catalog, schemaScript(request.sql, request.lenient), request) !==
        undefined
      )
        return false;
      job.discountAttempt();
      job.beginOnline();
      return true;
    });
    if (isOnline) return COPYING;
    throw error;
  }
}

/** Call this when a limit has stopped the request. `record` returns true if it has recorded how the migration goes on. */
function recover(
  work: SchemaWork,
  request: Request,
  record: (job: MigrationJob, sql: InternalSql) => boolean,
): boolean {
  const { stop } = work.job;
  let goesOn = false;
  work.job.stop = undefined;
  note(work, request, (store, entry) => {
    goesOn = record(store.job(entry), store.sql);
  });
  if (!goesOn) work.job.stop ??= stop;
  return goesOn;
}
