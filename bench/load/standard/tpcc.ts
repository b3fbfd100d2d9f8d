import type { Random } from '../../../src/common/base/index.ts';
import { between, dealer, happens } from './draws.ts';
import type { SqlDriver } from './driver.ts';
import { DISTRICTS, LAST_NAMES, lastName, type TpccSize } from './tpcc-tables.ts';
import {
  type Customer,
  type DistrictKey,
  delivery,
  newOrder,
  type OrderLine,
  orderStatus,
  payment,
  stockLevel,
  type Transaction,
  UnknownItem,
} from './tpcc-transactions.ts';

interface Kind {
  readonly weight: number;
  run(district: DistrictKey): Promise<void>;
}

/** The constant C of TPC-C's function NURand, which decides which values are the popular ones. */
const SKEW_OFFSET = 173;

/** The terminals of TPC-C in one instance of the application: its mix and inputs, without keying and think times. */
export class Tpcc {
  /** The orders and payments whose commit was acknowledged. */
  acknowledged = 0;
  readonly #driver: SqlDriver;
  readonly #random: Random;
  readonly #size: TpccSize;
  readonly #deal: () => Kind;

  constructor(driver: SqlDriver, random: Random, size: TpccSize) {
    this.#driver = driver;
    this.#random = random;
    this.#size = size;
    // The smallest deck that has TPC-C's least shares: 43 % for Payment, and 4 % for each of the last three.
    this.#deal = dealer<Kind>(random, [
      { weight: 10, run: (district) => this.#newOrder(district) },
      { weight: 10, run: (district) => this.#payment(district) },
      { weight: 1, run: (district) => this.#run('read', orderStatus, this.#customerIn(district)) },
      { weight: 1, run: ([home]) => this.#run('write', delivery, home, between(random, 1, 10)) },
      {
        weight: 1,
        run: (district) => this.#run('read', stockLevel, district, between(random, 10, 20)),
      },
    ]);
  }

  /** Runs the next transaction of the mix, in the client's home warehouse. */
  operate(client: number): Promise<void> {
    return this.#deal().run(this.#districtOf(1 + (client % this.#size.warehouses)));
  }

  #run<Inputs extends unknown[]>(
    kind: 'read' | 'write',
    statements: (transaction: Transaction, ...inputs: Inputs) => Promise<void>,
    ...inputs: Inputs
  ): Promise<void> {
    const forUpdate = this.#driver.dialect === 'postgres' ? ' for update' : '';
    return this.#driver.transaction(kind, (query) => statements({ query, forUpdate }, ...inputs));
  }

  async #newOrder(district: DistrictKey): Promise<void> {
    const random = this.#random;
    const { items } = this.#size;
    const [home] = district;
    const isMistyped = happens(random, 1);
    const lines: OrderLine[] = Array.from({ length: between(random, 5, 15) }, (_, i) => ({
      item: isMistyped && i === 0 ? items + 1 : this.#skewed(8_191, 1, items),
      warehouse: happens(random, 1) ? this.#otherWarehouse(home) : home,
      quantity: between(random, 1, 10),
    }));
    // Orders that lock their stock in the same sequence cannot deadlock in PostgreSQL. An unknown item comes last.
    lines.sort((a, b) => a.item - b.item || a.warehouse - b.warehouse);
    try {
      await this.#run('write', newOrder, district, this.#customerId(), lines);
      this.acknowledged++;
    } catch (error) {
      if (!(isMistyped && error instanceof UnknownItem)) throw error;
    }
  }

  async #payment(district: DistrictKey): Promise<void> {
    const [home] = district;
    const residence = happens(this.#random, 85)
      ? district
      : this.#districtOf(this.#otherWarehouse(home));
    const amount = between(this.#random, 100, 500_000);
    await this.#run('write', payment, district, this.#customerIn(residence), amount);
    this.acknowledged++;
  }

  #districtOf(warehouse: number): DistrictKey {
    return [warehouse, between(this.#random, 1, DISTRICTS)];
  }

  #otherWarehouse(home: number): number {
    const other = between(this.#random, 1, this.#size.warehouses - 1);
    return other < home ? other : other + 1;
  }

  #customerId(): number {
    return this.#skewed(1_023, 1, this.#size.customers);
  }

  #customerIn(district: DistrictKey): Customer {
    if (happens(this.#random, 40)) return { district, idOrName: this.#customerId() };
    const names = Math.min(LAST_NAMES, this.#size.customers);
    return { district, idOrName: lastName(this.#skewed(255, 0, names - 1)) };
  }

  /** TPC-C's non-uniform random function, NURand. */
  #skewed(mask: number, low: number, high: number): number {
    const bits = between(this.#random, 0, mask) | between(this.#random, low, high);
    return low + ((bits + SKEW_OFFSET) % (high - low + 1));
  }
}
