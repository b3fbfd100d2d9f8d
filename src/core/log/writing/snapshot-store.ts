import {
  assert,
  type Disk,
  DiskError,
  type DiskFile,
  QuorateError,
} from '../../../common/base/index.ts';
import { encodeSnapshotMeta, Lz4FrameEncoder } from '../../../common/wire/index.ts';
import type { SnapshotInfo } from '../../raft/index.ts';
import {
  type SnapshotFile,
  snapshotMetaName,
  snapshotName,
  TEMPORARY_PREFIX,
} from '../files/file-names.ts';
import type { RemoveOld } from '../files/old-files.ts';
import { publish, retryWhileFull, writeTemporary } from '../files/whole-file.ts';
import type { LoadedDirectory } from '../loading/load-directory.ts';
import {
  isDamage,
  openSnapshotContent,
  type SnapshotContent,
  type StoredSnapshot,
  type TakeMemory,
  verifySnapshot,
} from '../snapshots/snapshot-reader.ts';

/** Bytes compressed at a time, at most one LZ4 block, so that other work can run in between. */
const PIECE_BYTES = 128 * 1024;
/** Maximum number of bytes written before a sync. One large sync at the end would delay the writes of the log. */
const SYNC_BYTES = 8 * 1024 * 1024;
/** Number of snapshots that stay on disk (disk-format.md §9). */
const KEPT = 2;

export class SnapshotStore {
  readonly #disk: Disk;
  readonly #removeOld: RemoveOld;
  /** Usable snapshots, newest last. Only this class changes the list. */
  readonly stored: StoredSnapshot[];
  /** Files of damaged or outdated snapshots. They are removed when newer ones are durable. */
  #unusable: SnapshotFile[];
  /** Names of the snapshots that are being read, one for each reader. */
  readonly #readers: string[] = [];
  /** Cached results of verifying snapshots: true = intact. */
  readonly #isIntact = new WeakMap<StoredSnapshot, boolean>();

  constructor(
    disk: Disk,
    loaded: Pick<LoadedDirectory, 'snapshots' | 'unusableSnapshots' | 'isSnapshotRead'>,
    removeOld: RemoveOld,
  ) {
    this.#disk = disk;
    this.#removeOld = removeOld;
    this.stored = [...loaded.snapshots];
    this.#unusable = [...loaded.unusableSnapshots];
    if (loaded.isSnapshotRead && this.newest !== undefined) this.#isIntact.set(this.newest, true);
  }

  get newest(): StoredSnapshot | undefined {
    return this.stored.at(-1);
  }

  get newestVerified(): boolean {
    return this.newest !== undefined && this.#isIntact.get(this.newest) === true;
  }

