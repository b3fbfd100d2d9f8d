import type { Database } from '../../../src/client/index.ts';
import { QuorateError, type Random, randomBelow } from '../../../src/common/base/index.ts';
import type { Burst, ChainRow, Ending } from '../cluster/application.ts';
import type { Machine } from '../cluster/machine.ts';
import { pause } from '../waiting.ts';
import { Ledger } from './ledger.ts';

export const CHAIN_TABLE =
  'CREATE TABLE chain (place INTEGER PRIMARY KEY, id INTEGER, previous INTEGER); INSERT INTO chain VALUES (0, 0, NULL)';
const BURST_MAX = 16;
const ROLLBACK_SHARE = 0.1;
const EVERY_MS = 50;
/** Longer than a transaction may take, plus a pause of its process. */
const BURST_MS = 20_000;

/**
 * Has the application of each machine run bursts of pipelined transactions (M30). Each reads the newest row of a chain,
 * and appends one that names it. So a transaction that has committed on the pages of a failed one breaks the chain.
 */
export class Pipelines {
  readonly ledger = new Ledger();
  readonly #machines: readonly Machine[];
  readonly #database: string;
  readonly #random: Random;
  readonly #stopped = new AbortController();
  /** What the transactions have read whose commit or rollback has succeeded, by their id. */
  readonly #confirmed = new Map<number, ChainRow>();
  /** The highest place that an acknowledged transaction has written. */
  #known = 0;
  #done: Promise<unknown> | undefined;

  constructor(machines: readonly Machine[], database: string, random: Random) {
    this.#machines = machines;
    this.#database = database;
    this.#random = random;
  }

  start(): void {
    this.#done = Promise.all(this.#machines.map((machine) => this.#run(machine)));
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#done;
  }

  /** Compares what the transactions were told with the stored chain. */
  async check(database: Database): Promise<string[]> {
    const chain = await database.query<ChainRow & { previous: number | null }>(
      'SELECT * FROM chain ORDER BY place',
    );
    const findings = [
      ...this.ledger.anomalies,
      ...this.ledger.check(new Set(chain.slice(1).map(({ id }) => id))),
    ];
    if (this.ledger.acknowledged.size === 0) findings.push('no transaction has committed');
    if (new Set(chain.map(({ id }) => id)).size < chain.length) findings.push('an id is repeated');
    for (const [i, { place, id, previous }] of chain.entries()) {
      if (place !== i || previous !== (chain[i - 1]?.id ?? null))
        findings.push(`${id} has committed on a row that is not stored`);
    }
    for (const [id, read] of this.#confirmed) {
      if (chain[read.place]?.id !== read.id) findings.push(`${id} has read an uncommitted row`);
    }
    return findings;
  }

  async #run(machine: Machine): Promise<void> {
    while (!this.#stopped.signal.aborted) {
      const transactions = Array.from({ length: 1 + randomBelow(this.#random, BURST_MAX) }, () => ({
        id: this.ledger.nextId(),
        commits: this.#random.float() >= ROLLBACK_SHARE,
      }));
      const [least, beganMs] = [this.#known, performance.now()];
      const endings = await this.#send(machine, { database: this.#database, transactions });
      for (const [i, { id, commits }] of transactions.entries()) {
        const ending = endings?.[i];
        if (ending === undefined) (commits ? this.ledger.unknown : this.ledger.rolledBack).add(id);
        else if ('error' in ending) {
          const { code, message, outcome } = ending.error;
          const { isCommitting } = ending;
          // Unlike the other clients, this one is closed when its node is shut down. Without a majority, the grace
          // period ends before a COMMIT does.
          const closedWith = code === 'CLOSED' ? outcome : undefined;
          if (closedWith === 'rolled-back') this.ledger.rolledBack.add(id);
          else if (closedWith === 'unknown' && isCommitting) this.ledger.unknown.add(id);
          else this.ledger.fail(id, new QuorateError(code, message, { outcome }), isCommitting);
        } else this.#ended(id, commits, ending.read, { least, beganMs });
      }
      await pause(EVERY_MS);
    }
  }

  #ended(
    id: number,
    isCommitted: boolean,
    read: ChainRow,
    { least, beganMs }: { readonly least: number; readonly beganMs: number },
  ): void {
    const { ledger } = this;
    this.#confirmed.set(id, read);
    ledger.reads++;
    if (read.place < least)
      ledger.anomalies.push(`stale read: ${id} saw ${read.place} after ${least}`);
    if (isCommitted) {
      ledger.acknowledge(id, beganMs);
      this.#known = Math.max(this.#known, read.place + 1);
    } else ledger.rolledBack.add(id);
  }

  /** Resolves to undefined if the application has not answered. */
  async #send({ applicationAddress }: Machine, burst: Burst): Promise<Ending[] | undefined> {
    const signal = AbortSignal.timeout(BURST_MS);
    const request = { method: 'POST', body: JSON.stringify(burst), signal };
    try {
      return (await (await fetch(`http://${applicationAddress}/`, request)).json()) as Ending[];
    } catch {
      return undefined;
    }
  }
}
