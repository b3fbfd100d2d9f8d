import { messageOf } from '../../common/base/index.ts';
import { sleep, unlessAborted } from '../../common/platform/index.ts';
import type { LogPiece } from '../../core/node/index.ts';
import { type LogEnd, logFileName } from '../storage/log-files.ts';
import type { BackupStorage } from '../storage/storage.ts';
import { NO_PROBLEM } from './absent.ts';
import type { BackupPlatform } from './backup-platform.ts';
import { GrowingFile, pack } from './growing-file.ts';

/** Pause between two reads of the Raft log. */
const READ_MS = 1_000;
/** Maximum time until new Raft entries are copied to the backup. This much is lost if all members are destroyed. */
const SHIP_MS = 5_000;
/** A file is not stored again once its versions add up to this size, or each small write would upload a large file. */
const UPLOADED_BYTES_MAX = 256 * 1024;
/** Delay before the next attempt after log entries could not be written to the backup. */
const RETRY_MS = 5_000;

export type LogStorage = Pick<BackupStorage, 'write' | 'remove'>;

/** Reads the committed Raft entries that follow the index `after`. See `readCommittedLog` in `src/core/node`. */
export type ReadLog = (after: number | undefined) => Promise<LogPiece | undefined>;

type ArchiverPlatform = Pick<BackupPlatform, 'clock' | 'gzip'>;

/**
 * Copies the cluster's Raft log into the folder of a backup. No further entries are read while a file is being stored.
 * So if the backup storage is slow, the backlog stays in this node's Raft log and does not fill the memory.
 */
export class LogArchiver {
  readonly #read: ReadLog;
  readonly #platform: ArchiverPlatform;
  readonly #abort = new AbortController();
  readonly #ending = new AbortController();
  #storage: LogStorage | undefined;
  #isStaged = true;
  #running: Promise<void> | undefined;
  #round: Promise<void> | undefined;
  #file: GrowingFile | undefined;
  /** Index of the last entry that was read from the Raft log. */
  #last: number;
  /**
   * Names by which this writer recognises its own files: the last one that the storage has confirmed, and all that it
   * has tried since, because a write that fails may have taken effect.
   */
  #names = new Set<string>();
  #isWriting = false;
  #shippedAt = Number.NEGATIVE_INFINITY;
  /** True if the backup storage refuses deletes. New entries then go into a new file, so none is stored twice. */
  #cannotDelete = false;
  /** Index of the last entry whose write the storage has confirmed. This field and those below are read-only to callers. */
  shipped: number;
  /** Folder of the backup that receives the log files. */
  folder = '';
  /** Why the last attempt to copy Raft entries to the backup failed, or `NO_PROBLEM`. */
  problem = NO_PROBLEM;
  /** True if copying has stopped for good, because this node compacted Raft entries that were not copied yet. */
  isBroken = false;

  /** `after` is the index of the last entry that is already backed up. Copying starts with the next entry. */
  constructor(after: number, read: ReadLog, platform: ArchiverPlatform) {
    this.#read = read;
    this.#platform = platform;
    this.#last = after;
    this.shipped = after;
  }

  /** Whether somebody else has stored this file, with entries that this writer has not stored yet. */
  isOvertakenBy({ last, name }: LogEnd): boolean {
    return last > this.shipped && !this.#names.has(name);
  }

