import {
  type Clock,
  failureOf,
  LIMITS,
  must,
  PAGE_SIZE_BYTES,
  QuorateError,
  SQLITE,
} from '../../../common/base/index.ts';
import {
  type BrokenStatement,
  type DryRunReport,
  type DryRunRequest,
  type DryRunStep,
  IN_BATCHES,
  inLine,
  isApplied,
  type ManifestEntry,
  type MigrationDryRun,
  namesOf,
  parseColumnChange,
  pending,
  presenceOf,
  schemaScript,
  stallLimit,
  tooSlowText,
} from '../../../common/migration-rules/index.ts';
import type { Connection } from '../../engine/index.ts';
import { InternalSql } from '../../engine/index.ts';
import type { ForkStore } from '../../pages/index.ts';
import { type Catalog, readCatalog } from './catalog.ts';
import { BrokenVirtualTables } from './checks/broken-virtual-tables.ts';
import type { MigrationCheck } from './checks/check.ts';
import { LostColumns } from './checks/lost-columns.ts';
import { omittedRules } from './column-change/omitted-rules.ts';
import { changeOfStep } from './column-change/steps.ts';
import type { LockOut } from './compatibility.ts';
import type { MigrationContext, RunningMigration } from './context.ts';
import { DryRunContracts } from './dry-run-contracts.ts';
import { definitionCheck } from './dry-run-definitions.ts';
import { isMeasuring, measuredChanges, measuring } from './dry-run-measures.ts';
import { nextInOrder, type Order } from './dry-run-order.ts';
import type { DryRunPlatform } from './dry-run-platform.ts';
import { notReached, skipped, stallOf, summaryOf } from './dry-run-results.ts';
import { FootprintWatch } from './footprint.ts';
import { ActionCounter, tablesActedOn } from './foreign-keys/action-counter.ts';
import { olderStatements } from './older-statements.ts';
import { repeat } from './repeat.ts';
import { type AroundStatement, applyBatch, applyScript, prepare } from './schema-transaction.ts';
import { statementProgress } from './statement-progress.ts';
import { SchemaStore, schemaFingerprint } from './store.ts';
import { tableFacts } from './table-facts.ts';
import type { TableTracker } from './table-tracker.ts';

const LATE = Symbol('late');

/** A mutable report, filled in while the migration runs. */
type Result = { -readonly [K in keyof MigrationDryRun]: MigrationDryRun[K] };

export interface OrderResult extends Pick<DryRunReport, 'index' | 'version' | 'migrations'> {
  /** Final schema, row counts and failures as lines of text, to compare dry runs with different migration orders. */
  readonly sum: readonly string[];
}

/**
 * Tries all pending migrations in one order, on a private copy of the database. Unless it `countsActions`, a migration in
 * which a foreign key may have acted has no `keyActions`.
 */
export function* tryInOrder(
  platform: DryRunPlatform,
  copy: ForkStore,
  request: DryRunRequest,
  order: Order,
  countsActions = false,
): Generator<undefined, OrderResult> {
  const dryRun = new OrderedDryRun(platform, copy, request, countsActions);
  try {
    return yield* dryRun.run(order);
  } finally {
    dryRun.close();
  }
}

class OrderedDryRun {
  readonly #clock: Clock;
  readonly #transactionBytes: number;
  readonly #whyNotOnline: DryRunPlatform['whyNotOnline'];
  readonly #onProgress: DryRunPlatform['onProgress'];
  readonly #copy: ForkStore;
  readonly #request: DryRunRequest;
  readonly #open: () => Connection;
  readonly #tried = new Map<string, MigrationDryRun>();
  readonly #contracts: DryRunContracts;
  readonly #countsActions: boolean;
  #sql: InternalSql;
  #counter: ActionCounter | undefined;
  /** Number of pages that the last commit wrote. */
  #written = 0;
  /** What the last migration has done to tables and columns; undefined if it was no SQL, or failed. */
  #tracker: TableTracker | undefined;
  /** The schema that the last migration has found. */
  #before: Catalog | undefined;
  #deadline = Number.POSITIVE_INFINITY;
  /** Whether the deadline has interrupted a statement. */
  #isLate = false;

