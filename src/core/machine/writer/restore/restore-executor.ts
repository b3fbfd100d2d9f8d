import {
  failure,
  LIMITS,
  limitNamed,
  PAGE_SIZE_BYTES,
  QuorateError,
  SQLITE,
  TOKENS_DATABASE,
} from '../../../../common/base/index.ts';
import type { RestoreGoal, RestoreStep } from '../../../../common/wire/index.ts';
import { InternalSql } from '../../../engine/index.ts';
import type { ForkStore, PageStore } from '../../../pages/index.ts';
import { DEFINITIONS } from '../../../schema/index.ts';
import { errorOf } from '../../statement/failure.ts';
import { explain } from '../explanation.ts';
import type { MachineDatabase } from '../machine-database.ts';
import type { MachineParts } from '../parts.ts';
import type { WriterJob, WriterSession } from '../writer-session.ts';
import { contentDigest } from './content-digest.ts';
import { definitionsOf, isUnreadable, keepLiveState, readLiveState } from './live-state.ts';
import { refuseRepetition } from './repeated-migrations.ts';
import { restoreTables } from './restore-tables.ts';
import { dropRevokedTokens } from './revoked-tokens.ts';
import { outOfOrder, Staging } from './staging.ts';

/** A restore whose client sends nothing for this long is dropped, since it holds memory and temporary files. */
const IDLE_MS = 60_000;

const DROPPED = failure(
  'TX_ABORTED',
  `the restore was aborted, because the leader changed or received no data for ${IDLE_MS / 1000} s: run the restore again`,
  { retryable: true },
);

/** One step of a restore, with everything that it works on. */
interface RestoreWork {
  readonly state: MachineParts;
  readonly job: WriterJob;
  readonly database: MachineDatabase;
}

/**
 * Runs one step of a restore or copy into the running cluster. The source is staged beside the database, without a
 * lock. Only the last step waits for the write lock, and commits one ordinary transaction, whole or not at all (M18), so
 * that other nodes, snapshots and the backup log need to know nothing of restores. A step that fails ends the
 * restore. Always returns false.
 */
export function advanceRestore(work: RestoreWork, step: RestoreStep): boolean {
  const { state, job, database } = work;
  const { session } = job;
  if (session.id === 0 || session.inTransaction || session.ownConnection !== undefined) {
    throw outOfOrder('it needs a session without an open transaction or connection state');
  }
  if (step.step === 'commit' && !state.queue.admit(database, job, true)) return false;
  try {
    const answer = perform(work, step);
    job.answerJson(answer);
    if (step.step === 'commit' && !('waitMs' in answer)) session.dropRestore();
    else dropWhenIdle(state, session);
  } catch (error) {
    session.dropRestore();
    // The answer must wait for the commit of what it saw (M5), such as the write that has created the database.
    job.observe(state.observedHead(database));
    throw error;
  }
  return state.finish(job);
}

function perform(work: RestoreWork, step: RestoreStep): object {
  const { state, job } = work;
  if (step.step === 'begin') return begin(work, step.pages, step);
  if (step.step === 'begin copy') return begin(work, originalOf(state, step.from), step);
  const staging = job.session.restore;
  if (staging === undefined) throw errorOf(DROPPED);
  staging.checkUsable();
  if (step.step === 'commit') return commit(work, staging, step);
  if (step.step === 'pages') staging.receive(step.images);
  else staging.copy();
  // The members' lower limit counts only at the commit, since it also applies for a moment when a member reconnects.
  const { differentPages } = staging.staged;
  const exceedsLimit = differentPages * PAGE_SIZE_BYTES > state.limits.transactionBytes;
  if (exceedsLimit && staging.goal.tables.length === 0) checkWrittenPages(state, differentPages);
  return {};
}

function dropWhenIdle(state: MachineParts, session: WriterSession): void {
  const { restore } = session;
  if (restore === undefined) return;
  restore.idleTimer?.cancel();
  restore.idleTimer = state.after(IDLE_MS, () => {
    if (session.current === undefined) session.dropRestore();
    else dropWhenIdle(state, session);
  });
}

