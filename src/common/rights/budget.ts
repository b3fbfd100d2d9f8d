import { type Limits, SharedLimit } from '../base/index.ts';
import { TOKEN_SHARING } from './capacity.ts';

const BUDGET_BYTES = 256 * 1024 * 1024;

/** The memory of one port for buffering requests and responses, by `Rights.tenant`. */
export type MemoryBudget = SharedLimit<string>;

/** Returns a new budget. A token's share of it has room for two messages of the largest size. */
export function memoryBudget({
  clientMessageBytes,
}: Pick<Limits, 'clientMessageBytes'>): MemoryBudget {
  return new SharedLimit(Math.max(BUDGET_BYTES, 4 * clientMessageBytes), TOKEN_SHARING);
}

/** The memory that one request and its response have reserved from the limit shared by all clients. */
export class MemoryReservation {
  /** See `Rights.tenant`. It must be set before anything is reserved. */
  tenant: string;
  readonly #memory: MemoryBudget;
  #bytes = 0;

  constructor(memory: MemoryBudget, tenant = '') {
    this.#memory = memory;
    this.tenant = tenant;
  }

  /**
   * Reserves this many bytes. Returns false, and reserves nothing, if not enough memory is left, or if the token would
   * have more than it leaves for others.
   */
  take(bytes: number): boolean {
    const memory = this.#memory;
    const fits =
      this.tenant === '' ? memory.total + bytes <= memory.limit : memory.allows(this.tenant, bytes);
    if (fits) this.#count(bytes);
    return fits;
  }

  release(): void {
    this.#count(-this.#bytes);
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.#memory.add(this.tenant, bytes);
  }
}
