import {
  type Clock,
  type Tenant,
  type TenantLimit,
  THRESHOLDS,
  tenantKey,
} from '../../../common/base/index.ts';
import type { ReaderJob, ReaderSession } from './reader-session.ts';

/** A session that must give up its connection once this time has come, if another one needs it. */
export interface IdleHolder {
  readonly session: ReaderSession;
  readonly leftMs: number;
}

/**
 * The requests that wait for one of a reader's connections, and the sessions that hold one while they wait for their
 * clients: idle transactions, and queries whose rows are not being read. Such a session keeps its connection, with its
 * memory and temporary files, until it has reached its idle limit and another request needs them (S2).
 */
export class ConnectionQueue {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #inUse: TenantLimit;
  /** By `tenantKey`, the one that was served last at the end. No set is empty. */
  readonly #waiting = new Map<string, Set<ReaderJob>>();
  /** When each idle session reaches its limit. */
  readonly #dueAt = new Map<ReaderSession, number>();

  constructor(clock: Pick<Clock, 'now'>, inUse: TenantLimit) {
    this.#clock = clock;
    this.#inUse = inUse;
  }

  /** Returns true if the request may take a connection now, and queues it otherwise. */
  admit(job: ReaderJob): boolean {
    if (this.#inUse.allows(job.submit)) return true;
    THRESHOLDS.readerConnections.crossed();
    const key = tenantKey(job.submit);
    this.#waiting.set(key, (this.#waiting.get(key) ?? new Set<ReaderJob>()).add(job));
    return false;
  }

  /** Takes a waiting request for which there is a connection now. */
  next(mayRun: (tenant: Tenant) => boolean): ReaderJob | undefined {
    for (const [key, jobs] of this.#waiting) {
      const [job] = jobs;
      if (!this.#inUse.allows(job.submit) || !mayRun(job.submit)) continue;
      jobs.delete(job);
      this.#waiting.delete(key);
      if (jobs.size > 0) this.#waiting.set(key, jobs);
      return job;
    }
    return undefined;
  }

  forget(job: ReaderJob): void {
    if (this.#waiting.size === 0) return;
    const key = tenantKey(job.submit);
    const jobs = this.#waiting.get(key);
    if (jobs?.delete(job) && jobs.size === 0) this.#waiting.delete(key);
  }

  /** Notes that a session with a connection waits for its client from now on. */
  idle(session: ReaderSession, limitMs: number): void {
    this.#dueAt.set(session, this.#clock.now() + limitMs);
  }

  /** Notes that a session goes on, or has given its connection back. */
  notIdle(session: ReaderSession): void {
    this.#dueAt.delete(session);
  }

  /** Returns the session that is the first to reach its idle limit, of those whose connection a request waits for. */
  firstInTheWay(): IdleHolder | undefined {
    if (this.#waiting.size === 0) return undefined;
    const tenants = [...this.#waiting.values()].map(([job]) => job.submit);
    if (tenants.some((tenant) => this.#inUse.allows(tenant))) return undefined;
    let first: ReaderSession | undefined;
    let firstAt = Number.POSITIVE_INFINITY;
    for (const [session, dueAt] of this.#dueAt) {
      if (dueAt >= firstAt || !this.#isNeeded(session, tenants)) continue;
      first = session;
      firstAt = dueAt;
    }
    return first && { session: first, leftMs: firstAt - this.#clock.now() };
  }

  /** A connection within the reserve of its tenant is of no use to another one. */
  #isNeeded({ pooled }: ReaderSession, tenants: readonly Tenant[]): boolean {
    if (pooled === undefined) return false;
    this.#inUse.add(pooled.tenant, -1);
    const isNeeded = tenants.some((tenant) => this.#inUse.allows(tenant));
    this.#inUse.add(pooled.tenant, 1);
    return isNeeded;
  }

  /** Returns the sessions that must give way to a query that has just failed for lack of memory or temporary files. */
  inTheWayOf({ session }: ReaderJob): readonly ReaderSession[] {
    const lacking = session.pooled?.connection.allowance?.lacks;
    if (lacking === undefined) return [];
    const nowMs = this.#clock.now();
    return [...this.#dueAt]
      .filter(
        ([idle, dueAt]) => dueAt <= nowMs && idle.pooled?.connection.allowance?.holds(lacking),
      )
      .map(([idle]) => idle);
  }
}
