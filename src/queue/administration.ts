// What operators do with queues: count their jobs, and list, retry and delete them.
import type {
  BatchStatement,
  CallOptions,
  DatabaseHandle,
  FailedJob,
  FailedJobsOptions,
  QueueStatus,
} from '../client/index.ts';
import { checkOption, type OptionRule, refuseUnknownOptions } from '../common/base/index.ts';
import { NOW_MS } from '../common/sql/index.ts';
import { POSITIVE } from './options.ts';
import { hasTables, jobsIn, STATES, type State, updateEach } from './tables.ts';

/** The number of jobs that one write changes, so that other writers never wait for long. */
const CHUNK = 2_000;

const LIST = `
  select queue, sum(waiting) as waiting, sum(delayed) as delayed, sum(running) as running, sum(failed) as failed,
    coalesce(max(0, ${NOW_MS} - min(due_ms)), 0) as oldest
  from (
    select queue, count(*) as waiting, 0 as delayed, 0 as running, 0 as failed, min(due_ms) as due_ms
      from ${jobsIn('ready')} group by queue
    union all select queue, count(*), 0, 0, 0, min(due_ms) from ${jobsIn('delayed')} and due_ms <= ${NOW_MS} group by queue
    union all select queue, 0, count(*), 0, 0, null from ${jobsIn('delayed')} and due_ms > ${NOW_MS} group by queue
    union all select queue, 0, 0, count(*), 0, null from ${jobsIn('running')} group by queue
    union all select queue, 0, 0, 0, count(*), null from ${jobsIn('failed')} group by queue
  ) group by queue order by queue`;
const FAILED = `select id, data, attempt, error, due_ms from ${jobsIn('failed')} and queue = ? and id > ? order by id limit ?`;
const FAILED_WITH_IDS = `
  select number from (select value from json_each(?2)) cross join ${jobsIn('failed')} and queue = ?1 and id = value`;
const RETRY = `state = 'ready', due_ms = ${NOW_MS}, attempt = 0, crashes = 0, error = null`;
/** A DELETE has no form like `updateEach`. So jobs get a lease that nobody has, by which the same write then deletes them. */
const DOOM = "state = 'running', lease = ''";
const DELETE_DOOMED = `delete from ${jobsIn('running')} and lease = ''`;

const IDS: OptionRule = [
  "an array of ids, or 'all'",
  (value) => Array.isArray(value) && value.every((id) => typeof id === 'string'),
];

export async function listQueues(
  database: DatabaseHandle,
  options?: CallOptions,
): Promise<QueueStatus[]> {
  if (!(await hasTables(database, options))) return [];
  return (await database.query(LIST, [], options)).map((row) => ({
    name: String(row.queue),
    waiting: Number(row.waiting),
    delayed: Number(row.delayed),
    running: Number(row.running),
    failed: Number(row.failed),
    oldestMs: Number(row.oldest),
  }));
}

/** The base class of a queue, with its methods for operators. */
export class QueueAdministration<T> {
  readonly name: string;
  readonly #database: DatabaseHandle;

  constructor(database: DatabaseHandle, name: string) {
    this.#database = database;
    this.name = name;
  }

  async failed(options: FailedJobsOptions = {}): Promise<FailedJob<T>[]> {
    refuseUnknownOptions('failed()', options, ['limit', 'after']);
    const { limit = 100, after = '' } = options;
    checkOption('limit', limit, POSITIVE);
    if (!(await hasTables(this.#database))) return [];
    return (await this.#database.query(FAILED, [this.name, after, limit])).map((row) => ({
      id: String(row.id),
      data: JSON.parse(String(row.data)),
      attempts: Number(row.attempt),
      error: String(row.error),
      failedAt: new Date(Number(row.due_ms)),
    }));
  }

  retryFailed(ids: readonly string[] | 'all'): Promise<number> {
    return this.#changeFailed(ids, RETRY);
  }

  deleteFailed(ids: readonly string[] | 'all'): Promise<number> {
    return this.#changeFailed(ids, DOOM);
  }

  async clear(): Promise<number> {
    if (!(await hasTables(this.#database))) return 0;
    // Each write takes from all states, since workers move jobs between them.
    return await this.#changeAll(STATES, DOOM);
  }

  async #changeFailed(ids: readonly string[] | 'all', changes: string): Promise<number> {
    if (ids !== 'all') checkOption('the jobs', ids, IDS);
    if (!(await hasTables(this.#database))) return 0;
    if (ids === 'all') return await this.#changeAll(['failed'], changes);
    const args = [this.name, JSON.stringify([...new Set(ids)])];
    return await this.#change([updateEach(FAILED_WITH_IDS, changes), args]);
  }

  /** Changes no more chunks than there were at first, since the application may go on adding jobs, or failing them. */
  async #changeAll(states: readonly State[], changes: string): Promise<number> {
    const all = states
      .map((state) => `select number from ${jobsIn(state)} and queue = ?1`)
      .join(' union all ');
    const found = await this.#database.first(`select count(*) as jobs from (${all})`, [this.name]);
    let changed = 0;
    for (let left = Number(found?.jobs); left > 0; left -= CHUNK)
      changed += await this.#change([updateEach(`${all} limit ${CHUNK}`, changes), [this.name]]);
    return changed;
  }

  async #change(statement: BatchStatement): Promise<number> {
    const [{ rowsAffected }] = await this.#database.batch([statement, DELETE_DOOMED]);
    return rowsAffected;
  }
}
