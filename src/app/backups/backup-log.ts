import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { constants, gzip } from 'node:zlib';
import { messageOf } from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import type { LogPiece } from '../../core/node/index.ts';
import { unlessAborted } from '../abort.ts';
import { type LogEnd, logFileName } from './log-files.ts';
import type { BackupPlace } from './place.ts';

const packAt = promisify(gzip);

/** Pause between two reads of the Raft log. This is also the precision of a point-in-time restore. */
const READ_MS = 1_000;
/** Maximum time between two writes of the log. If all members fail at once, this much history can be lost. */
const SHIP_MS = 5_000;
/** A file of the backup log is full at `FILE_BYTES` compressed, or at `FILE_PLAIN_BYTES` uncompressed. */
const FILE_BYTES = 256 * 1024;
const FILE_PLAIN_BYTES = 16 * 1024 * 1024;
/** Data is compressed only if a sample shrinks by this fraction, because compression is the slowest step here. */
const WORTH = 0.3;
const SAMPLE_BYTES = 64 * 1024;
/** Pause after a file could not be written. */
const RETRY_MS = 5_000;

export type LogPlace = Pick<BackupPlace, 'write' | 'remove'>;

/** Reads committed log entries. See `readCommittedLog` in `src/core/node`. */
export type ReadLog = (after: number | undefined) => Promise<LogPiece | undefined>;

async function pack(bytes: Uint8Array<ArrayBuffer>): Promise<Uint8Array> {
  const level = constants.Z_BEST_SPEED;
  const sample = bytes.subarray(0, SAMPLE_BYTES);
  const packed = await packAt(sample, { level });
  if (bytes.length <= SAMPLE_BYTES) return packed;
  const isWorth = packed.length < sample.length * (1 - WORTH);
  return await packAt(bytes, { level: isWorth ? level : constants.Z_NO_COMPRESSION });
}

/** A log file that is rewritten with more entries, each time under a new name, until it is full. */
class GrowingFile {
  readonly first: number;
  readonly #parts: Uint8Array[] = [];
  #bytes = 0;
  #plainBytes = 0;
  last = 0;
  time = 0;
  /** Name under which the previous, shorter version of this file is stored. */
  writtenAs: string | undefined;

  constructor(first: number) {
    this.first = first;
  }

  get isFull(): boolean {
    return this.#bytes >= FILE_BYTES || this.isLarge;
  }

  /** True if adding more entries to this file would take too much memory. */
  get isLarge(): boolean {
    return this.#plainBytes >= FILE_PLAIN_BYTES;
  }

  async add({ last, time, bytes }: LogPiece): Promise<void> {
    const part = await pack(bytes);
    this.#parts.push(part);
    this.#bytes += part.length;
    this.#plainBytes += bytes.length;
    this.last = last;
    this.time = time;
  }

  /** Concatenated gzip parts form a valid gzip file. */
  content(): Uint8Array<ArrayBuffer> {
    return Buffer.concat(this.#parts);
  }
}

/**
 * Copies the cluster's Raft log into the folder of a backup. Reading pauses while earlier entries wait to be written.
 * This limits memory use: if the backup place is slow, the entries wait in this node's Raft log.
 */
export class BackupLog {
  readonly #read: ReadLog;
  readonly #abort = new AbortController();
  readonly #ending = new AbortController();
  #place: LogPlace | undefined;
  #isStaged = true;
  #running: Promise<void> | undefined;
  #turning: Promise<void> | undefined;
  #file: GrowingFile | undefined;
  /** Index of the last entry that was read from the Raft log. */
  #last: number;
  /** Names of the last two files that this writer has begun to store, so that it recognises them as its own. */
  #names: readonly string[] = [];
  #shippedAt = Number.NEGATIVE_INFINITY;
  /** True if the backup place refuses deletes. Files are then never rewritten, so no entry is stored twice. */
  #isAllKept = false;
  /** Index of the last entry that is stored in the backup. This field and those below are read-only to callers. */
  shipped: number;
  /** Folder of the backup that receives the log files. */
  folder = '';
  /** Everything committed before this moment is in a file, in ms since 1970; 0 = not known yet. */
  currentTo = 0;
  /** Reason why the log cannot be written; '' = no problem. */
  problem = '';
  /** Time of the last progress, by `systemClock`. */
  wellAt = systemClock.now();
  /** True if the log has ended because this node removed entries before they were read. */
  isBroken = false;

