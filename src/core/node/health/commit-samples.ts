/** With one sample a second, a member's lag is known for up to ten minutes. */
const SAMPLES_MAX = 600;

interface Sample {
  readonly commit: number;
  /** The first and the last time at which the leader had this commit index. */
  readonly since: number;
  at: number;
}

/** The leader's commit index at recent times. It turns a member's position in the log into the age of its data. */
export class CommitSamples {
  readonly #samples: Sample[] = [];

  /** The time of the newest sample; undefined = there is none. */
  get newestAt(): number | undefined {
    return this.#samples.at(-1)?.at;
  }

  /** Records that nothing beyond `commit` was committed at the time `at`. */
  add(commit: number, at: number): void {
    const newest = this.#samples.at(-1);
    if (newest !== undefined && newest.at > at) return;
    if (newest?.commit === commit) newest.at = at;
    else if (this.#samples.push({ commit, since: at, at }) > SAMPLES_MAX) this.#samples.shift();
  }

  /** Returns the commit index of the last sample up to the time `at`; 0 = there is none. */
  commitAt(at: number): number {
    return this.#samples.findLast(({ since }) => since <= at)?.commit ?? 0;
  }

  /** Returns the last time at which the log up to `index` was all that was committed; undefined = none is known. */
  completeAt(index: number): number | undefined {
    return this.#samples.findLast(({ commit }) => commit <= index)?.at;
  }
}
