import { reserveOf, SharedLimit } from './shared-limit.ts';

/** For whom a node does a piece of work. */
export interface Tenant {
  /** Identifies the token, but is never its secret. All clients without a token have the same one. */
  readonly token: string;
  readonly database: string;
}

/** Returns a key that is the same for all work of one token in one database. */
export function tenantKey({ token, database }: Tenant): string {
  return `${token}\0${database}`;
}

/**
 * A limit of a node's threads that no tenant can use up for the others (S21). One database alone can use all of it, and
 * each further database, or token, has a reserve. A token with many databases gets twice the limit, so it cannot
 * multiply that reserve.
 */
export class TenantLimit {
  readonly #byDatabase: SharedLimit<string>;
  readonly #byToken: SharedLimit<string>;

  constructor(limit: number) {
    const reserve = reserveOf(limit);
    this.#byDatabase = new SharedLimit(limit, { reserve });
    this.#byToken = new SharedLimit(2 * limit, { reserve });
  }

  /** What all tenants hold together. */
  get total(): number {
    return this.#byToken.total;
  }

  /** Whether a tenant may take this much more. */
  allows(tenant: Tenant, amount = 1): boolean {
    return (
      this.#byDatabase.allows(tenantKey(tenant), amount) &&
      this.#byToken.allows(tenant.token, amount)
    );
  }

  /** Takes an amount, or returns it if it is negative. */
  add(tenant: Tenant, amount: number): void {
    this.#byDatabase.add(tenantKey(tenant), amount);
    this.#byToken.add(tenant.token, amount);
  }
}
