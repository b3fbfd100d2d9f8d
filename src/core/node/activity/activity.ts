import { type Port, shortened } from '../../../common/base/index.ts';
import { isDraftConflict } from '../../../common/drafts/index.ts';
import {
  type ActivityEntry,
  holderText,
  isLongHold,
  type LongQueue,
  type NodeActivity,
  queueText,
} from '../../../common/metrics/index.ts';
import type { Cancellation, LockHolder, PhaseReport, QueueReport } from '../../machine/index.ts';
import type { NodeContext } from '../context.ts';
import type { Caller, RequestFailure } from '../contract.ts';
import { LongQueues } from './long-queues.ts';
import { RecentConflicts } from './recent-conflicts.ts';
import { RunningMigrations } from './running-migrations.ts';
import type { Trail } from './trail.ts';

/** A query or read-only transaction is listed once it has run for this long, in ms. */
const LONG_MS = 1_000;
/** A holder counts as a blocker once writes have waited for it for this long, and until none has for `QUIET_MS`. */
const BLOCKING_MS = 3_000;
const QUIET_MS = 30_000;
/** Shortest time between two log messages about holders or queues. Under overload, each timeout may meet another one. */
const LOG_MS = 1_000;
const ENTRIES_MAX = 1_000;
/** Bounds the size of an answer that has that many entries. */
const SQL_LENGTH_MAX = 2_000;
const FINDINGS_MAX = 10;

export interface ActiveSession {
  readonly number: number;
  /** True if it has an open read-only transaction, which keeps a version of its database in memory. */
  readonly isReading: boolean;
  /** The reader thread of a read-only session. */
  readonly reader: { readonly port: Pick<Port<Cancellation, unknown>, 'post'> } | undefined;
  readonly current: ActiveRequest | undefined;
  /** The trail of its open transaction or its request, if it has either. */
  readonly trail: Trail | undefined;
}

export interface ActiveRequest {
  readonly number: number;
  readonly trail: Trail | undefined;
  readonly session: ActiveSession | undefined;
  /** When a thread got the request; undefined = no thread has it now. */
  readonly runningSince: number | undefined;
  /** Interrupts the request for an operator. Resolves when it has ended: true if the interrupt has ended it. */
  cancel(): Promise<boolean>;
}

interface Requests {
  get(number: number): ActiveRequest | undefined;
  values(): readonly ActiveRequest[];
}

interface Found {
  readonly state: ActivityEntry['state'];
  readonly trail: Trail;
  readonly session: ActiveSession | undefined;
  readonly request: ActiveRequest | undefined;
}

/** A holder for which writes have waited, with the times of the first and the last such report. */
interface Blocker {
  readonly holder: LockHolder;
  readonly trail: Trail;
  readonly since: number;
  lastAt: number;
  isLogged: boolean;
}

/** Shows who holds and awaits the write locks and which long reads run, and ends any of them for an operator. */
export class Activity {
  readonly migrations: RunningMigrations;
  readonly #node: NodeContext;
  readonly #requests: Requests;
  readonly #sessions: ReadonlyMap<number, ActiveSession>;
  readonly #startedAt: number;
  readonly #blockers = new Map<string, Blocker>();
  readonly #longQueues = new LongQueues();
  readonly #conflicts = new RecentConflicts();
  #loggedAt = Number.NEGATIVE_INFINITY;

  constructor(node: NodeContext, requests: Requests, sessions: ReadonlyMap<number, ActiveSession>) {
    this.#node = node;
    this.#requests = requests;
    this.#sessions = sessions;
    this.migrations = new RunningMigrations(node, () =>
      [...requests.values(), ...sessions.values()].flatMap(({ trail }) => trail ?? []),
    );
    this.#startedAt = Math.floor(node.options.clock.wallMs());
  }