  /** `after` is the index of the last entry that is already backed up. Copying starts with the next entry. */
  constructor(after: number, read: ReadLog) {
    this.#read = read;
    this.#last = after;
    this.shipped = after;
  }

  /** Whether another member has written the newest stored log file, and has got at least as far as this writer. */
  isSurpassed({ last, name }: LogEnd): boolean {
    if (name === '' || this.#names.includes(name)) return false;
    return last > this.shipped || (last === this.shipped && this.#names.length > 0);
  }

  /**
   * Starts or resumes writing log files into a backup's folder. `isStaged` means that the backup is still being made.
   * Then only full files are written, since nobody can restore from it before `start` is called again.
   */
  start(place: LogPlace, folder: string, isStaged = false): void {
    this.#place = place;
    this.folder = folder;
    this.wellAt = systemClock.now();
    this.#isStaged = isStaged;
    this.#running ??= this.#run();
  }

  /** Stops writing log files until the next `start`. Resolves when the write in progress has ended. */
  async pause(): Promise<void> {
    this.#place = undefined;
    await this.#turning;
  }

  /** Writes the remaining entries and stops. Gives up on them after `withinMs`. */
  async finish(withinMs: number): Promise<void> {
    this.#ending.abort();
    const timer = setTimeout(() => this.#abort.abort(), withinMs);
    await this.#running;
    clearTimeout(timer);
  }

  async #run(): Promise<void> {
    const { signal } = this.#ending;
    for (let isLast = false; !isLast && !this.isBroken; ) {
      isLast = signal.aborted;
      this.#turning = this.#turn(isLast);
      await this.#turning;
      const pauseMs = this.problem === '' ? READ_MS : RETRY_MS;
      await delay(pauseMs, undefined, { signal }).catch(() => undefined);
    }
  }

  async #turn(isLast: boolean): Promise<void> {
    const { signal } = this.#abort;
    try {
      // If writing a full file failed in the last round, retry that before reading more entries.
      if (this.#file?.isFull === true) await this.#ship(signal);
      const readTo = await this.#readAll(signal);
      const isDue = isLast || systemClock.now() - this.#shippedAt >= SHIP_MS;
      if (isDue && !this.#isStaged) await this.#ship(signal);
      if (this.shipped === this.#last) this.currentTo = Math.max(this.currentTo, readTo);
      this.problem = '';
      this.wellAt = systemClock.now();
    } catch (error) {
      this.problem = messageOf(error);
    }
  }

  /** Reads all new entries. Resolves to the time up to which the log is now read, or to 0 if it was paused. */
  async #readAll(signal: AbortSignal): Promise<number> {
    while (this.#place !== undefined) {
      const piece = await unlessAborted(this.#read(this.#last), signal);
      if (piece === undefined) {
        this.isBroken = true;
        throw new Error(`entry ${this.#last + 1} of the log was gone before it was written there`);
      }
      if (piece.last > this.#last) {
        this.#file ??= new GrowingFile(this.#last + 1);
        await this.#file.add(piece);
        this.#last = piece.last;
        // While this member is catching up it writes only large files, to keep the number of files low.
        if (this.#file.isLarge || (this.#file.isFull && piece.isAll)) await this.#ship(signal);
      }
      if (piece.isAll) return piece.time;
    }
    return 0;
  }

  async #ship(signal: AbortSignal): Promise<void> {
    const file = this.#file;
    const place = this.#place;
    if (file === undefined || place === undefined || file.last === this.shipped) return;
    const name = logFileName(file);
    this.#names = [...this.#names.slice(-1), name];
    await unlessAborted(place.write(this.folder, name, file.content(), signal), signal);
    this.shipped = file.last;
    this.#shippedAt = systemClock.now();
    this.wellAt = this.#shippedAt;
    this.currentTo = Math.max(this.currentTo, file.time);
    const { writtenAs } = file;
    file.writtenAs = name;
    if (writtenAs !== undefined) {
      // A failure here does no harm: the new file contains everything in the old one.
      const old = { name: this.folder, files: new Map([[writtenAs, 0]]) };
      await unlessAborted(place.remove(old, signal), signal).catch(() => {
        this.#isAllKept = true;
      });
    }
    if (file.isFull || this.#isAllKept) this.#file = undefined;
  }
}
