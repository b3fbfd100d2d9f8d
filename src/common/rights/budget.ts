import { addToCount, type Limits } from '../base/index.ts';

const BUDGET_BYTES = 256 * 1024 * 1024;

/** The memory of one port for buffering requests and responses, across all clients. */
export interface MemoryBudget {
  /** Bytes that are still available. */
  left: number;
  /** Bytes that each stored token has reserved. */
  readonly perTenant: Map<string, number>;
}

/** Returns a new budget. A token's share of it has room for two messages of the largest size. */
export function memoryBudget({
  clientMessageBytes,
}: Pick<Limits, 'clientMessageBytes'>): MemoryBudget {
  return { left: Math.max(BUDGET_BYTES, 4 * clientMessageBytes), perTenant: new Map() };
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
    const { left, perTenant } = this.#memory;
    const forOthers = this.tenant === '' ? 0 : (perTenant.get(this.tenant) ?? 0) + bytes;
    if (left - bytes < forOthers) return false;
    this.#count(bytes);
    return true;
  }

  release(): void {
    this.#count(-this.#bytes);
  }

  #count(bytes: number): void {
    this.#memory.left -= bytes;
    this.#bytes += bytes;
    if (this.tenant !== '') addToCount(this.#memory.perTenant, this.tenant, bytes);
  }
}
