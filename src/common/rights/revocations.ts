import type { Clock, Timer } from '../base/index.ts';

/** Pause between two checks. It leaves most of the promised second for the check and for ending what is open. */
const CHECK_MS = 250;
export const TOKEN_REVOKED =
  'the token was revoked; a write that was in progress may or may not have been committed';

interface Tokens {
  revokedAmong(tokens: readonly string[]): Promise<readonly string[]>;
}

/** Ends whatever a token has open when it is revoked. One query checks all tokens that are in use. */
export class Revocations {
  readonly #tokens: Tokens;
  readonly #clock: Clock;
  readonly #open = new Map<string, Set<() => void>>();
  /** Set from the moment that a check is planned until it has ended. */
  #timer: Timer | undefined;

  constructor(tokens: Tokens, clock: Clock) {
    this.#tokens = tokens;
    this.#clock = clock;
  }

  /** Calls `end` if the token, which has been accepted, is revoked. The returned function stops watching. */
  watch(token: string | undefined, end: () => void): () => void {
    if (token === undefined) return () => undefined;
    const ends = this.#open.get(token) ?? new Set();
    this.#open.set(token, ends.add(end));
    this.#plan();
    return () => {
      if (ends.delete(end) && ends.size === 0) this.#open.delete(token);
    };
  }

  #plan(): void {
    if (this.#timer !== undefined || this.#open.size === 0) return;
    this.#timer = this.#clock.after(CHECK_MS, () => void this.#check());
    this.#timer.unref?.();
  }

  async #check(): Promise<void> {
    // A failed check ends nothing: a node that cannot reach the leader commits nothing, and gets no new data.
    const revoked = await this.#tokens.revokedAmong([...this.#open.keys()]).catch(() => []);
    for (const token of revoked) {
      const ends = this.#open.get(token) ?? new Set();
      const all = [...ends];
      ends.clear();
      this.#open.delete(token);
      for (const end of all) end();
    }
    this.#timer = undefined;
    this.#plan();
  }
}