  async list(): Promise<NodeActivity> {
    const { address, clock } = this.#node.options;
    const found = (await this.#find()).slice(0, ENTRIES_MAX);
    const entries = found
      .map((each) => this.#entryOf(each))
      .filter(({ state, sql }) => state === 'holding' || sql !== '');
    const conflicts = this.#conflicts.list(address, clock.now());
    return { entries, conflicts, migrations: this.migrations.list().slice(0, ENTRIES_MAX) };
  }

  /** Called when a thread says what it is doing for a migration. */
  notePhase(report: PhaseReport): void {
    // The statements of a function are later requests of the session that has begun it.
    const source = this.#requests.get(report.request) ?? this.#sessions.get(report.session);
    this.migrations.note(report, source?.trail);
  }

  /** Called when the steps of a concurrent transaction have failed, in its draft or its replay. */
  stepsFailed(trail: Trail, failure: RequestFailure): void {
    if (!isDraftConflict(failure)) return;
    const { recorder, clock } = this.#node.options;
    recorder.requests.concurrent.conflicts++;
    this.#conflicts.note(trail, failure.conflictingSql ?? '', clock.now());
  }

  async cancel(id: string, caller: Caller): Promise<boolean> {
    const found = (await this.#find()).find(({ trail }) => this.#idOf(trail) === id);
    if (found === undefined) return false;
    const { database, client, sql, migration } = this.#entryOf(found);
    // The rollback is sent first, so that no COMMIT can follow the interrupted statement.
    const ended = await Promise.all([this.#rollBack(found), found.request?.cancel()]);
    if (!ended.includes(true)) return false;
    const fields = { id, database, client, sql, caller: caller.name };
    const { logger } = this.#node.options;
    if (migration === undefined) logger('info', 'cancelled a transaction or statement', fields);
    else
      logger('warn', `cancelled migration ${migration.name}, and put migrations on hold`, fields);
    return true;
  }

  async #rollBack({ session, trail }: Found): Promise<boolean> {
    if (session?.trail !== trail) return false;
    const transaction = { session: session.number, request: trail.number };
    return await this.#node.calls.cancel(transaction, session.reader?.port);
  }

  /** Returns the holders, the long queries and read-only transactions, and the waiting requests, in this order. */
  async #find(): Promise<readonly Found[]> {
    const { calls, options } = this.#node;
    const locks = await calls.ask('write-locks', { kind: 'write-locks', id: calls.nextId() });
    const holders = locks.holders.flatMap((holder) => this.#holding(holder) ?? []);
    const held = new Set(holders.map(({ trail }) => trail));
    const queued = new Set(locks.waiting);
    const longAgo = options.clock.now() - LONG_MS;
    const running: Found[] = [];
    const waiting: Found[] = [];
    for (const request of this.#requests.values()) {
      const { trail, session, runningSince } = request;
      if (trail === undefined || runningSince === undefined || held.has(trail)) continue;
      if (queued.has(request.number)) waiting.push({ state: 'waiting', trail, session, request });
      else if (runningSince <= longAgo) {
        // Cancelling a long query leaves its read-only transaction open.
        const toRollBack = session?.reader === undefined ? session : undefined;
        running.push({ state: 'running', trail, session: toRollBack, request });
      }
    }
    const listed = new Set(running.map(({ trail }) => trail));
    const reading = this.#readingSince(longAgo).filter(({ trail }) => !listed.has(trail));
    return [...holders, ...running, ...reading, ...waiting];
  }

  #readingSince(time: number): readonly Found[] {
    return [...this.#sessions.values()].flatMap((session) => {
      const { isReading, trail, current: request } = session;
      const isLong = isReading && trail?.beganAt !== undefined && trail.beganAt <= time;
      return isLong ? { state: 'running', trail, session, request } : [];
    });
  }

  #holding(holder: LockHolder): Found | undefined {
    const session = this.#sessions.get(holder.session);
    // The session may have sent a request that the SQL thread had not yet seen.
    const request = session?.current ?? this.#requests.get(holder.request);
    const trail = (session ?? request)?.trail;
    if (trail === undefined) return undefined;
    trail.lockedAt ??= this.#node.options.clock.now() - holder.heldMs;
    return { state: 'holding', trail, session, request };
  }

  #entryOf({ state, trail, request }: Found): ActivityEntry {
    const { clock, address } = this.#node.options;
    const now = clock.now();
    const { database, caller, beganAt = now, activeAt = beganAt } = trail;
    const { lockedAt = beganAt } = trail;
    const migration = trail.isDryRun ? undefined : trail.migration;
    return {
      id: this.#idOf(trail),
      node: address,
      database,
      state,
      client: caller.name,
      ageMs: Math.round(now - Math.max(beganAt, lockedAt)),
      idleMs: request === undefined ? Math.round(now - activeAt) : 0,
      sql: shortened(trail.sql(state === 'holding'), SQL_LENGTH_MAX),
      queued: state === 'waiting' && trail.queued > 0 ? trail.queued : undefined,
      lockReason: trail.lockReason,
      migration: migration && { namespace: migration.namespace, name: migration.name },
    };
  }

  /** The prefix keeps an id from matching on another node, or after a restart. */
  #idOf({ number }: Trail): string {
    const prefix = BigInt.asUintN(24, this.#node.options.id * 1_000_003n + BigInt(this.#startedAt));
    return `${prefix.toString(36)}-${number}`;
  }

  // — holders and queues that are in the way —

