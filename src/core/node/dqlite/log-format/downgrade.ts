import type { BackupReport, Entry, LogIndex } from '../../../../common/base/index.ts';
import type { LogDowngradeState } from '../../../../common/metrics/index.ts';
import { isFormat2, isPartOfTransaction } from '../../../../common/wire/index.ts';
import type { NodeContext } from '../../context.ts';
import type { LocalData } from '../../local-data.ts';
import type { LogFormat } from '../../log-format/log-format.ts';
import { reportFailure } from '../../snapshots/cut-task.ts';
import type { Snapshots } from '../../snapshots/snapshots.ts';

/* Serves C dqlite: it knows only log format 1, so a member's log must be converted before it returns to C dqlite. */

const READ_BYTES = 1024 * 1024;
const DONE = 'the Raft log is in format 1, which C dqlite can read';

interface DowngradingNode extends NodeContext {
  readonly localData: LocalData;
  readonly snapshots: Snapshots;
  readonly logFormat: LogFormat;
}

/** With `raftLogFormat: 1`, compacts the log until C dqlite can read all of it (M32). */
export class LogDowngrade {
  readonly #node: DowngradingNode;
  /** The part of the log from before this start that has not been searched yet. */
  #next: number;
  readonly #last: number;
  /** The end of the log at the first contact with a leader, which from then on writes format 1. */
  #switchedAt: number | undefined;
  /** Index of the newest entry that has to go; 0 = none. */
  #unreadable = 0;
  #isDone = false;
  #isRunning = false;
  /** No later entry has format 2; 0 = none has, or the conversion is not done. Only this class changes it. */
  convertedIndex = 0;

  constructor(node: DowngradingNode) {
    this.#node = node;
    this.#next = node.raft.log.firstIndex;
    this.#last = node.raft.log.lastIndex;
  }

  committed(index: LogIndex, { type, data }: Entry): void {
    if (type !== 'command' || !isFormat2(data)) return;
    this.#unreadable = index;
    this.#isDone = false;
  }

  /** A new backup is part of the work, so that its archived log has no entries in format 2 either. */
  state(backup: BackupReport | undefined): LogDowngradeState {
    const isArchived = backup?.keepsLog === true && (backup.takenAfter ?? 0) < this.convertedIndex;
    return this.#isDone && !isArchived ? 'done' : 'pending';
  }

  /** Call this regularly while the node has a leader, or knows that it is a spare. */
  check(isSpare = false): void {
    if (this.#isDone || this.#isRunning) return;
    const { localData, raft, log } = this.#node;
    const { applied, lag, ageMs } = localData.staleness();
    const known = Math.max(raft.log.lastIndex, applied + lag);
    if (Number.isFinite(ageMs)) this.#switchedAt ??= known;
    else if (!isSpare) return;
    // The leader may have truncated the end of the log meanwhile.
    const end = Math.min(this.#switchedAt ?? known, known);
    // No snapshot can replace entries that may be uncommitted. A spare that has some waits for another role.
    if (Math.min(applied, log.lastIndex) < end) return;
    this.#isRunning = true;
    this.#compact(end)
      .catch((error: unknown) =>
        reportFailure(this.#node, 'the Raft log could not be converted to format 1', error),
      )
      .finally(() => {
        this.#isRunning = false;
      });
  }

  async #compact(end: number): Promise<void> {
    const { snapshots, notice, logFormat, options } = this.#node;
    await this.#search(Math.min(this.#last, end));
    const index = this.#unreadable;
    const obstacle =
      index === 0 || this.#node.stopping ? '' : await snapshots.scrubber.scrub(index);
    if (this.#node.stopping || index !== this.#unreadable) return;
    if (obstacle !== '') {
      notice.log(`converting the Raft log to format 1: this node ${obstacle}`, undefined, 'info');
      return;
    }
    this.#isDone = true;
    // Entries that have left the log may have had format 2, and an earlier start may have ended before its backup.
    this.convertedIndex = Math.max(index, this.#node.raft.log.firstIndex - 1);
    await logFormat.forgetTime();
    options.logger('info', DONE);
  }

  async #search(last: number): Promise<void> {
    while (this.#next <= last && this.#unreadable < last && !this.#node.stopping) {
      const entries = await this.#node.log.readEntries(this.#next, last, READ_BYTES);
      // No entries means that a snapshot has replaced some, which leaves the others unknown.
      if (entries.length === 0 || entries.some(isUnreadable))
        this.#unreadable = Math.max(this.#unreadable, last);
      this.#next += entries.length;
    }
  }
}

function isUnreadable({ type, data }: Entry): boolean {
  return type === 'command' && (isFormat2(data) || isPartOfTransaction(data));
}
