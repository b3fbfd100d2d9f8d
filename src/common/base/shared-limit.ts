/** How the accounts of a `SharedLimit` leave some of it to each other. */
export interface Sharing {
  /** The part of what the other accounts leave that one may hold. Default: all of it. */
  readonly share?: number;
  /** What each account may hold whatever the others do. Default: nothing. */
  readonly reserve?: number;
}

/**
 * A bounded resource of which no account can take what another one needs (S21). An account may hold its reserve, or
 * its share of what the others leave, whichever is more. What the others hold within their reserves does not count.
 *
 * With a limit of 256 and a reserve of 8, three greedy accounts get 256, 8 and 8. With a share of a half instead, they
 * get 128, 64 and 32, so the limit is never exceeded.
 */
export class SharedLimit<Account> {
  readonly limit: number;
  readonly #share: number;
  readonly #reserve: number;
  readonly #held = new Map<Account, number>();
  /** What all accounts hold together, and the part of that which is beyond their reserves. */
  total = 0;
  #beyondReserves = 0;

  constructor(limit: number, { share = 1, reserve = 0 }: Sharing) {
    this.limit = limit;
    this.#share = share;
    this.#reserve = reserve;
  }

  /** Number of accounts that hold anything. */
  get accounts(): number {
    return this.#held.size;
  }

  heldBy(account: Account): number {
    return this.#held.get(account) ?? 0;
  }

  /** Returns the most that an account may hold now. Pass `limit` if it depends on more than this resource. */
  allowed(account: Account, limit: number = this.limit): number {
    const ofOthers = this.#beyondReserves - this.#beyondReserve(this.heldBy(account));
    return Math.max(this.#reserve, this.#share * (limit - ofOthers));
  }

  /** Whether an account may take this much more. */
  allows(account: Account, amount = 1): boolean {
    return this.heldBy(account) + amount <= this.allowed(account);
  }

  /** Takes an amount, or returns it if it is negative. */
  add(account: Account, amount: number): void {
    const before = this.heldBy(account);
    const after = before + amount;
    if (after === 0) this.#held.delete(account);
    else this.#held.set(account, after);
    this.total += amount;
    this.#beyondReserves += this.#beyondReserve(after) - this.#beyondReserve(before);
  }

  #beyondReserve(held: number): number {
    return Math.max(0, held - this.#reserve);
  }
}

/** Returns the usual reserve of a limit. The protocol has this number too, for the limits of a connection. */
export function reserveOf(limit: number): number {
  return Math.ceil(limit / 32);
}
