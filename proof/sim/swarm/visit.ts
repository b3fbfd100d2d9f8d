import type {
  Database,
  Executor,
  Row,
  Transaction,
  Transactional,
  TransactionOptions,
} from '../../../src/client/index.ts';
import { QuorateError, randomBelow } from '../../../src/common/base/index.ts';
import type { Outcome } from '../checkers/index.ts';
import { Violation } from '../invariants/violation.ts';
import { pick } from '../online/plan.ts';
import type { Feature } from '../profile/swarm.ts';
import { betweenMagnitudes } from '../twins/statement-times.ts';
import { isExpected } from '../workloads/expected-errors.ts';
import type { Actor } from '../workloads/workload.ts';
import type { Instance } from './instance.ts';
import { Patience } from './patience.ts';
import { bodyOf, ITEMS } from './releases.ts';

type Mode = NonNullable<TransactionOptions['mode']>;
type Work = (transaction: Transaction) => Promise<void>;

interface Step {
  readonly sql: string;
  readonly args: number[];
}

const PAUSE_MS = { lowest: 0.05, highest: 100 };
/** A slow row of a query counts up to this number. */
const COUNTS = [0, 20, 200];
/** Errors of a transaction or a query whose client was held up by a fault, and of a lock that it has lost so. */
const OF_STALLS: ReadonlySet<string> = new Set(['TRANSACTION_IDLE', 'QUERY_STALLED', 'LOCK_LOST']);

/** What a visit needs of its run. */
export interface Shop {
  readonly features: readonly Feature[];
  /** What clients were told of each sale in the visit's database, by its mark. */
  readonly told: Map<number, Outcome>;
}

/** One operation of the shop in one of its databases. How it reaches the database, and what it does there, is drawn. */
export class Visit {
  readonly #shop: Shop;
  readonly #actor: Actor;
  readonly #instance: Instance;
  readonly #patience: Patience;
  readonly #database: Database;

  constructor(shop: Shop, actor: Actor, instance: Instance, name: string) {
    this.#shop = shop;
    this.#actor = actor;
    this.#instance = instance;
    this.#patience = new Patience(actor, this.#has('giving-up'));
    const pipelined = this.#uses('pipelined', 0.3);
    if (this.#patience.mayClose) {
      const own = instance.client.database(name, { pipelined });
      this.#database = own;
      this.#patience.close = () => own.close({ graceMs: 0 });
    } else this.#database = instance.database(name, pipelined);
  }

  async run(): Promise<void> {
    try {
      if (this.#uses('feeds', 0.1)) await this.#follow();
      else if (this.#actor.random.float() < 0.5) await this.#browse();
      else await this.#sell();
    } catch (error) {
      this.#expect(error);
    }
    await this.#patience.settled();
    if (this.#patience.mayClose) await this.#database.close();
  }

  #has(feature: Feature): boolean {
    return this.#shop.features.includes(feature);
  }

  #uses(feature: Feature, share: number): boolean {
    return this.#actor.random.float() < share && this.#has(feature);
  }

  /** Throws errors that neither the application, a conflict nor a fault explains. So no call may hang without a fault. */
  #expect(error: unknown): void {
    const code = error instanceof QuorateError ? error.code : '';
    if (this.#patience.explains(error) || code === 'SQLITE_BUSY') return;
    const isOfCrash = code === 'CLOSED' && this.#instance.isClosed;
    const isOfFault = isExpected(error) || OF_STALLS.has(code) || isOfCrash;
    if (!isOfFault || !this.#has('faults')) throw error;
  }

  async #sometimesPause(share: number): Promise<void> {
    const { random } = this.#actor;
    if (random.float() >= share) return;
    await this.#actor.pause(betweenMagnitudes(random, PAUSE_MS.lowest, PAUSE_MS.highest));
  }

  #drawMode(...modes: Mode[]): Mode {
    return this.#uses('concurrent', 0.6) ? 'concurrent' : pick(this.#actor.random, modes);
  }

