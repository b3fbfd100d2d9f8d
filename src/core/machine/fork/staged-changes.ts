import type { LentVersion, TransactionChanges } from '../../../common/wire/index.ts';
import type { MovedChanges, MovedSavepoint } from '../messages.ts';
import { isNextVersion, isOfLoan } from './validate-changes.ts';

/** The most that the holder of a write lock may stage. Forks move at half of this. */
export const STAGED_BYTES_MAX = 64 * 1024 * 1024;
/** What a part counts as, besides its pages and its name. */
const PART_BYTES = 256;

/** Returns a transaction as the SQL thread takes it over. `parts` have the pages that precede those of its last changes. */
export function movedChanges(
  { loanNumber, counters, command }: TransactionChanges,
  parts: readonly Uint8Array[] = [],
  savepoints: readonly MovedSavepoint[] = [],
): MovedChanges {
  const commands = command === undefined ? parts : [...parts, command];
  return { loanNumber, counters, commands, savepoints };
}

/** Collects a transaction that moves to the SQL thread, and checks it, since no client may write arbitrary pages (M17). */
export class StagedChanges {
  readonly #database: string;
  readonly #lent: LentVersion | undefined;
  readonly #savepoints: MovedSavepoint[] = [];
  /** The commands since the last savepoint. */
  #commands: Uint8Array[] = [];
  #bytes = 0;

  constructor(database: string, lent: LentVersion | undefined) {
    this.#database = database;
    this.#lent = lent;
  }

  /** Returns false if the part is invalid, or one too many. */
  add(changes: TransactionChanges): boolean {
    const { command, savepoint: name } = changes;
    this.#bytes += PART_BYTES + (command?.length ?? 0) + (name?.length ?? 0);
    if (!isOfLoan(this.#lent, changes) || this.#bytes > STAGED_BYTES_MAX) return false;
    if (command !== undefined) this.#commands.push(command);
    if (name === undefined) return true;
    const commands = this.#commands;
    this.#commands = [];
    this.#savepoints.push({ name, commands });
    return isNextVersion(this.#database, this.#lent, commands);
  }

  /** Returns the whole transaction, given the changes of its 'go on'; undefined = it is invalid. */
  complete(changes: TransactionChanges): MovedChanges | undefined {
    const moved = movedChanges(changes, this.#commands, this.#savepoints);
    const isValid =
      isOfLoan(this.#lent, changes) && isNextVersion(this.#database, this.#lent, moved.commands);
    return isValid ? moved : undefined;
  }
}
