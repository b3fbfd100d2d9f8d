/** Lets one fault keep the others from beginning, for a recovery that is only promised once faults end. */
export class Calm {
  #over: Promise<unknown> = Promise.resolve();

  /** Resolves when faults may begin. */
  get over(): Promise<unknown> {
    return this.#over;
  }

  /** No fault begins until `recovery` has ended. Those that have begun end as usual. */
  during(recovery: Promise<void>): Promise<void> {
    this.#over = Promise.allSettled([this.#over, recovery]);
    return recovery;
  }
}
