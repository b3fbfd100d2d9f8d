import { createHash } from 'node:crypto';
import { type Random, randomBelow, SeededRandom } from '../../../src/common/base/index.ts';
import { between, dealer } from './draws.ts';
import type { Driver } from './driver.ts';
import { syllable } from './generated-tables.ts';
import { NorthwindQueries, type Placeholders, type Preparable } from './northwind-queries.ts';
import { ROWS_IN } from './northwind-tables.ts';

type Draw = (random: Random) => Placeholders;

interface Request {
  readonly name: string;
  readonly weight: number;
  readonly query: ReturnType<Preparable['prepare']>;
  readonly draw: Draw;
}

const SAMPLES_OF_EACH_REQUEST = 4;
/** The column that writes change. Each system gets another number of them, so answers are compared without it. */
const WRITTEN = 'on_order';

const anyPrefix: Draw = (random) => ({ prefix: syllable(random) });

function anyId(table: keyof typeof ROWS_IN): Draw {
  return (random) => ({ id: between(random, 1, ROWS_IN[table]) });
}

function anyPage(limit: number, pages: number): Draw {
  return (random) => ({ limit, offset: limit * randomBelow(random, pages) });
}

/** The thirteen requests of Drizzle's benchmark, with their weights in its mix. */
function requestsOf(queries: NorthwindQueries): Request[] {
  const mix: readonly (readonly [name: string, weight: number, query: Preparable, draw: Draw])[] = [
    ['customer', 20, queries.row('customers'), anyId('customers')],
    ['supplier', 30, queries.row('suppliers'), anyId('suppliers')],
    ['employee', 5, queries.rowWith('employees', { manager: true }), anyId('employees')],
    ['product', 100, queries.rowWith('products', { supplier: true }), anyId('products')],
    [
      'order',
      100,
      queries.rowWith('orders', { details: { with: { product: true } } }),
      anyId('orders'),
    ],
    ['order totals', 100, queries.orderTotals('row'), anyId('orders')],
    ['customer search', 5, queries.search('customers'), anyPrefix],
    ['product search', 50, queries.search('products'), anyPrefix],
    ['customers', 2, queries.page('customers'), anyPage(50, 200)],
    ['employees', 1, queries.page('employees'), anyPage(20, 5)],
    ['suppliers', 1, queries.page('suppliers'), anyPage(50, 200)],
    ['products', 3, queries.page('products'), anyPage(50, 20)],
    ['orders', 10, queries.orderTotals('page'), anyPage(50, 17)],
  ];
  return mix.map(([name, weight, query, draw]) => ({
    name,
    weight,
    query: query.prepare(name),
    draw,
  }));
}

/** Returns the same string for answers that differ only below a cent, or in an order that the query leaves open. */
export function comparable(answer: unknown, isOrdered = false): string {
  if (typeof answer === 'number') return answer.toFixed(2);
  if (typeof answer !== 'object' || answer === null) return String(JSON.stringify(answer));
  if (Array.isArray(answer)) {
    const rows = answer.map((row) => comparable(row));
    return `[${isOrdered ? rows : rows.toSorted()}]`;
  }
  const fields = Object.entries(answer).filter(([name]) => name !== WRITTEN);
  return `{${fields.map(([name, value]) => `${name}: ${comparable(value)}`)}}`;
}

/** Returns a query for a row that exists only if the table shows another number of writes. */
export function northwindViolations(writes: number): Record<string, string> {
  return {
    'acknowledged writes': `select 1 where (select sum(${WRITTEN}) from products) <> ${writes}`,
  };
}

/** The shop in one instance of the application. */
export class Northwind {
  /** The writes that were acknowledged. */
  acknowledged = 0;
  readonly #driver: Driver;
  readonly #random: Random;
  readonly #requests: readonly Request[];
  readonly #deal: () => Request;

  constructor(driver: Driver, random: Random) {
    this.#driver = driver;
    this.#random = random;
    this.#requests = requestsOf(new NorthwindQueries(driver));
    this.#deal = dealer(random, this.#requests);
  }

  /** Serves the next request of the mix. */
  async operate(): Promise<void> {
    const { query, draw } = this.#deal();
    await query.execute(draw(this.#random));
  }

  /** Changes a product. Drizzle's benchmark has no writes, but a real shop does, and they invalidate caches. */
  async write(): Promise<void> {
    const id = between(this.#random, 1, ROWS_IN.products);
    await this.#driver.query(`update products set ${WRITTEN} = ${WRITTEN} + 1 where id = ?`, [id]);
    this.acknowledged++;
  }

  /** Returns the digests of the answers to a fixed sample of requests. */
  async sampleAnswers(): Promise<Record<string, string>> {
    const random = new SeededRandom(1);
    const digests: Record<string, string> = {};
    for (const { name, query, draw } of this.#requests) {
      for (let i = 0; i < SAMPLES_OF_EACH_REQUEST; i++) {
        const placeholders = draw(random);
        const answer = comparable(await query.execute(placeholders), 'limit' in placeholders);
        digests[`${name} ${JSON.stringify(placeholders)}`] = createHash('sha256')
          .update(answer)
          .digest('hex');
      }
    }
    return digests;
  }
}