  /** Called when the SQL thread reports that writes wait. */
  blocked(reported: QueueReport): void {
    const { database, holder, waiting, givesUp } = reported;
    const now = this.#node.options.clock.now();
    const waitedMs = this.#longQueues.longestWait(database, reported.waitedMs, now);
    const report = { ...reported, waitedMs };
    const found = holder && this.#holding(holder);
    if (holder !== undefined && found !== undefined) this.#waitsFor(holder, found);
    const waiter = this.#requests.get(report.request)?.trail;
    if (givesUp && waiter !== undefined) waiter.gaveUp = report;
    if (!this.#isMoving(report, found)) return;
    const lockReason = found?.trail.lockReason;
    const queue = { database, waiting, waitedMs: Math.round(waitedMs), lockReason };
    if (this.#longQueues.note(queue, givesUp, now)) {
      this.#log(`writes are delayed: ${queueText(queue)}`, database);
    }
  }

  /** Called when a client says how long a write has waited before it was sent. */
  delayed(database: string, waitedMs: number): void {
    const { clock, directory } = this.#node.options;
    if (directory.find(database) !== undefined)
      this.#longQueues.longestWait(database, waitedMs, clock.now());
  }

  /** Whether the lock has changed hands late in a wait. A script is granted the lock anew for each of its statements. */
  #isMoving({ grantedMs, waitedMs }: QueueReport, holder: Found | undefined): boolean {
    const lockedAt = holder?.trail.lockedAt;
    const heldMs = lockedAt === undefined ? grantedMs : this.#node.options.clock.now() - lockedAt;
    return !isLongHold(heldMs, waitedMs);
  }

  #waitsFor(holder: LockHolder, found: Found): void {
    const { trail } = found;
    const now = this.#node.options.clock.now();
    const known = this.#blockers.get(holder.database);
    if (known?.trail !== trail) {
      this.#forgetEnded();
      this.#blockers.set(holder.database, {
        holder,
        trail,
        since: now,
        lastAt: now,
        isLogged: false,
      });
      return;
    }
    known.lastAt = now;
    if (now - known.since < BLOCKING_MS) return;
    // A client whose thread is stuck cannot report when its transaction began.
    trail.beganAt ??= known.since;
    this.#logOnce(known, found);
  }

  /** Returns the holders that have kept writes waiting for long; undefined = none. */
  blockers(): readonly ActivityEntry[] | undefined {
    if (this.#blockers.size === 0) return undefined;
    this.#forgetEnded();
    const now = this.#node.options.clock.now();
    const found = [...this.#blockers.values()]
      .filter(({ since, lastAt }) => now - since >= BLOCKING_MS && now - lastAt < QUIET_MS)
      .flatMap(({ holder }) => this.#holding(holder) ?? []);
    return found.length === 0
      ? undefined
      : found.slice(0, FINDINGS_MAX).map((each) => this.#entryOf(each));
  }

  /** Returns the queues that move, but in which writes wait for long; undefined = none. */
  longQueues(): readonly LongQueue[] | undefined {
    const queues = this.#longQueues.list(this.#node.options.clock.now());
    return queues.length === 0 ? undefined : queues.slice(-FINDINGS_MAX);
  }

  /** Says what a request that has given up was waiting for, as far as its caller may know; '' = unknown. */
  explainWait(own: Trail, isQueueTimeout: boolean): string {
    const { database, caller, gaveUp } = own;
    const blocker = this.#blockers.get(database);
    const holding = blocker && this.#holding(blocker.holder);
    const found = holding?.trail === blocker?.trail ? holding : undefined;
    // A holder that the status names is named here too, however long the queue is.
    const isBlocking =
      found !== undefined && blocker !== undefined && blocker.lastAt - blocker.since >= BLOCKING_MS;
    if (gaveUp !== undefined && !isBlocking && this.#isMoving(gaveUp, found))
      return queueText({ ...gaveUp, lockReason: blocker?.trail.lockReason });
    if (blocker === undefined || found === undefined || found.trail === own) return '';
    if (isQueueTimeout) this.#logOnce(blocker, found);
    const entry = this.#entryOf(found);
    if (caller.maySeeOthers) return holderText(entry, this.#node.options.tlsFlags);
    return `a transaction holds the write lock, which it took ${Math.round(entry.ageMs / 1_000)} s ago`;
  }

  #forgetEnded(): void {
    for (const [database, { holder, trail }] of this.#blockers) {
      if (this.#holding(holder)?.trail !== trail) this.#blockers.delete(database);
    }
  }

  #logOnce(blocker: Blocker, found: Found): void {
    blocker.isLogged ||= this.#log(
      `writes are blocked: ${holderText(this.#entryOf(found))}`,
      found.trail.database,
    );
  }

  /** Returns false if it is too soon for another message. */
  #log(message: string, database: string): boolean {
    const { clock, logger } = this.#node.options;
    if (clock.now() - this.#loggedAt < LOG_MS) return false;
    this.#loggedAt = clock.now();
    logger('warn', message, { database });
    return true;
  }
}
