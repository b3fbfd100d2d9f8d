import type { Outcome } from '../../common/base/index.ts';
import { classify } from '../../common/sql/index.ts';

/** Follows the transactions and savepoints of a script, to tell what has become of each of its statements. */
export class Outcomes {
  /** One for each statement that has ended; undefined while its transaction is open. */
  readonly #outcomes: (Outcome | undefined)[] = [];
  #savepoints: { readonly name: string | undefined; readonly position: number }[] = [];
  #isOpen = false;

  /** Whether the statements so far have left a transaction open. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Returns the outcome of a statement if the script ends now, which rolls an open transaction back. */
  at(position: number): Outcome {
    return this.#outcomes[position] ?? 'rolled-back';
  }

  /** `isOpen`: whether the connection is in a transaction after the statement. */
  succeeded(sql: string, isOpen: boolean): void {
    const { kind, control } = classify(sql);
    const position = this.#outcomes.push(undefined) - 1;
    const level = this.#savepoints.findLastIndex(({ name }) => name === control?.name);
    if (!isOpen) {
      this.#settle(0, this.#mayCommit(sql) ? 'committed' : 'rolled-back');
      this.#savepoints = [];
    } else if (kind === 'savepoint') this.#savepoints.push({ name: control?.name, position });
    else if (kind === 'release') this.#savepoints.length = level;
    else if (kind === 'rollback to') {
      this.#settle(this.#savepoints[level].position, 'rolled-back');
      this.#savepoints.length = level + 1;
    }
    this.#isOpen = isOpen;
  }

  /** Ends the script with a statement that has failed. `outcome` is that of its error. */
  failed(sql: string, outcome: Outcome): void {
    this.#outcomes.push(undefined);
    if (this.#mayCommit(sql)) this.#settle(0, outcome);
  }

  #mayCommit(sql: string): boolean {
    const { kind } = classify(sql);
    return !this.#isOpen || kind === 'commit' || kind === 'release';
  }

  #settle(from: number, outcome: Outcome): void {
    for (let at = from; at < this.#outcomes.length; at++) this.#outcomes[at] ??= outcome;
  }
}
