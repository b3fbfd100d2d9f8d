import { choosePath, type FastPath, type PathWork, type Situation } from './choose-path.ts';
import { SlowStatements } from './slow-statements.ts';

/** One thread's use of its fast paths. It remembers what they have declined, so as not to try that again and again. */
export class FastPaths {
  readonly #forced: readonly FastPath[] | undefined;
  readonly #slow = new SlowStatements();

  /** `forced` is for tests: only these fast paths are used, and each is tried whenever it suits. */
  constructor(forced?: readonly FastPath[]) {
    this.#forced = forced;
  }

  /** False only if a test leaves this path out. */
  offers(path: FastPath): boolean {
    return this.#forced?.includes(path) ?? true;
  }

  /** Whether `choosePath` takes this fast path for a request, unless the path is not on offer for it now. */
  takes(path: FastPath, work: PathWork, situation: Situation): boolean {
    if (choosePath(work, situation, path) !== path) return false;
    return this.#forced?.includes(path) ?? !('sql' in work && this.#slow.skip(work.sql));
  }

  /** Records that a fast path has declined a statement. Its next executions take a general path at once. */
  declined(sql: string): void {
    this.#slow.add(sql);
  }
}
