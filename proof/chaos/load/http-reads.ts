import type { Machine } from '../cluster/machine.ts';
import { pause } from '../waiting.ts';

export const GAUGE_TABLE = 'CREATE TABLE gauge (n INTEGER); INSERT INTO gauge VALUES (0)';
const READ = 'SELECT n FROM gauge';
const RAISE = 'UPDATE gauge SET n = n + 1 RETURNING n';
const READS_PER_WRITE = 10;
const EVERY_MS = 15;
/** Longer than a pause of a process, so that some reads are answered just when their node wakes up. */
const CALL_MS = 8_000;

/**
 * Raises a number and reads it through the HTTP port of each machine. Such reads run in the node's own process, where
 * one other voter or a read lease confirms them. None may return less than anybody had been told before it began.
 */
export class HttpReads {
  readonly anomalies: string[] = [];
  /** Number of answered reads at each consistency level. */
  readonly reads = new Map<string, number>();
  readonly #machines: readonly Machine[];
  readonly #database: string;
  readonly #stopped = new AbortController();
  #known = 0;
  #done: Promise<unknown> | undefined;

  constructor(machines: readonly Machine[], database: string) {
    this.#machines = machines;
    this.#database = database;
  }

  start(): void {
    this.#done = Promise.all(this.#machines.map((machine) => this.#run(machine)));
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#done;
  }

  async #run(machine: Machine): Promise<void> {
    const { name, httpConsistency: level } = machine;
    for (let i = 0; !this.#stopped.signal.aborted; i++) {
      const least = this.#known;
      const isRead = i % (READS_PER_WRITE + 1) > 0;
      const n = await this.#ask(machine, isRead ? READ : RAISE);
      if (n !== undefined) {
        if (n < least)
          this.anomalies.push(`stale read: ${name} (${level}) shows ${n} after ${least}`);
        if (isRead) this.reads.set(level, (this.reads.get(level) ?? 0) + 1);
        this.#known = Math.max(this.#known, n);
      }
      // The first read follows the write at once, when the node is least likely to have applied it.
      if (isRead || n === undefined) await pause(EVERY_MS);
    }
  }

  /** Returns the number that a statement gives; undefined if it has failed, as it may under faults. */
  async #ask(machine: Machine, sql: string): Promise<number | undefined> {
    const body = JSON.stringify({ statements: [sql] });
    try {
      const { text } = await machine.request(`/${this.#database}/`, CALL_MS, body);
      const answer: { results?: { rows: number[][] } }[] = JSON.parse(text);
      return answer[0]?.results?.rows[0][0];
    } catch {
      return undefined;
    }
  }
}
