import { addToCount } from '../../../common/base/index.ts';
import { RESERVES_MAX, reserveOf } from '../../../common/wire/index.ts';

/** A database by its name, or an open transaction by the id of its stream. */
export type Account = string | number;

/**
 * A limit of a connection, of which each account has a reserve. One account alone can use exactly the limit, and each
 * further one adds its reserve. So requests that wait for one write lock cannot use up what other accounts need.
 */
export class SharedLimit {
  readonly max: number;
  readonly #reserve: number;
  readonly #used = new Map<Account, number>();
  /** What all accounts together use beyond their reserves. */
  #shared = 0;

  constructor(max: number) {
    this.max = max;
    this.#reserve = reserveOf(max);
  }

  /** Whether an account may take this much more. One that has nothing may take any amount. */
  allows(account: Account, amount: number): boolean {
    if (!this.#used.has(account)) return this.#used.size < RESERVES_MAX + this.max;
    const added = this.#sharedPart(account, amount);
    return added === 0 || this.#shared + added <= this.max - this.#reserve;
  }

  /** Takes an amount, or returns it if it is negative. */
  add(account: Account, amount: number): void {
    this.#shared += this.#sharedPart(account, amount);
    addToCount(this.#used, account, amount);
  }

  #sharedPart(account: Account, amount: number): number {
    const excess = (this.#used.get(account) ?? 0) - this.#reserve;
    return Math.max(0, excess + amount) - Math.max(0, excess);
  }
}
