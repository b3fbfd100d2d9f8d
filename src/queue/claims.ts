// The statements by which a worker takes jobs and gives them up. DESIGN.md has the states of a job.
import type { BatchStatement, Fence, ResultSet } from '../client/index.ts';
import { NOW_MS } from '../common/sql/index.ts';
import { JOBS, jobsIn, updateEach } from './tables.ts';

/** The start of the name of each worker's lock. */
export const LEASE_PREFIX = 'queue worker ';
/** The most jobs in one claim. With the largest data, they still fit into the result of a batch. */
export const CLAIM_MAX = 50;
/** The most delayed jobs that one claim makes ready. */
const PROMOTE_MAX = 500;

/** A job that a worker has taken. Its `lease`, `claim` and `number` together never come again (OWNER). */
export interface ClaimedJob {
  readonly lease: string;
  readonly claim: number;
  readonly number: number;
  readonly id: string;
  readonly attempt: number;
  /** How many of its attempts have ended with a lost worker. */
  readonly crashes: number;
  readonly json: string;
}

/** Why an attempt has failed. Without `retryMs`, it was the last one. */
export interface Failure {
  readonly error: string;
  readonly retryMs: number | undefined;
}

/** A worker's request for jobs. Its `claim` is higher than that of all earlier requests of the lease. */
export interface ClaimRequest {
  readonly queue: string;
  readonly lease: string;
  readonly claim: number;
  readonly count: number;
  /** The `holder` of the lease's lock, if that is still to be taken. */
  readonly holder: string | undefined;
}

const OF_LEASE = `${jobsIn('running')} and lease = ?1`;
const IS_HELD = "number = ? and lease = ? and claim = ? and state = 'running'";
const listed = (parameter: string): string => `(select value from json_each(${parameter}))`;

const PROMOTE = updateEach(
  `select number from ${jobsIn('delayed')} and queue = ? and due_ms <= ${NOW_MS} order by due_ms limit ${PROMOTE_MAX}`,
  "state = 'ready'",
);
const TAKE_LEASE = `
  insert or ignore into __quorate_lock (name, holder, beat) select ?1, ?2, 0
  where exists (select 1 from ${jobsIn('ready')} and queue = ?3)`;
const CLAIM = updateEach(
  `select number from ${jobsIn('ready')} and queue = ?3 order by priority desc, number
  limit ?4 * exists (select 1 from __quorate_lock where name = ?1)`,
  "state = 'running', lease = ?1, claim = ?2, attempt = attempt + 1, mark = null",
);
const CLAIMED = `select number, id, attempt, crashes, data from ${OF_LEASE} and claim = ?2 order by priority desc, number`;
const TOKEN = 'select token from __quorate_lock where name = ?';

export function claimStatements(request: ClaimRequest): BatchStatement[] {
  const { queue, lease, claim, count, holder } = request;
  const take: BatchStatement[] = holder === undefined ? [] : [[TAKE_LEASE, [lease, holder, queue]]];
  return [
    [PROMOTE, [queue]],
    ...take,
    [CLAIM, [lease, claim, queue, count]],
    [CLAIMED, [lease, claim]],
    [TOKEN, [lease]],
  ];
}

/** Reads the results of a batch that ends with `claimStatements`. There is no token unless the lease's lock is held. */
export function claimResult(
  { lease, claim }: ClaimRequest,
  results: readonly ResultSet[],
): { readonly jobs: readonly ClaimedJob[]; readonly token: number | undefined } {
  const [claimed, locks] = results.slice(-2);
  const jobs = claimed.rows.map((row) => ({
    lease,
    claim,
    number: Number(row.number),
    id: String(row.id),
    attempt: Number(row.attempt),
    crashes: Number(row.crashes),
    json: String(row.data),
  }));
  return { jobs, token: locks.rows.length === 0 ? undefined : Number(locks.rows[0].token) };
}

/** Finds the job's row for as long as this attempt holds it (OWNER). */
export function heldRow({ number, lease, claim }: ClaimedJob): Fence['held'] {
  return { sql: `${JOBS} where ${IS_HELD}`, args: [number, lease, claim] };
}

/** Changes one row, unless the job is lost or marked as done. */
export function markStatement(job: ClaimedJob, mark: 'done' | 'last'): Fence['held'] {
  const sql = `update ${JOBS} set mark = ? where ${IS_HELD} and mark is not 'done'`;
  return { sql, args: [mark, ...heldRow(job).args] };
}

const COMPLETE = `delete from ${OF_LEASE} and claim = ?2 and number in ${listed('?3')}`;

/** Deletes jobs of one claim. */
export function completeStatement(jobs: readonly ClaimedJob[]): BatchStatement {
  const [{ lease, claim }] = jobs;
  return [COMPLETE, [lease, claim, JSON.stringify(jobs.map(({ number }) => number))]];
}

const DELETE_IF_DONE = `delete from ${JOBS} where ${IS_HELD} and mark = 'done'`;
const FAIL = `update ${JOBS} set state = ?, due_ms = ${NOW_MS} + ?, error = ? where ${IS_HELD}`;

export function failStatements(job: ClaimedJob, { error, retryMs }: Failure): BatchStatement[] {
  const { args } = heldRow(job);
  return [
    [DELETE_IF_DONE, args],
    [FAIL, [retryMs === undefined ? 'failed' : 'delayed', retryMs ?? 0, error, ...args]],
  ];
}

const IS_UNKNOWN = `claim <= ?2 and claim not in ${listed('?3')} and number not in ${listed('?4')}`;
const HAND_BACK = [
  `delete from ${OF_LEASE} and ${IS_UNKNOWN} and mark = 'done'`,
  `update ${JOBS} indexed by ${JOBS}_running set state = 'ready', attempt = attempt - 1
  where state = 'running' and lease = ?1 and ${IS_UNKNOWN}`,
];

/**
 * Hands back the jobs of a lease, up to the claim `lastClaim`, except for the claims that are still unanswered and the jobs that the
 * worker keeps. A worker never starts any other job of those claims, so this is safe however late it arrives (ENDS).
 */
export function handBackStatements(
  lease: string,
  lastClaim: number,
  unanswered: Iterable<number>,
  kept: Iterable<ClaimedJob>,
): BatchStatement[] {
  const numbers = Array.from(kept, ({ number }) => number);
  const args = [lease, lastClaim, JSON.stringify([...unanswered]), JSON.stringify(numbers)];
  return HAND_BACK.map((sql) => [sql, args]);
}

const IS_OVER = 'not exists (select 1 from __quorate_lock where name = ?1)';
const CRASHED =
  'the worker was lost while it ran only this job: its process has ended, frozen, or lost the database';
const RECOVER = [
  `delete from ${OF_LEASE} and ${IS_OVER} and mark = 'done'`,
  `update ${JOBS} indexed by ${JOBS}_running set crashes = crashes + 1, state = iif(mark = 'last', 'failed', 'ready'),
    error = iif(mark = 'last', '${CRASHED}', error), due_ms = iif(mark = 'last', ${NOW_MS}, due_ms)
  where state = 'running' and lease = ?1 and ${IS_OVER}`,
];

/** Frees the jobs of a lease whose lock is gone (ENDS). */
export function recoverStatements(lease: string): BatchStatement[] {
  return RECOVER.map((sql) => [sql, [lease]]);
}