function originalOf({ databases }: MachineParts, name: string): PageStore {
  const store = databases.get(name)?.store;
  if (store !== undefined && store.published.pages > 0) return store;
  throw new QuorateError('DATABASE_NOT_FOUND', `there is no database ${name}`);
}

function begin(work: RestoreWork, source: number | PageStore, goal: RestoreGoal): object {
  const { job, database } = work;
  const pages = typeof source === 'number' ? source : source.published.pages;
  const isFullRestore = goal.tables.length === 0;
  checkTarget(database, goal);
  checkSize(pages, isFullRestore ? allowedPages(work) : LIMITS.databasePages);
  if (isFullRestore) checkReplacement(work, pages, pages - database.store.head.pages);
  job.session.dropRestore();
  job.session.restore = new Staging(database.store, source, goal);
  // Without `checksContent`, an import by 0.9.0 refuses this leader. Delete this in 0.11.0.
  return { pages, checksContent: true };
}

function checkTarget(database: MachineDatabase, { replaces, tables }: RestoreGoal): void {
  if (!replaces && database.store.head.pages > 0) {
    throw new QuorateError(
      'DATABASE_EXISTS',
      `the database ${database.name} already exists: choose another name, or overwrite it with the replace option (--replace)`,
    );
  }
  // A whole database brings its history of migrations along. A single table changes the schema without a migration.
  const refused = tables.length === 0 ? undefined : database.refusal(DEFINITIONS, true);
  if (refused !== undefined) throw errorOf(refused);
}

/** As with other writes, a database that is above its quota already may keep its size. */
function allowedPages({ state, database }: RestoreWork): number {
  return Math.max(state.members.databasePages, database.store.head.pages);
}

function checkSize(pages: number, pagesMax: number): void {
  if (pages <= pagesMax) return;
  throw new QuorateError(
    'DATABASE_TOO_LARGE',
    `the database to restore or copy has ${pages} pages, but this cluster allows at most ${pagesMax} (${limitNamed('databasePages')})`,
  );
}

function checkWrittenPages({ members }: MachineParts, pages: number): void {
  if (pages * PAGE_SIZE_BYTES <= members.transactionBytes) return;
  throw new QuorateError(
    'TX_TOO_LARGE',
    `a restore or copy runs as a single transaction, and ${members.tooLarge}`,
  );
}

/** Throws unless the database may get the size `pages` in a transaction that writes `written` of them. */
function checkReplacement({ state, database }: RestoreWork, pages: number, written: number): void {
  checkWrittenPages(state, written);
  const refusal = state.space.refusal({
    added: pages - database.store.head.pages,
    reused: 0,
    written,
  });
  if (refusal !== undefined)
    throw new QuorateError('SQLITE_FULL', refusal, { rawCode: SQLITE.FULL });
}

function commit(
  work: RestoreWork,
  staging: Staging,
  { refusesRepetition, expectedContent }: Extract<RestoreStep, { step: 'commit' }>,
): object {
  const { state, job, database } = work;
  staging.checkComplete();
  checkTarget(database, staging.goal);
  if (expectedContent !== undefined) checkContent(work, expectedContent);
  // A restore is undone by going back to the entry before its own, so earlier writes must not share that entry.
  state.sealer.sealNow(database);
  const fork = staging.staged.fork();
  const source = openSource(state, fork);
  try {
    const { tables } = staging.goal;
    if (database.name === TOKENS_DATABASE)
      state.guard.run(job, () => dropRevokedTokens(source, () => database.openPrivate()));
    if (tables.length > 0) return replaceTables(work, source, tables);
    const waitMs = refusesRepetition ? checkInstances(work, staging, source) : 0;
    if (waitMs > 0) return { waitMs };
    state.guard.run(job, () => prepareReplacement(work, source));
  } catch (error) {
    throw errorOf(explain(job, source.connection, state, error));
  } finally {
    source.connection.close();
  }
  return replacePages(work, staging, fork);
}