  /** Runs `use` on the database, or on a dedicated connection. */
  async #through(use: (handle: Transactional) => Promise<void>): Promise<void> {
    const patience = this.#patience;
    if (!this.#uses('connections', 0.3)) return use(this.#database);
    const connection = await patience.whole(this.#database.connection(patience.options));
    if (this.#actor.random.float() < 0.5) patience.close = () => connection.close();
    try {
      await use(connection);
    } finally {
      await connection.close();
    }
  }

  /** Runs and commits a transaction, with a callback or by hand. */
  async #transact(handle: Transactional, mode: Mode, work: Work): Promise<void> {
    const [patience, { random }] = [this.#patience, this.#actor];
    if (random.float() < 0.5) {
      const retries = pick(random, [0, 0, 2]);
      return patience.whole(handle.transaction(work, { ...patience.options, mode, retries }));
    }
    const transaction = await patience.whole(handle.transaction(mode, patience.options));
    if (random.float() < 0.5) patience.close = () => transaction.close();
    let committed: Promise<void> | undefined;
    try {
      await work(transaction);
      committed = transaction.commit();
      await patience.wait(committed);
    } catch (error) {
      if (committed === undefined) throw error;
    } finally {
      if (random.float() < 0.5) transaction.close();
      else await transaction.rollback().catch((error: unknown) => this.#expect(error));
    }
    // A commit that was left still tells its outcome.
    await committed;
  }

  // — reading —

  #browse(): Promise<void> {
    return this.#through((handle) => {
      if (this.#actor.random.float() < 0.7) return this.#list(handle);
      return this.#transact(handle, this.#drawMode('read', 'deferred', 'write'), async (on) => {
        await this.#list(on);
        await this.#audit(on);
      });
    });
  }

  /** Reads a range of items, some of which take long. It must get exactly those, in their order. */
  async #list(on: Executor): Promise<void> {
    const [patience, { random }] = [this.#patience, this.#actor];
    const { body } = this.#instance.release;
    const first = 1 + randomBelow(random, ITEMS);
    const last = Math.min(ITEMS, first + randomBelow(random, ITEMS / 2));
    const sql = `SELECT id, ${body} AS text FROM item WHERE id BETWEEN ? AND ? AND (id % 5 > 0 OR
      (WITH n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < ? + id % 2) SELECT count(*) FROM n))
      ORDER BY ${pick(random, ['id', 'id', `${body} DESC`])}`;
    const args = [first, last, pick(random, COUNTS)];
    const options = { ...patience.options, readFrom: on === this.#database ? 'any' : undefined };
    let next = first;
    const take = ({ id, text }: Row): void => {
      if (id !== next || next > last || text !== bodyOf(next))
        throw new Violation('ROWS', `items ${first} to ${last}: got ${id} in place of ${next}`);
      next++;
    };
    if (this.#uses('streams', 0.6)) await this.#each(on.stream(sql, args, options), take);
    else for (const row of await patience.wait(on.query(sql, args, options))) take(row);
    if (next <= last) throw new Violation('ROWS', `items ${first} to ${last} end before ${next}`);
  }

  /** Like `for await`, but it can be left during each `next`, and takes at most `limit` values. */
  async #each<T>(
    values: AsyncIterableIterator<T>,
    take: (value: T) => void,
    limit = Number.POSITIVE_INFINITY,
  ): Promise<void> {
    try {
      for (let count = 0; count < limit; count++) {
        const { done, value } = await this.#patience.wait(values.next());
        if (done === true) return;
        take(value);
        await this.#sometimesPause(0.1);
      }
    } finally {
      await values.return?.();
    }
  }

  async #audit(on: Executor): Promise<void> {
    const rows = await this.#patience.wait(on.query(auditOf(this.#instance.release)));
    checkAudit(rows);
  }

  /** Follows the books for a while. */
  async #follow(): Promise<void> {
    const { release } = this.#instance;
    const { options } = this.#patience;
    const over = new AbortController();
    options.signal?.addEventListener('abort', () => over.abort());
    void this.#actor.pause().then(() => over.abort());
    const results = this.#database.live(auditOf(release), [], { ...options, signal: over.signal });
    await this.#each(results, checkAudit, 3).catch((error: unknown) => {
      if (!over.signal.aborted || !(error instanceof QuorateError)) throw error;
      if (error.code !== 'ABORTED') throw error;
    });
  }

  // — writing —

  /** An error that does not admit a possible commit counts as a denial. */
  async #sell(): Promise<void> {
    const { told } = this.#shop;
    const mark = told.size + 1;
    told.set(mark, 'failed');
    const record = (sale: Promise<unknown>): Promise<void> =>
      sale.then(
        () => void told.set(mark, 'ok'),
        (error: unknown) => {
          const outcome = error instanceof QuorateError ? error.outcome : undefined;
          if (outcome === 'unknown') told.set(mark, 'unknown');
          if (outcome === 'committed') told.set(mark, 'ok');
          throw error;
        },
      );
    const [patience, { random }] = [this.#patience, this.#actor];
    const statements = this.#saleOf(mark);
    const work: Work = (on) => this.#book(on, statements);
    const mode = this.#drawMode('write', 'deferred');
    if (this.#uses('locks', 0.2)) {
      const locked = this.#database.lock('till', patience.options, (lock) =>
        record(lock.transaction(work, { ...patience.options, mode })),
      );
      return patience.whole(locked);
    }
    return this.#through((handle) => {
      if (random.float() < 0.8) return record(this.#transact(handle, mode, work));
      return record(patience.whole(handle.batch(statements, 'write', patience.options)));
    });
  }

  #saleOf(mark: number): Step[] {
    const { sales, mark: column } = this.#instance.release;
    const { random } = this.#actor;
    const insert = `INSERT INTO ${sales} (${column}) VALUES (?)`;
    const item = 1 + randomBelow(random, ITEMS);
    return [
      // Concurrent transactions that read their ids need tickets.
      { sql: pick(random, [insert, `${insert} RETURNING id`]), args: [mark] },
      { sql: 'UPDATE item SET sold = sold + 1 WHERE id = ?', args: [item] },
      { sql: insert, args: [-mark] },
    ];
  }

  async #book(transaction: Transaction, statements: readonly Step[]): Promise<void> {
    const [patience, { random }] = [this.#patience, this.#actor];
    for (const step of statements) {
      const execute = (on: Executor): Promise<unknown> => on.execute(step.sql, step.args);
      const inSavepoint = random.float() < 0.1;
      await patience.wait(inSavepoint ? transaction.savepoint(execute) : execute(transaction));
      await this.#sometimesPause(0.2);
      if (random.float() < 0.1) await this.#list(transaction);
    }
  }
}

/** Returns a query whose `error` is 0 in every committed version. */
export function auditOf({ sales, mark }: Instance['release']): string {
  return `SELECT count(*) AS sales, abs(total(${mark})) + abs(count(*) - 2 * (SELECT total(sold) FROM item)) AS error
    FROM ${sales}`;
}

export function checkAudit([{ sales, error }]: readonly Row[]): void {
  if (error !== 0) throw new Violation('TX', `the shop has a part of a sale among ${sales} rows`);
}
