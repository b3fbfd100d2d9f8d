import type { Clock } from '../base/index.ts';

/** Pause between two checks. It leaves most of the promised second for the check and for ending what is open. */
const CHECK_MS = 250;
export const TOKEN_REVOKED =
  'the token was revoked; a write that was in progress may or may not have been committed';

/** Two ways to find out which of the accepted tokens are revoked. */
export interface RevocationSource {
  /** Reads linearizably, and rejects if the leader cannot be reached. */
  revokedAmong(tokens: readonly string[]): Promise<readonly string[]>;
  /** Reads the node's own data, which may lag behind, but answers while the node is cut off. */
  revokedOnReplica(tokens: readonly string[]): Promise<readonly string[]>;
}

type Check = keyof RevocationSource;

const CHECKS: readonly Check[] = ['revokedAmong', 'revokedOnReplica'];

/** Ends whatever a token has open when it is revoked. Each check covers all tokens that are in use. */
export class Revocations {
  readonly #tokens: RevocationSource;
  readonly #clock: Clock;
  readonly #open = new Map<string, Set<() => void>>();
  /** The checks that are planned or running. Neither waits for the other, since that may be waiting for a leader. */
  readonly #planned = new Set<Check>();

  constructor(tokens: RevocationSource, clock: Clock) {
    this.#tokens = tokens;
    this.#clock = clock;
  }

  /** Calls `end` if the token, which has been accepted, is revoked. The returned function stops watching. */
  watch(token: string | undefined, end: () => void): () => void {
    if (token === undefined) return () => undefined;
    const ends = this.#open.get(token) ?? new Set();
    this.#open.set(token, ends.add(end));
    for (const check of CHECKS) this.#plan(check);
    return () => {
      if (ends.delete(end) && ends.size === 0) this.#open.delete(token);
    };
  }

  #plan(check: Check): void {
    if (this.#planned.has(check) || this.#open.size === 0) return;
    this.#planned.add(check);
    this.#clock.after(CHECK_MS, () => void this.#run(check)).unref?.();
  }

  async #run(check: Check): Promise<void> {
    // A failed check ends nothing: whatever data the node serves is from before a revocation that it has not applied.
    const revoked = await this.#tokens[check]([...this.#open.keys()]).catch(() => []);
    for (const token of revoked) {
      const ends = this.#open.get(token) ?? new Set();
      const all = [...ends];
      ends.clear();
      this.#open.delete(token);
      for (const end of all) end();
    }
    this.#planned.delete(check);
    this.#plan(check);
  }
}