  constructor(
    platform: DryRunPlatform,
    copy: ForkStore,
    request: DryRunRequest,
    countsActions: boolean,
  ) {
    this.#countsActions = countsActions;
    this.#clock = platform.clock;
    this.#transactionBytes = platform.limits.transactionBytes;
    this.#whyNotOnline = platform.whyNotOnline;
    this.#onProgress = platform.onProgress;
    this.#copy = copy;
    this.#request = request;
    this.#contracts = new DryRunContracts(request, this.#tried);
    const beforeCommit = (): number => {
      this.#written = copy.writeSet.numbers.length;
      return 0;
    };
    const progress = (mayNest: boolean): boolean => {
      if (platform.interrupted(mayNest)) return true;
      this.#isLate = this.#clock.now() > this.#deadline;
      return this.#isLate;
    };
    this.#open = () => {
      const connection = platform.engine.open(copy, { hooks: { progress, beforeCommit } });
      connection.pinPolicy = 'head';
      return connection;
    };
    this.#sql = new InternalSql(this.#open());
  }

  get #store(): SchemaStore {
    return new SchemaStore(this.#sql, this.#request.manifest.manifest.namespace);
  }

  close(): void {
    this.#sql.connection.close();
  }

  /** As on the leader, no migration finds the temporary tables or the pragmas of an earlier one. */
  #reconnect(): void {
    const connection = this.#open();
    this.close();
    this.#sql = new InternalSql(connection);
  }

  /** Runs the repeatable SQL. Returns a report only if it fails. */
  #tryRepeatable(): MigrationDryRun[] {
    const { repeatable: sql, manifest } = this.#request;
    if (sql === undefined || this.#store.state().version < manifest.max) return [];
    this.#reconnect();
    const request = { namespace: this.#store.namespace, sql, by: 'dry run', again: false };
    try {
      const presence = presenceOf([], 0, () => 0);
      const limitMs = LIMITS.schemaStallMs;
      const run = () => this.#sql.transaction(() => repeat(this.#sql, request, presence));
      if (this.#within(limitMs, run) !== LATE) return [];
      throw new QuorateError(
        'MIGRATION_STALL',
        `repeatable SQL would block writers for more than ${limitMs} ms: move the slow statements into a migration`,
      );
    } catch (error) {
      const entry = { name: 'repeatable', kind: 'expand', checksum: '' } as const;
      const failure = this.#failure(error);
      // These two wait for an operator, and say nothing about the SQL.
      if (failure.code === 'MIGRATION_HELD' || failure.code === 'DRIFT_DETECTED') return [];
      return [{ ...skipped(entry, ''), outcome: 'failed', ...failure }];
    }
  }

  *run(order: Order): Generator<undefined, OrderResult> {
    const { index } = this.#copy.head;
    this.#sql.transaction(() => SchemaStore.create(this.#sql));
    const { manifest, steps, repeats, repeatsAtOnce } = this.#request;
    const state = this.#store.stateFor(manifest);
    const tried = this.#tried;
    const due = steps.filter(({ name }) => !isApplied(manifest, state, name));
    const measure =
      isMeasuring(this.#request) && !this.#countsActions ? measuring(this.#sql, due) : undefined;
    if (due.length > 0) this.#onProgress?.(due[0].name, '');
    let before = measure?.(this.#sql);
    let repeated: MigrationDryRun[] | undefined;
    const virtual = this.#request.withoutCounts ? undefined : new BrokenVirtualTables();
    virtual?.look(this.#sql);
    const choose = () => nextInOrder(order, pending(manifest, this.#store.state()), tried);
    for (let next = choose(); next; next = choose()) {
      yield;
      this.#contracts.prepareFor(this.#store, next.name);
      const result = yield* this.#migration(next);
      const after = measure?.(this.#sql);
      const isMeasured = result.outcome !== 'skipped';
      tried.set(
        next.name,
        before && after && isMeasured
          ? { ...result, ...measuredChanges(this.#sql, before, after, this.#tracker) }
          : result,
      );
      before = after;
      virtual?.look(this.#sql, next.name);
      // A failed or skipped migration blocks the later ones, except a `contract` migration, which may be postponed.
      if (result.outcome !== 'applied' && inLine(next)) break;
      if (repeats && repeatsAtOnce && manifest.ordinal(next.name) === manifest.min)
        repeated = this.#tryRepeatable();
    }
    const migrations = [...tried.values(), ...notReached(manifest, this.#store.state(), tried)];
    const sum = summaryOf(before, migrations);
    const isComplete = migrations.every(({ outcome }) => outcome === 'applied');
    if (repeats && isComplete) repeated ??= this.#tryRepeatable();
    migrations.push(...(repeated ?? []));
    // A migration that was not tried might repair them.
    const reported = virtual && isComplete ? virtual.addTo(this.#sql, migrations) : migrations;
    return { migrations: reported, version: state.version, index, sum };
  }

  /**
   * Stops `run` after `limitMs`, as the leader would, so that a runaway statement does not hold up a release for an hour. A
   * dry run that measures goes on, because its user wants to know the time.
   */
  #within<T>(limitMs: number, run: () => T): T | typeof LATE {
    if (this.#request.withoutCounts) this.#deadline = this.#clock.now() + limitMs;
    try {
      return run();
    } catch (error) {
      if (this.#isLate) return LATE;
      throw error;
    } finally {
      this.#deadline = Number.POSITIVE_INFINITY;
      this.#isLate = false;
    }
  }

  /** `lateMs` is the time after which an earlier try was stopped, of a migration that can run online. */
  *#migration(entry: ManifestEntry, lateMs = 0): Generator<undefined, MigrationDryRun> {
    const step = this.#request.steps.findLast(({ name }) => name === entry.name);
    if (step === undefined) {
      return skipped(
        entry,
        'a dry run cannot execute a migration that is a function: test it on a restored backup',
      );
    }
    this.#reconnect();
    this.#tracker = undefined;
    const result: Result = { ...skipped(entry, ''), outcome: 'applied' };
    if (this.#countsActions) this.#counter = new ActionCounter(this.#sql);
    else if (isMeasuring(this.#request)) result.keyActions = [];
    const watch = this.#request.fromScratch
      ? new FootprintWatch(this.#sql, this.#tried)
      : undefined;
    if (step.batch !== undefined) watch?.inspect(step.batch.step);
    const ending = changeOfStep({ store: this.#store, entry }, 'drop');
    const isScript = (step.batch ?? step.change ?? ending) === undefined;
    // A column change serves without its last step, so a slow one must not keep the change from beginning.
    const limitMs = lateMs > 0 || ending ? Number.POSITIVE_INFINITY : stallLimit(step);
    const longest = { ms: lateMs, pages: 0 };
    const started = this.#clock.now();
    try {
      for (let over = false; !over;) {
        const begun = this.#clock.now();
        const done = this.#within(limitMs, () => this.#step(entry, step, result, watch));
        longest.ms = Math.max(longest.ms, this.#clock.now() - begun);
        if (done === LATE) {
          const online = isScript ? this.#online(step, readCatalog(this.#sql)) : {};
          if (online.canRunOnline) return yield* this.#migration(entry, longest.ms);
          throw new QuorateError(
            'MIGRATION_STALL',
            tooSlowText(step.name, `more than ${limitMs} ms`, online),
          );
        }
        over = done;
        longest.pages = Math.max(longest.pages, this.#written);
        result.entryPages += this.#written;
        if (!over) yield;
      }
      if (this.#counter) result.keyActions = this.#counter.actions;
    } catch (error) {
      const at = error instanceof QuorateError ? error.statementIndex : undefined;
      const failure = this.#failure(error);
      const isOfScript =
        at !== undefined && failure.code === 'MIGRATION_FAILED' && step.batch === undefined;
      const statement = isOfScript
        ? schemaScript(step.sql, step.lenient).statements[at]
        : undefined;
      Object.assign(result, { outcome: 'failed', statement }, failure);
      this.#tracker = undefined;
    }
    if (watch !== undefined) {
      result.footprint = watch.footprint();
      result.fingerprint = schemaFingerprint(this.#sql);
    }
    const { stallMs, exceeds } = stallOf(longest, stallLimit(step), this.#transactionBytes);
    if (exceeds !== undefined) result.exceeds = exceeds;
    // The estimate includes replication. If it exceeds the limit, the report also says whether the migration can run online.
    const mayExceed = result.exceeds !== undefined || stallMs > stallLimit(step);
    return {
      ...result,
      ms: Math.max(this.#clock.now() - started, lateMs),
      ...(mayExceed &&
        result.outcome === 'applied' &&
        isScript &&
        this.#online(step, must(this.#before))),
      entryBytes: result.entryPages * PAGE_SIZE_BYTES,
      stallMs,
      stallLimitMs: stallLimit(step),
    };
  }

  /** Says whether the migration can run online, given the schema that it finds. */
  #online(step: DryRunStep, before: Catalog): Pick<Result, 'canRunOnline' | 'whyNotOnline'> {
    if (this.#whyNotOnline === undefined) return {};
    const whyNotOnline = this.#whyNotOnline(
      this.#sql,
      before,
      schemaScript(step.sql, step.lenient),
      step,
    );
    return { canRunOnline: whyNotOnline === undefined, whyNotOnline };
  }

  /** Runs a migration's SQL, or one batch of a backfill, and updates `result`. True = the migration is complete. */
  #step(
    entry: ManifestEntry,
    step: DryRunStep,
    result: Result,
    watch: FootprintWatch | undefined,
  ): boolean {
    const store = this.#store;
    const clock = this.#clock;
    const { sql } = store;
    const program = this.#request.manifest;
    const author = { run: 'dry run', by: 'dry run', release: '' };
    const request = { ...step, ...author, namespace: store.namespace, manifest: program.digest };
    const report = (migration: RunningMigration): MigrationCheck =>
      this.#report(migration, step, result, watch);
    const aroundStatement: AroundStatement = (statement, execute) => {
      if (this.#counter) return this.#counter.follow(statement, execute);
      if (result.keyActions && tablesActedOn(sql, statement).length > 0)
        result.keyActions = undefined;
      return execute();
    };
    const definitions = definitionCheck(this.#request, result);
    const tell = (progress: string): void => this.#onProgress?.(entry.name, progress);
    const follows = (): MigrationCheck => ({ follow: aroundStatement });
    const checks = [statementProgress(tell), report, definitions, follows];
    const context = { store, program, entry, request, clock, checks, startedMs: clock.wallMs() };
    const { batch } = step;
    this.#written = 0;
    if (batch !== undefined) {
      tell(`${result.changedRows} rows backfilled`);
      const {
        rows,
        pages = 0,
        complete,
      } = sql.transaction(() => applyBatch(context, batch, aroundStatement));
      result.changedRows += rows;
      result.batches++;
      result.pages = pages;
      return complete;
    }
    const script = schemaScript(step.sql, step.lenient);
    const onBroken = (broken: readonly BrokenStatement[]): void => {
      result.broken = broken;
    };
    const { renames, auto } = step;
    const isJudged = (auto ?? renames) !== undefined;
    const tried: ManifestEntry = isJudged ? { ...entry, kind: 'expand', renames, auto } : entry;
    const older = { statements: olderStatements(store, tried, this.#request.statements), onBroken };
    result.kind = tried.kind;
    const beforeLockOut = ({ why, fix, isBreaking, isUndecided }: LockOut): void => {
      if (isUndecided) return;
      if (isBreaking) result.kind = 'breaking';
      // The migration's own reason comes first, and is the graver one.
      if (result.message === '') Object.assign(result, { message: why, fix });
    };
    sql.transaction(() => store.job(entry).attempt(''));
    prepare(sql.connection, script, step);
    const watched: MigrationContext = {
      ...context,
      entry: tried,
      explains: true,
      older,
      beforeLockOut,
    };
    try {
      const { statements, pages } = sql.transaction(() => applyScript(watched, script));
      Object.assign(result, { statements, pages });
    } catch (error) {
      // A seed that refers to existing rows fails without them, and has to wait all the same.
      if (this.#request.withoutRows) result.follows = this.#contracts.conflicts(sql);
      throw error;
    }
    result.follows = this.#contracts.conflicts(sql);
    return true;
  }

  /** Returns a check that refuses nothing, and notes in `result` what the migration does. */
  #report(
    { sql, name, script, before, tracker, compatibility }: RunningMigration,
    step: DryRunStep,
    result: Result,
    watch: FootprintWatch | undefined,
  ): MigrationCheck {
    // Following the columns compiles each statement several times.
    const followed = this.#request.withoutCounts ? undefined : script?.names;
    const lost = new LostColumns(sql, before, tracker, followed ?? new Set());
    return {
      follow: (statement, execute) => {
        watch?.inspect(statement);
        this.#contracts.inspect(sql, statement);
        lost.follow(statement, execute);
      },
      check: (after) => {
        watch?.compare(before, after, lost, tracker);
        this.#before = before;
        if (step.change !== undefined)
          result.omittedRules = omittedRules(parseColumnChange(name, step.change), before);
        const names = new Set(namesOf(step.batch?.step ?? step.sql));
        result.tables = tableFacts(before, after, names, lost);
        if (step.batch === undefined) this.#tracker = tracker;
        if (compatibility.cautions.length > 0) result.cautions = compatibility.cautions;
      },
    };
  }

  /** Returns why the migration failed. Errors that end the whole dry run are thrown. */
  #failure(error: unknown): Pick<MigrationDryRun, 'code' | 'message'> {
    const { code, message, rawCode, retryable } = failureOf(error);
    if (rawCode === SQLITE.INTERRUPT || retryable) throw error;
    if (!this.#sql.connection.tooLarge) return { code, message };
    const why = `the migration exceeds the size limit of a transaction: ${IN_BATCHES}`;
    return { code: 'MIGRATION_TOO_LARGE', message: why };
  }
}