  /** Verifies the newest snapshot once, before what it replaces is removed (L10). False = it is damaged or was replaced. */
  async verifyNewest(): Promise<boolean> {
    const { newest } = this;
    if (newest === undefined) return false;
    if (!this.#isIntact.has(newest)) this.#isIntact.set(newest, await this.#verify(newest));
    return this.newestVerified;
  }

  /** Returns whether the whole snapshot is readable. If not, the log entries that it covers must be kept. */
  async #verify(snapshot: StoredSnapshot): Promise<boolean> {
    try {
      await verifySnapshot(this.#disk, snapshot);
      return true;
    } catch (error) {
      if (isDamage(error) || error instanceof DiskError) return false;
      if (error instanceof QuorateError && error.code === 'DISK_FAILED') return false;
      throw error;
    }
  }

  /** Starts writing a snapshot under a temporary name. `freeSpace` is called to free space if the disk is full. */
  async begin(
    info: SnapshotInfo,
    contentBytes: number,
    freeSpace: () => Promise<boolean>,
  ): Promise<SnapshotFileWriter> {
    // The timestamp only breaks ties between snapshots of the same entry (disk-format.md §1).
    let timestamp = 1n;
    for (const other of [...this.stored.map(({ file }) => file), ...this.#unusable]) {
      if (other.timestamp >= timestamp) timestamp = other.timestamp + 1n;
    }
    const name = snapshotName(info.term, info.index, timestamp);
    const temporary = TEMPORARY_PREFIX + name;
    const disk = this.#disk;
    await disk.remove(temporary);
    const output = await retryWhileFull(() => disk.open(temporary, 'create'), freeSpace);
    const file = { name, term: info.term, index: info.index, timestamp, sizeBytes: 0 };
    return new SnapshotFileWriter(
      disk,
      { ...info, file },
      output,
      contentBytes,
      freeSpace,
      this.#removeOld,
    );
  }

  /** Gives a finished snapshot's files their final names, metadata first (disk-format.md §8.3). */
  async store(writer: SnapshotFileWriter): Promise<void> {
    const { snapshot, sizeBytes } = writer;
    const { file } = snapshot;
    await publish(this.#disk, snapshotMetaName(file.name));
    await publish(this.#disk, file.name);
    this.stored.push({ ...snapshot, file: { ...file, sizeBytes } });
  }

  /**
   * Deletes all but the newest `kept` snapshots, `.meta` files first for crash safety. Returns how many it deleted. The
   * next call tries again to delete those that stay.
   */
  async removeOld(kept: number = KEPT): Promise<number> {
    const old = this.stored
      .slice(0, -kept)
      .filter(({ file }) => !this.#readers.includes(file.name));
    for (const snapshot of old) {
      this.stored.splice(this.stored.indexOf(snapshot), 1);
      this.#unusable.push(snapshot.file);
    }
    const files = this.#unusable.filter(({ index }) => index <= (this.newest?.index ?? -1));
    const withoutMeta = await this.#removeEach(files, snapshotMetaName);
    const removed = await this.#removeEach(withoutMeta, (name) => name);
    this.#unusable = this.#unusable.filter((file) => !removed.includes(file));
    return removed.length;
  }

  /** Durably removes one file of each snapshot, and returns the snapshots for which that succeeded. */
  async #removeEach(
    files: readonly SnapshotFile[],
    nameOf: (snapshot: string) => string,
  ): Promise<SnapshotFile[]> {
    const removed: SnapshotFile[] = [];
    for (const file of files) if (await this.#removeOld(nameOf(file.name))) removed.push(file);
    if (removed.length > 0) await this.#disk.syncDirectory();
    return removed;
  }

  /** Opens a snapshot for reading, and protects it from deletion meanwhile; undefined = there is no such snapshot. */
  async read(
    at: Pick<SnapshotInfo, 'index' | 'term'>,
    take?: TakeMemory,
  ): Promise<SnapshotContent | undefined> {
    const matches = (each: StoredSnapshot) => each.index === at.index && each.term === at.term;
    const snapshot = this.stored.findLast(matches);
    if (snapshot === undefined) return undefined;
    const { name } = snapshot.file;
    this.#readers.push(name);
    const closed = (): void => void this.#readers.splice(this.#readers.indexOf(name), 1);
    return await openSnapshotContent(this.#disk, snapshot, take, closed);
  }
}

export class SnapshotFileWriter {
  readonly snapshot: StoredSnapshot;
  readonly #disk: Disk;
  readonly #file: DiskFile;
  readonly #encoder: Lz4FrameEncoder;
  readonly #freeSpace: () => Promise<boolean>;
  readonly #removeOld: RemoveOld;
  sizeBytes = 0;
  #syncedBytes = 0;
  #state: 'writing' | 'finished' | 'ended' = 'writing';
  #discarded: Promise<void> | undefined;

  /** `freeSpace` is called to free space on a full disk. It returns false if there is nothing left to remove. */
  constructor(
    disk: Disk,
    snapshot: StoredSnapshot,
    file: DiskFile,
    contentBytes: number,
    freeSpace: () => Promise<boolean>,
    removeOld: RemoveOld,
  ) {
    this.#disk = disk;
    this.snapshot = snapshot;
    this.#file = file;
    this.#encoder = new Lz4FrameEncoder(contentBytes);
    this.#freeSpace = freeSpace;
    this.#removeOld = removeOld;
  }

  async write(chunk: Uint8Array): Promise<void> {
    assert(this.#state === 'writing', 'the snapshot is no longer being written');
    for (let at = 0; at < chunk.length; at += PIECE_BYTES) {
      await this.#put(this.#encoder.write(chunk.subarray(at, at + PIECE_BYTES)));
    }
  }

  /** Completes the snapshot's data and metadata files, and makes them durable under their temporary names. */
  async finish(): Promise<void> {
    assert(this.#state === 'writing', 'the snapshot is no longer being written');
    await this.#put(this.#encoder.finish());
    await this.#file.sync();
    this.#state = 'finished';
    await this.#file.close();
    const meta = [encodeSnapshotMeta(this.snapshot)];
    const name = snapshotMetaName(this.snapshot.file.name);
    await retryWhileFull(() => writeTemporary(this.#disk, name, meta), this.#freeSpace);
  }

  /**
   * Removes the temporary files. Has no effect once the snapshot has been stored. Calls may overlap: a node that stops
   * both aborts the transfer and closes the log.
   */
  discard(): Promise<void> {
    this.#discarded ??= this.#discard();
    return this.#discarded;
  }

  async #discard(): Promise<void> {
    const isOpen = this.#state === 'writing';
    this.#state = 'ended';
    if (isOpen) await this.#file.close();
    const { name } = this.snapshot.file;
    await this.#removeOld(TEMPORARY_PREFIX + snapshotMetaName(name));
    await this.#removeOld(TEMPORARY_PREFIX + name);
  }

  async #put(chunks: readonly Uint8Array[]): Promise<void> {
    const at = this.sizeBytes;
    for (const chunk of chunks) this.sizeBytes += chunk.length;
    if (chunks.length > 0)
      await retryWhileFull(() => this.#file.write(at, chunks), this.#freeSpace);
    if (this.sizeBytes - this.#syncedBytes < SYNC_BYTES) return;
    this.#syncedBytes = this.sizeBytes;
    await this.#file.sync();
  }
}
