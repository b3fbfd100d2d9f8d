import { AsyncLocalStorage } from 'node:async_hooks';
import {
  type CallOptions,
  type DatabaseHandle,
  isMissingInternalTable,
  LOCK_TABLES,
  NEW_QUEUE_JOBS,
} from '../client/index.ts';
import { QuorateError } from '../common/base/index.ts';

/*
 * The names begin with `__quorate_key_`, since every leader lets clients write to such tables, and restores them with the
 * data. A restore would keep the present rows of tables named `__quorate_job…`.
 */
export const JOBS = '__quorate_key_queue';
export const SENDERS = `${JOBS}_sender`;
const FORMAT_TABLE = `${JOBS}_format`;
const FORMAT = 1;

export const STATES = ['ready', 'delayed', 'running', 'failed'] as const;
export type State = (typeof STATES)[number];

/** Returns the start of a FROM and WHERE clause for the jobs in one state. It names the index, whatever the statistics say (STEADY). */
export function jobsIn(state: State): string {
  return `${JOBS} indexed by ${JOBS}_${state} where state = '${state}'`;
}

/**
 * Returns SQL that changes the jobs whose numbers `select` returns. An upsert finds each of them by its key. An UPDATE with IN
 * would scan the table if that was nearly empty when it was last analyzed (STEADY).
 */
export function updateEach(select: string, changes: string): string {
  return `insert into ${JOBS} (number) select number from (${select}) where true
    on conflict (number) do update set ${changes}`;
}

const HAS_WAITING_KEY = "key is not null and state in ('ready', 'delayed')";

/** DESIGN.md explains the columns. None is NOT NULL, which `updateEach` would violate. */
const CREATE = [
  `create table if not exists ${JOBS} (
    number integer primary key, id text, queue text, state text, priority integer, due_ms integer, key text,
    attempt integer default 0, crashes integer default 0, lease text, claim integer, mark text, error text, data text
  )`,
  `create index if not exists ${JOBS}_ready on ${JOBS} (queue, priority desc, number, due_ms) where state = 'ready'`,
  `create index if not exists ${JOBS}_delayed on ${JOBS} (queue, due_ms) where state = 'delayed'`,
  `create index if not exists ${JOBS}_running on ${JOBS} (lease, claim) where state = 'running'`,
  `create index if not exists ${JOBS}_failed on ${JOBS} (queue, id) where state = 'failed'`,
  `create index if not exists ${JOBS}_key on ${JOBS} (queue, key) where ${HAS_WAITING_KEY}`,
  // An INSERT into a view reports no row id and no count, so a concurrent transaction depends on neither (ADDED).
  `create view if not exists ${NEW_QUEUE_JOBS} as select id, queue, state, priority, due_ms, key, data from ${JOBS} where 0`,
  `create trigger if not exists ${NEW_QUEUE_JOBS}_insert instead of insert on ${NEW_QUEUE_JOBS}
  when new.key is null or not exists (
    select 1 from ${JOBS} indexed by ${JOBS}_key where queue = new.queue and key = new.key and ${HAS_WAITING_KEY}
  ) begin
    insert into ${JOBS} (id, queue, state, priority, due_ms, key, data)
    values (new.id, new.queue, new.state, new.priority, new.due_ms, new.key, new.data);
  end`,
  `create table if not exists ${SENDERS} (
    number integer primary key, id text not null unique, writes integer not null, at_ms integer not null
  )`,
  `create table if not exists ${FORMAT_TABLE} (format integer primary key)`,
  `insert or ignore into ${FORMAT_TABLE} values (${FORMAT})`,
  ...LOCK_TABLES,
];
const READ_FORMAT = `select max(format) as format from ${FORMAT_TABLE}`;
const WAITS_FOR_TABLES =
  "this client has called queue(), and its writes wait until it has found or created the queue's tables";

export const AT_LEADER = { consistency: 'linearizable', readFrom: 'leader' } as const;

/** Runs a function outside the callbacks of transactions, locks and jobs, whose rules would otherwise apply to its writes. */
export const detached: <T>(run: () => T) => T = AsyncLocalStorage.snapshot();

/** Creates the tables of a database's queues, before any transaction of this client needs them. */
export class Tables {
  readonly #database: DatabaseHandle;
  #preparing: Promise<void> | undefined;
  #isOpened = false;

  constructor(database: DatabaseHandle) {
    this.#database = database;
  }

  /** Looks for the tables, the first time that it is called. A call that then misses them reports why. */
  open(): void {
    if (!this.#isOpened) this.prepare(false).catch(() => undefined);
    this.#isOpened = true;
  }

  /** Calls `run`. If that misses a table, as after a restore of an earlier state, creates the tables and calls it again. */
  async use<T>(run: () => Promise<T>): Promise<T> {
    try {
      return await run();
    } catch (error) {
      if (!isMissingInternalTable(error)) throw error;
    }
    await this.prepare(true);
    return await run();
  }

  /** The client's new writes and transactions wait until this has ended. */
  prepare(isAnyMissing: boolean): Promise<void> {
    if (this.#preparing === undefined) {
      const { context, name } = this.#database;
      this.#preparing = detached(() => this.#create(isAnyMissing)).finally(() => {
        this.#preparing = undefined;
      });
      context.feedStarts.add(name, this.#preparing, WAITS_FOR_TABLES);
    }
    return this.#preparing;
  }

  async #create(isAnyMissing: boolean): Promise<void> {
    const session = this.#database.feedStartSession();
    const exists = await hasTables(session);
    if (isAnyMissing || !exists) await session.batch(CREATE);
  }
}

/** Whether a database has the tables of queues. Throws NOT_SUPPORTED if a later release has changed them. */
export async function hasTables(
  database: Pick<DatabaseHandle, 'first'>,
  options?: CallOptions,
): Promise<boolean> {
  const row = await database.first(READ_FORMAT, [], options).catch((error: unknown) => {
    if (!isMissingInternalTable(error)) throw error;
  });
  if (!row) return false;
  if (Number(row.format) <= FORMAT) return true;
  const text = `the queues of this database have format ${row.format}, and this release of Quorate knows only format ${FORMAT}: upgrade Quorate`;
  throw new QuorateError('NOT_SUPPORTED', text);
}