/** Replaces the database with pages that the leader has itself, after `adjust` has written to them. Needs the write lock. */
export function replaceWithImage<T>(
  work: RestoreWork,
  image: Uint8Array,
  adjust: (source: InternalSql) => T,
): T {
  const { state, job, database } = work;
  const goal = { replaces: true, tables: [] };
  const staging = new Staging(database.store, image.length / PAGE_SIZE_BYTES, goal);
  let source: InternalSql | undefined;
  try {
    staging.receive(image);
    const fork = staging.staged.fork();
    const sql = openSource(state, fork);
    source = sql;
    const adjusted = state.guard.run(job, () => {
      prepareReplacement(work, sql);
      return sql.transaction(() => adjust(sql));
    });
    replacePages(work, staging, fork);
    return adjusted;
  } finally {
    source?.connection.close();
    staging.discard();
  }
}

/** Throws DATABASE_CHANGED if the restore would undo a write that its client has not seen. */
function checkContent({ state, job, database }: RestoreWork, expected: string): void {
  job.isSureToFinish = true;
  const connection = database.openPrivate();
  try {
    const found = state.guard.run(job, () => contentDigest(new InternalSql(connection)));
    if (found === expected) return;
  } catch (error) {
    throw errorOf(explain(job, connection, state, error));
  } finally {
    connection.close();
  }
  throw new QuorateError(
    'DATABASE_CHANGED',
    `the database ${database.name} was changed during the import, and the import would undo that change: stop the applications that write to it, and run the import again`,
  );
}

/** Returns after how many ms the client must repeat the commit; 0 = it goes on. Throws MIGRATION_WOULD_REPEAT. */
function checkInstances(work: RestoreWork, staging: Staging, source: InternalSql): number {
  const { state, job, database } = work;
  const known = { state, job, database, participants: state.participants() };
  const waitMs = state.guard.run(job, () => refuseRepetition(known, source, !staging.hasWaited));
  staging.hasWaited = true;
  return waitMs;
}

function openSource({ engine, guard }: MachineParts, fork: ForkStore): InternalSql {
  // A commit to the fork is no change of the database, so the guard must not hear of it.
  const hooks = { ...guard.hooks, committed: () => undefined };
  try {
    return new InternalSql(engine.open(fork, { hooks }));
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    throw new QuorateError(
      'NOT_A_DATABASE',
      `the database to restore or copy is not usable: ${error.message}`,
    );
  }
}

/** Checks that all members can use the source's schema, and gives the source the live locks and jobs. */
function prepareReplacement({ state, database }: RestoreWork, source: InternalSql): void {
  const live = readLiveState(() => database.openPrivate());
  for (const sql of definitionsOf(source)) {
    const refused = live.definitions.has(sql) ? undefined : state.members.definitionRefused(sql);
    if (refused !== undefined) throw new QuorateError('SCHEMA_UNUSABLE', refused);
  }
  keepLiveState(source, live);
}

function replacePages(work: RestoreWork, staging: Staging, fork: ForkStore): object {
  const { state, job, database } = work;
  // Other work may have run while the SQL before this was suspended.
  const stopped = state.guard.whyStopped(job);
  if (stopped !== undefined) throw errorOf(stopped);
  staging.checkUsable();
  const { pages } = fork.head;
  checkSize(pages, allowedPages(work));
  const admit = (written: number): void => checkReplacement(work, pages, written);
  const changedPages = staging.staged.replace(database.store, fork, admit);
  job.observe(state.committed(database));
  return { pages, changedPages, tables: [], dangling: [] };
}

function replaceTables(
  { state, job, database }: RestoreWork,
  source: InternalSql,
  tables: readonly string[],
): object {
  const connection = database.openPrivate();
  job.isSureToFinish = true;
  try {
    return state.guard.run(job, () => {
      connection.setForeignKeys(0);
      connection.execute('BEGIN IMMEDIATE');
      const restored = restoreTables(source, new InternalSql(connection), tables);
      const changedPages = connection.flush();
      connection.execute('COMMIT');
      return { pages: database.store.head.pages, changedPages, ...restored };
    });
  } catch (error) {
    throw errorOf(explain(job, connection, state, error));
  } finally {
    if (state.guard.takeChanged()) job.observe(state.committed(database));
    connection.close();
  }
}
