import type { Fault, FaultContext } from './fault.ts';

/** Duration of a fault, and of the pause after it, in milliseconds: from, to. */
export interface Rhythm {
  readonly quietMs: readonly [from: number, to: number];
  readonly faultMs: readonly [from: number, to: number];
}

/** Begins random faults, one after another, and ends each. Several of these run at the same time. */
export class Nemesis {
  readonly #context: FaultContext;
  readonly #faults: readonly (readonly [kind: string, fault: Fault])[];
  readonly #rhythm: Rhythm;
  #stopped = false;
  #wake: () => void = () => undefined;
  #done: Promise<void> = Promise.resolve();
  /** Number of faults by kind. */
  readonly counts = new Map<string, number>();

  constructor(
    context: FaultContext,
    faults: readonly (readonly [kind: string, fault: Fault])[],
    rhythm: Rhythm,
  ) {
    this.#context = context;
    this.#faults = faults;
    this.#rhythm = rhythm;
  }

  start(): void {
    this.#done = this.#run();
    // `stop` reports a failure. Until then the load continues without these faults.
    this.#done.catch(() => undefined);
  }

  /** Resolves when the last fault has ended. Throws the error that has broken a fault. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#wake();
    await this.#done;
  }

  async #run(): Promise<void> {
    const { random, calm } = this.#context;
    while (!this.#stopped && this.#faults.length > 0) {
      await this.#rest(this.#rhythm.quietMs);
      await calm.over;
      if (this.#stopped) return;
      const [kind, fault] = this.#faults[Math.floor(random.float() * this.#faults.length)] ?? [];
      const cure = await fault?.(this.#context);
      if (kind === undefined || cure === undefined) continue;
      this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
      await this.#rest(this.#rhythm.faultMs);
      await cure();
    }
  }

  #rest([from, to]: readonly [number, number]): Promise<void> {
    if (this.#stopped) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, from + this.#context.random.float() * (to - from));
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
}
