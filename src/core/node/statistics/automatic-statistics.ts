import { type LogIndex, THRESHOLDS, type Timer } from '../../../common/base/index.ts';
import { ALL_RIGHTS } from '../../../common/rights/index.ts';
import {
  ALLOWS_STATISTICS,
  ExtensionRowsReader,
  type StatisticsWork,
} from '../../../common/wire/index.ts';
import type { Analysis, ReadableStore } from '../../machine/index.ts';
import type { NodeContext } from '../context.ts';
import type { Caller, NodeRequest, NodeServices, RequestFailure } from '../contract.ts';

/** Work that stores nothing is followed by a rest this many times as long, so it takes a twentieth of a reader. */
const REST_FACTOR = 20;
const REST_MAX_MS = 3_600_000;
/** How often the leader looks for a moment at which it can store an analysis. */
const POLL_MS = 100;

const CALLER: Caller = {
  name: 'Quorate itself',
  rights: ALL_RIGHTS,
  token: '',
  maySeeOthers: false,
};

interface AnalyzingNode extends NodeContext {
  readonly epochs: { readonly isActive: boolean };
  readonly localData: { readonly databases: ReadonlySet<string> };
  readonly otherMembers: { allCan(ability: bigint): boolean };
  readonly subscribers: { allCan(ability: bigint): boolean };
  readonly router: Pick<NodeServices, 'execute'> & {
    hasDeferredTransaction(database: string): boolean;
  };
}

/** What this node knows of a database's statistics. */
interface History {
  /** The `Version.change` at which they were up to date. */
  checkedChange: number;
  restsUntil: number;
  /** The number of failures in a row. */
  failures: number;
}

interface Unstored {
  readonly database: string;
  readonly json: string;
  readonly analyzedAt: number;
}

/**
 * Keeps the query planner's statistics up to date, since SQLite chooses poor indexes without them and never collects
 * them by itself. Some seconds after a database has changed, the leader lets a reader analyze it, and the SQL thread store the
 * result. It does one such request at a time, and has no timer while no database changes.
 */
export class AutomaticStatistics {
  /** The database whose statistics are being stored. */
  storing: string | undefined;
  readonly #node: AnalyzingNode;
  /** The databases to look at, each with the earliest time for that. */
  readonly #due = new Map<string, number>();
  readonly #histories = new WeakMap<ReadableStore, History>();
  /** Outlasts the leadership, so that an index is analyzed in the end even if that takes longer than any term. */
  #unstored: Unstored | undefined;
  #isWorking = false;
  #timer: Timer | undefined;
  #timerAt = Number.POSITIVE_INFINITY;
  #restsUntil = 0;

  constructor(node: AnalyzingNode) {
    this.#node = node;
  }

