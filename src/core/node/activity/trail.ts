import type { LockReason } from '../../../common/base/index.ts';
import {
  applicationSql,
  asksForChangedTables,
  withoutValues,
} from '../../../common/metrics/index.ts';
import { ALL_RIGHTS } from '../../../common/rights/index.ts';
import { classify } from '../../../common/sql/index.ts';
import { isStatisticsWork, type TransactionProgress } from '../../../common/wire/index.ts';
import type { PhaseReport, QueueReport } from '../../machine/index.ts';
import type { Caller, NodeRequest } from '../contract.ts';

type Statements = readonly { readonly sql: string }[];

/** Stands for the SQL of any schema request. Most of them are the heartbeats of instances. */
const MIGRATION = '(migration)';
/** Stands for the query with which listeners ask for the changed tables. It takes long after a large transaction. */
const LISTENER = '(changed tables for a listener)';
const UNKNOWN: Caller = {
  name: 'an unknown client',
  rights: ALL_RIGHTS,
  token: '',
  maySeeOthers: false,
};

/** The last report about a migration, with the times of the first and the last one in its phase. */
export interface TrailMigration
  extends Pick<PhaseReport, 'database' | 'namespace' | 'name'>,
    NonNullable<PhaseReport['doing']> {
  readonly since: number;
  readonly lastAt: number;
  /** How often the phase has been logged. */
  logged: number;
}

/** What is known of one transaction, or of one request outside a transaction. It keeps no parameters. */
export class Trail {
  /** Number of its first request. */
  readonly number: number;
  readonly database: string;
  readonly caller: Caller;
  /** Undefined while unknown: a client that has kept the write lock begins its next transaction without a message. */
  beganAt: number | undefined;
  /** When it got the write lock; undefined until it has been seen to hold it. */
  lockedAt: number | undefined;
  activeAt: number | undefined;
  queued = 0;
  /** Set if its first request takes the write lock for a concurrent transaction. */
  lockReason: LockReason | undefined;
  /** The state of the write queue when its current request gave up waiting there. */
  gaveUp: QueueReport | undefined;
  migration: TrailMigration | undefined;
  /** Whether it only tries migrations, on a copy of the data. */
  isDryRun = false;
  #last: string | Statements = '';

  constructor(number: number, database: string, caller: Caller = UNKNOWN) {
    this.number = number;
    this.database = database;
    this.caller = caller;
  }

  started(number: number, request: NodeRequest, now: number): void {
    const { work } = request;
    this.gaveUp = undefined;
    if (work.action === 'changes' || work.action === 'ticket') return;
    if (number === this.number) this.lockReason = lockReasonOf(request);
    this.beganAt ??= now;
    this.isDryRun = work.action === 'dry-run';
    // The BEGIN with which a transaction moves is not the client's last statement.
    if (request.continuesSnapshot === true && number !== this.number) return;
    if (work.action === 'batch') this.#last = work.statements.runs;
    else if ('label' in work) this.#last = work.label;
    else if (work.action === 'restore') this.#last = '(restore or copy)';
    else if (isStatisticsWork(work)) this.#last = '(updating statistics)';
    else this.#last = 'sql' in work ? work.sql : MIGRATION;
  }

  /** Records a statement that needed no request of its own. */
  ran(sql: string, now: number): void {
    this.activeAt = now;
    this.#last = sql;
  }

  progress({ ageMs, sql, queued }: TransactionProgress, now: number): void {
    this.beganAt ??= now - ageMs;
    this.activeAt = now;
    this.queued = queued;
    this.#last = sql;
  }

  /** The last SQL without its values. Unless `withOwn` is set, '' stands for Quorate's own statements. */
  sql(withOwn: boolean): string {
    if (this.#last === MIGRATION && this.migration !== undefined)
      return `(migration ${this.migration.name}: ${this.migration.phase})`;
    if (this.#last === MIGRATION && !withOwn) return '';
    if (typeof this.#last === 'string' && asksForChangedTables(this.#last)) return LISTENER;
    const statements = typeof this.#last === 'string' ? [{ sql: this.#last }] : this.#last;
    const shown = applicationSql(this.database, statements);
    return shown === '' && withOwn ? withoutValues(statements.at(-1)?.sql ?? '') : shown;
  }
}

function lockReasonOf({ work, lockReason }: NodeRequest): LockReason | undefined {
  if (work.action === 'replay') return work.lockReason;
  if (work.action !== 'statement' && work.action !== 'script') return undefined;
  const { control } = classify(work.sql);
  if (control?.mode !== 'concurrent') return lockReason;
  // A BEGIN CONCURRENT that could begin a draft is answered by its `ConcurrentSession`, and does not get here.
  return control.isAlone ? 'connection-state' : 'script';
}
