import type { LogIndex } from '../../../src/common/base/index.ts';
import {
  type Command,
  commitTimeOf,
  DeltaMismatch,
  decodeCommand,
  type FramesCommand,
  frameImage,
} from '../../../src/common/wire/index.ts';
import { sizeAfterUpdate } from '../../../src/core/pages/index.ts';
import { Violation } from './violation.ts';
import { WholeTransactions } from './whole-transactions.ts';

/** Turns the committed log into whole transactions of whole pages. It keeps its own pages, apart from any page store. */
export class WholePages {
  readonly #databases = new Map<string, Uint8Array[]>();
  readonly #transactions = new WholeTransactions();
  #commitMs = 0;
  /** Whether commit times must never decrease. A node may forget them with format 1, or on a full or damaged disk. */
  checksTimes = false;
  /** Indexes of the commands that have no commit time. */
  readonly undated = new Set<number>();

  /** Must be called once for each index, in order. Returns the transaction that the entry completes, if any. */
  take(index: LogIndex, bytes: Uint8Array): FramesCommand | undefined {
    if (commitTimeOf(bytes) === undefined) this.undated.add(index);
    const commitMs = commitTimeOf(bytes) ?? this.#commitMs;
    if (this.checksTimes && commitMs < this.#commitMs)
      throw new Violation('M32', `entry ${index} has an earlier commit time than the one before`);
    this.#commitMs = commitMs;
    const entry = this.#decode(index, bytes);
    const command = entry.kind === 'frames' ? this.#transactions.take(entry) : undefined;
    if (command === undefined) return undefined;
    const pages = this.#databases.get(command.database) ?? [];
    const size = sizeAfterUpdate(command, pages.length);
    for (const [i, number] of command.pageNumbers.entries())
      pages[number - 1] = frameImage(command, i);
    pages.length = size.deleted ? 0 : size.pages;
    this.#databases.set(command.database, pages);
    return command;
  }

  #decode(index: LogIndex, bytes: Uint8Array): Command {
    try {
      return decodeCommand(bytes, (database, number, target) =>
        target.set(this.#databases.get(database)?.[number - 1] ?? []),
      );
    } catch (error) {
      if (!(error instanceof DeltaMismatch)) throw error;
      throw new Violation(
        'M33',
        `entry ${index} is a delta against other pages than the log gives`,
      );
    }
  }
}