  /** Called when this node may execute as the leader. It cannot know which databases the last one has looked at. */
  epochBegan(): void {
    this.changed(this.#node.localData.databases);
    if (this.#unstored !== undefined) this.#wakeIn(0);
  }

  changed(databases: Iterable<string>): void {
    const { epochs, options } = this.#node;
    if (!epochs.isActive || !options.autoAnalyze) return;
    for (const name of databases) {
      const store = this.#due.has(name) ? undefined : options.directory.find(name);
      if (store === undefined) continue;
      const { pages, change } = store.published;
      if (!THRESHOLDS.analyzedPages.isReachedBy(pages)) continue;
      const { checkedChange, restsUntil } = this.#historyOf(store);
      if (change === checkedChange) continue;
      const delayMs = Math.max(THRESHOLDS.analysisDelayMs.value, restsUntil - options.clock.now());
      this.#due.set(name, options.clock.now() + delayMs);
      this.#wakeIn(delayMs);
    }
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #historyOf(store: ReadableStore): History {
    return this.#histories.getOrInsertComputed(store, () => ({
      checkedChange: -1,
      restsUntil: 0,
      failures: 0,
    }));
  }

  #wakeIn(delayMs: number): void {
    const { clock } = this.#node.options;
    const at = Math.max(clock.now() + delayMs, this.#restsUntil);
    if (this.#isWorking || this.#node.stopping || at >= this.#timerAt) return;
    this.#timer?.cancel();
    this.#timerAt = at;
    this.#timer = clock.after(at - clock.now(), () => {
      this.#timerAt = Number.POSITIVE_INFINITY;
      this.#goOn();
    });
  }

  #goOn(): void {
    const { epochs, otherMembers, subscribers, options } = this.#node;
    if (!epochs.isActive || (this.#unstored === undefined && this.#due.size === 0)) return;
    if (!otherMembers.allCan(ALLOWS_STATISTICS) || !subscribers.allCan(ALLOWS_STATISTICS))
      this.#wakeIn(THRESHOLDS.analysisDelayMs.value);
    else if (this.#unstored !== undefined) this.#store(this.#unstored);
    else {
      const now = options.clock.now();
      const next = this.#due.entries().find(([, at]) => at <= now);
      if (next !== undefined) this.#analyze(next[0]);
      else this.#wakeIn(this.#due.values().reduce((one, other) => Math.min(one, other)) - now);
    }
  }

  #analyze(database: string): void {
    const { clock, directory } = this.#node.options;
    this.#due.delete(database);
    const store = directory.find(database);
    if (store === undefined) {
      this.#wakeIn(0);
      return;
    }
    const history = this.#historyOf(store);
    const { change } = store.published;
    const startedAt = clock.now();
    this.#request(database, { action: 'analyze' }, (json, failure) => {
      const now = clock.now();
      const restMs = REST_FACTOR * (now - startedAt);
      if (failure !== undefined) this.#failed(database, failure, restMs);
      else if (hasNews(json)) this.#unstored = { database, json, analyzedAt: now };
      else {
        history.checkedChange = change;
        history.failures = 0;
        this.#restsUntil = now + Math.min(restMs, THRESHOLDS.analysisDelayMs.value);
        this.#rest(database, history, restMs);
      }
    });
  }

  #store({ database, json, analyzedAt }: Unstored): void {
    const { router, limits, options } = this.#node;
    // After any write, a transaction that has only read can no longer write. Each of them ends within its time limit,
    // so if some are still open after that, they overlap, and must expect that of each other.
    const mayWait = options.clock.now() - analyzedAt < 2 * limits.transactionTotalMs;
    if (mayWait && router.hasDeferredTransaction(database)) {
      this.#wakeIn(POLL_MS);
      return;
    }
    this.storing = database;
    this.#request(database, { action: 'store-statistics', json }, (_, failure) => {
      this.storing = undefined;
      if (failure !== undefined && !this.#node.isLeader) return;
      this.#unstored = undefined;
      if (failure !== undefined) this.#failed(database, failure, 0);
      // The analysis may be unfinished. Other databases that are due go first.
      else this.#due.set(database, options.clock.now());
    });
  }

  #failed(database: string, { message }: RequestFailure, restMs: number): void {
    const { options, notice, stopping } = this.#node;
    const store = options.directory.find(database);
    if (store === undefined || stopping) return;
    const history = this.#historyOf(store);
    // A single failure is mostly due to a restore or an election.
    if (history.failures > 0) {
      const text = `cannot update the query planner's statistics, and will try again: ${message}`;
      notice.log(text, { database });
    }
    const backoffMs = THRESHOLDS.analysisDelayMs.value * 2 ** history.failures++;
    this.#rest(database, history, Math.max(restMs, backoffMs));
  }

  #rest(database: string, history: History, ms: number): void {
    history.restsUntil = this.#node.options.clock.now() + Math.min(ms, REST_MAX_MS);
    this.#due.delete(database);
    this.changed([database]);
  }

  /** Runs a request like a client's, so that operators can see and cancel it. `then` gets the JSON of its answer. */
  #request(
    database: string,
    work: StatisticsWork,
    then: (json: string, failure: RequestFailure | undefined) => void,
  ): void {
    let json = '';
    this.#isWorking = true;
    this.#node.router.execute(requestOf(database, work, this.#node.raft.commit), {
      caller: CALLER,
      rows: (batch) => {
        json = String(new ExtensionRowsReader().batch(batch)[0][0]);
      },
      end: (result) => {
        then(json, result.kind === 'failed' ? result.failure : undefined);
        this.#isWorking = false;
        this.#wakeIn(result.kind === 'failed' ? POLL_MS : 0);
      },
    });
  }
}

function hasNews(json: string): boolean {
  const { kind }: Analysis = JSON.parse(json);
  return kind !== 'up to date';
}

/** The request sees the entries up to `commit`, so an analysis never repeats the step that has just been stored. */
function requestOf(database: string, work: StatisticsWork, commit: LogIndex): NodeRequest {
  return {
    database,
    work,
    format: 'extension',
    consistency: 'session',
    minimumIndex: commit,
    maxStalenessMs: undefined,
    maxStalenessEntries: undefined,
    timeoutMs: 0,
    declaration: '',
    inTransaction: false,
  };
}
