import { type Tenant, TenantLimit, THRESHOLDS, tenantKey } from '../../../../common/base/index.ts';

/** A draft, as far as its place is concerned. */
export interface PlacedDraft {
  readonly tenant: Tenant;
  /** True between two of its requests. */
  readonly isIdle: boolean;
  /** Drops its pages, and gives its place back. */
  end(): void;
}

/**
 * The places for the drafts of a node (S21). The pages of a draft are only a cache, so an idle one gives its place to
 * another of its tenant, and is built again with its next statement.
 */
export class DraftPlaces {
  readonly #limit = new TenantLimit(THRESHOLDS.drafts.value);
  /** By `tenantKey`, the oldest first. No set is empty. */
  readonly #drafts = new Map<string, Set<PlacedDraft>>();

  get total(): number {
    return this.#limit.total;
  }

  /** Returns false if there is no place, since all drafts of the tenant are running statements. */
  take(draft: PlacedDraft): boolean {
    const key = tenantKey(draft.tenant);
    if (!this.#limit.allows(draft.tenant)) {
      THRESHOLDS.drafts.crossed();
      const idle = [...(this.#drafts.get(key) ?? [])].find(({ isIdle }) => isIdle);
      if (idle === undefined) return false;
      idle.end();
    }
    this.#drafts.set(key, (this.#drafts.get(key) ?? new Set<PlacedDraft>()).add(draft));
    this.#limit.add(draft.tenant, 1);
    return true;
  }

  /** Has no effect if the draft has no place. */
  giveBack(draft: PlacedDraft): void {
    const key = tenantKey(draft.tenant);
    const drafts = this.#drafts.get(key);
    if (drafts?.delete(draft) !== true) return;
    if (drafts.size === 0) this.#drafts.delete(key);
    this.#limit.add(draft.tenant, -1);
  }
}