  /** Whether another member has written the newest stored log file, and has got at least as far as this writer. */
  isSurpassed({ last, name }: LogEnd): boolean {
    // A write that lands after this writer has given way would make the other one give way, too.
    if (name === '' || this.#names.has(name) || this.#isWriting) return false;
    // A writer that cannot store anything must stay while nobody else gets further, since it knows the cause.
    return last > this.shipped || (last === this.shipped && this.#names.size > 0 && !this.problem);
  }

  /**
   * Starts or resumes copying Raft entries into files in a backup's folder. `isStaged` means that the backup is not
   * finished yet. Nobody can restore from it then, so a file is written only when it is full, not every few seconds.
   */
  start(storage: LogStorage, folder: string, isStaged = false): void {
    this.#storage = storage;
    this.folder = folder;
    this.#isStaged = isStaged;
    this.#running ??= this.#run();
  }

  /**
   * Stores the entries up to `index`, and then writes no log files until the next `start`. If they cannot be stored now,
   * they are after that `start`.
   */
  async pause(index: number): Promise<void> {
    const storage = this.#storage;
    this.#storage = undefined;
    await this.#round;
    if (storage === undefined) return;
    try {
      for (let isAll = false; !isAll && this.#last < index;) isAll = await this.#readPiece(storage);
      await this.#ship(storage);
    } catch (error) {
      this.problem = messageOf(error);
    }
  }

  /** Copies the Raft entries that the backup still lacks, then stops. Stops after `withinMs` even if some remain. */
  async finish(withinMs: number): Promise<void> {
    this.#ending.abort();
    if (withinMs === 0) this.#abort.abort();
    const timer = this.#platform.clock.after(withinMs, () => this.#abort.abort());
    await this.#running;
    timer.cancel();
  }

  async #run(): Promise<void> {
    const { signal } = this.#ending;
    for (let isLast = false; !isLast && !this.isBroken;) {
      isLast = signal.aborted;
      this.#round = this.#runRound(isLast);
      await this.#round;
      const pauseMs = this.problem === NO_PROBLEM ? READ_MS : RETRY_MS;
      await sleep(this.#platform.clock, pauseMs, signal).catch(() => undefined);
    }
  }

  async #runRound(isLast: boolean): Promise<void> {
    const storage = this.#storage;
    if (storage === undefined) return;
    try {
      // If writing a full file failed in the last round, retry that before reading more entries.
      if (this.#file?.isFull === true) await this.#ship(storage);
      for (let isAll = false; !isAll && this.#storage === storage;)
        isAll = await this.#readPiece(storage);
      const isDue = isLast || this.#platform.clock.now() - this.#shippedAt >= SHIP_MS;
      if (isDue && !this.#isStaged) await this.#ship(storage);
      this.problem = NO_PROBLEM;
    } catch (error) {
      this.problem = messageOf(error);
    }
  }

  /** Reads the next Raft entries. Resolves to true if there are no more for now. */
  async #readPiece(storage: LogStorage): Promise<boolean> {
    const piece = await unlessAborted(this.#read(this.#last), this.#abort.signal);
    if (piece === undefined) {
      this.isBroken = true;
      throw new Error(`log entry ${this.#last + 1} was compacted away before it could be archived`);
    }
    if (piece.last > this.#last) {
      const part = await pack(piece.bytes, this.#platform);
      this.#file ??= new GrowingFile(this.#last + 1);
      this.#file.add(piece, part);
      this.#last = piece.last;
      // While more entries wait to be read, let a file grow past its usual size, so that a backlog makes few files.
      if (this.#file.isLarge || (this.#file.isFull && piece.isAll)) await this.#ship(storage);
    }
    return piece.isAll;
  }

  async #ship(storage: LogStorage): Promise<void> {
    const { signal } = this.#abort;
    const file = this.#file;
    if (file === undefined || file.last === this.shipped) return;
    const name = logFileName(file);
    const content = file.content();
    signal.throwIfAborted();
    this.#names.add(name);
    this.#isWriting = true;
    try {
      await unlessAborted(storage.write(this.folder, name, content, signal), signal);
    } finally {
      this.#isWriting = false;
    }
    this.#names = new Set([name]);
    this.shipped = file.last;
    this.#shippedAt = this.#platform.clock.now();
    const { writtenAs } = file;
    file.writtenAs = name;
    file.uploadedBytes += content.length;
    if (writtenAs !== undefined) {
      // Delete the file's previous, shorter version. If that fails, the backup merely has some entries twice.
      await unlessAborted(storage.remove(this.folder, [writtenAs], signal), signal).catch(() => {
        this.#cannotDelete = true;
      });
    }
    if (file.isFull || file.uploadedBytes >= UPLOADED_BYTES_MAX || this.#cannotDelete)
      this.#file = undefined;
  }
}
