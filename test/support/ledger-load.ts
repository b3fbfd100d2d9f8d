import { setTimeout as delay } from 'node:timers/promises';

/** What the load needs of a database, whether that comes from the sources or from the build. */
interface Database {
  execute(sql: string, args?: number[]): Promise<unknown>;
  query(sql: string): Promise<readonly Readonly<Record<string, unknown>>[]>;
}

/** Pause between two writes of one writer, which keeps the load cheap. */
const PAUSE_MS = 10;

/** A write, and what its client was told. */
export interface LedgerEntry {
  readonly id: number;
  /** 'acknowledged', or the outcome of its error. Undefined while the write is in flight. */
  outcome: 'acknowledged' | 'rolled-back' | 'unknown' | undefined;
}

/** What a database holds against what its clients were told. Both lists are empty if all is well. */
export interface LedgerAudit {
  /** Acknowledged writes that are missing. */
  readonly lost: readonly number[];
  /** Stored writes that were reported as rolled back, or that the database should not have. */
  readonly unexpected: readonly number[];
}

export const BALANCED: LedgerAudit = { lost: [], unexpected: [] };

/** A moment in the ledger. */
export interface LedgerMark {
  /** The writes that were acknowledged by then. */
  readonly acknowledged: readonly number[];
  /** The writes that had ended by then, in whichever way. */
  readonly ended: ReadonlySet<number>;
  /** Writes with a higher id were sent later. */
  readonly lastSent: number;
}

/**
 * Keeps inserting numbered rows into the table `ledger` of one database, and notes what became of each write. For
 * drills with real processes: start it, disturb the cluster, and `audit` the database.
 */
export class LedgerLoad {
  readonly #database: Database;
  readonly #entries: LedgerEntry[] = [];
  readonly #writers: Promise<void>[];
  /** Writes that a restore has taken back, or may have. */
  readonly #undone = new Set<number>();
  readonly #doubtful = new Set<number>();
  #isStopped = false;

  private constructor(database: Database, writers: number) {
    this.#database = database;
    this.#writers = Array.from({ length: writers }, () => this.#write());
  }

  static async start(database: Database, writers = 2): Promise<LedgerLoad> {
    await database.execute('create table if not exists ledger (id integer primary key, filler)');
    return new LedgerLoad(database, writers);
  }

  async #write(): Promise<void> {
    while (!this.#isStopped) {
      const entry: LedgerEntry = { id: this.#entries.length + 1, outcome: undefined };
      this.#entries.push(entry);
      try {
        await this.#database.execute('insert into ledger values (?, randomblob(200))', [entry.id]);
        entry.outcome = 'acknowledged';
      } catch (error) {
        const { outcome } = error as { outcome?: string };
        entry.outcome = outcome === 'rolled-back' ? outcome : 'unknown';
      }
      await delay(PAUSE_MS);
    }
  }

  #ids(fits: (entry: LedgerEntry) => boolean): number[] {
    return this.#entries.filter(fits).map(({ id }) => id);
  }

  /** Number of writes that have failed, whatever their outcome. */
  get failed(): number {
    return this.#ids(({ outcome }) => outcome === 'rolled-back' || outcome === 'unknown').length;
  }

  mark(): LedgerMark {
    return {
      acknowledged: this.#ids(({ outcome }) => outcome === 'acknowledged'),
      ended: new Set(this.#ids(({ outcome }) => outcome !== undefined)),
      lastSent: this.#entries.length,
    };
  }

  /** Waits until `count` more writes are acknowledged. */
  async advance(count = 10): Promise<void> {
    const wanted = this.mark().acknowledged.length + count;
    while (this.mark().acknowledged.length < wanted) await delay(PAUSE_MS);
  }

  /**
   * Notes a restore. The restored moment lies between the marks of `moment`, and the restore ran between those of
   * `restore`. Writes after the one and before the other must be gone. Those that overlap either may be.
   */
  restored(moment: readonly [LedgerMark, LedgerMark], restore: readonly [LedgerMark, LedgerMark]) {
    const kept = new Set(moment[0].acknowledged);
    for (const id of this.#ids((entry) => entry.id <= restore[1].lastSent && !kept.has(entry.id))) {
      const isUndone = id > moment[1].lastSent && restore[0].ended.has(id);
      (isUndone ? this.#undone : this.#doubtful).add(id);
    }
  }

  /** Compares the database with the ledger. The load may be running. */
  audit(): Promise<LedgerAudit> {
    return this.auditCopy(this.#database, this.mark());
  }

  /** Compares a database that was copied between the marks `from` and `until` with the ledger. */
  async auditCopy(copy: Database, from: LedgerMark, until?: LedgerMark): Promise<LedgerAudit> {
    const stored = new Set((await copy.query('select id from ledger')).map(({ id }) => Number(id)));
    const isExcused = (id: number): boolean => this.#undone.has(id) || this.#doubtful.has(id);
    const isUnexpected = (id: number): boolean =>
      this.#undone.has(id) ||
      id > (until ?? this.mark()).lastSent ||
      this.#entries[id - 1].outcome === 'rolled-back';
    return {
      lost: from.acknowledged.filter((id) => !stored.has(id) && !isExcused(id)),
      unexpected: [...stored].filter(isUnexpected),
    };
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
  }
}
