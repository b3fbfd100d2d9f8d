import { reserveOf, SharedLimit } from '../../../common/base/index.ts';
import { RESERVES_MAX } from '../../../common/wire/index.ts';

/** A database by its name, or an open transaction by the id of its stream. */
export type Account = string | number;

/**
 * A limit of a connection, of which each account has a reserve. So requests that wait for one write lock cannot use up
 * what other accounts need. Clients count in the same way, and wait instead of being refused.
 */
export class ConnectionLimit extends SharedLimit<Account> {
  constructor(limit: number) {
    super(limit, { reserve: reserveOf(limit) });
  }

  /** An account that has nothing may take any amount, so that a large message cannot be kept out for good. */
  override allows(account: Account, amount = 1): boolean {
    if (this.heldBy(account) > 0) return super.allows(account, amount);
    return this.accounts < RESERVES_MAX + this.limit;
  }
}
