import { assert, DiskError, PAGE_SIZE_BYTES, QuorateError } from '../../../common/base/index.ts';
import type { ChangedPages, PlacedDatabase } from '../../../common/cluster/index.ts';
import type { Work, WorkTracker } from '../../../common/metrics/index.ts';
import type { PageFile, SnapshotSink } from '../../log/index.ts';
import type { SnapshotInfo } from '../../raft/index.ts';
import type { MachineCalls } from '../machine-calls.ts';

/** Maximum number of snapshot bytes that are sent to the SQL thread before waiting for it to load them. */
const WINDOW_BYTES = 8 * 1024 * 1024;

/** Loads a snapshot into the state machine while it is being read and checked. Takes effect only with `finish`. */
export class SnapshotRestore implements SnapshotSink {
  readonly #calls: MachineCalls;
  readonly #task: string;
  readonly #tracker: WorkTracker;
  #work: Work | undefined;
  #logWork: Work | undefined;
  #id: number | undefined;
  #ahead = 0;
  bytes = 0;
  #contentBytes = 0;
  /** The page file, which takes the snapshot's pages that do not fit in memory; undefined = all stay in memory. */
  #pages: PageFile | undefined;

  constructor(calls: MachineCalls, task: string, tracker: WorkTracker) {
    this.#calls = calls;
    this.#task = task;
    this.#tracker = tracker;
  }

  /** With `checksOnly` no pages are kept, so the restore must begin again before it can be finished. */
  begin(info: SnapshotInfo, contentBytes: number, pages?: PageFile, checksOnly = false): void {
    this.#pages = pages?.isUsable ? pages : undefined;
    this.#work?.end();
    this.#contentBytes = contentBytes;
    this.#work = this.#tracker.begin(this.#task, 'bytes', contentBytes);
    this.bytes = 0;
    this.#id = this.#calls.nextId();
    this.#calls.post({ kind: 'restore-begin', id: this.#id, index: info.index, checksOnly });
  }

  async placed({ index }: SnapshotInfo, databases: readonly PlacedDatabase[]): Promise<boolean> {
    this.#id = this.#calls.nextId();
    this.#calls.post({ kind: 'restore-begin', id: this.#id, index, placed: databases });
    this.bytes = databases.reduce((sum, { places }) => sum + places.length * PAGE_SIZE_BYTES, 0);
    const { error } = await this.#calls.ask('restored', { kind: 'restore-check', id: this.#id });
    return error === undefined;
  }

  async chunk(bytes: Uint8Array<ArrayBuffer>): Promise<void> {
    assert(this.#id !== undefined, 'snapshot data arrived before the restore began');
    this.#ahead += bytes.length;
    this.bytes += bytes.length;
    if (this.#work?.advance(bytes.length)) this.#work.end();
    this.#calls.post({ kind: 'restore-chunk', id: this.#id, bytes }, [bytes.buffer]);
    if (this.#ahead < WINDOW_BYTES && this.bytes < this.#contentBytes) return;
    this.#ahead = 0;
    await this.#spillPages(this.#id);
  }

  /** Waits until the SQL thread has loaded the chunks sent so far, then moves excess pages to the page file. */
  async #spillPages(id: number): Promise<void> {
    let surplus: readonly ChangedPages[] = [];
    for (;;) {
      surplus = await this.#calls.nextPages('restore-surplus', id, surplus);
      if (surplus.length === 0 || this.#pages === undefined) return;
      try {
        if (!this.#pages.isBegun) await this.#pages.begin();
        for (const each of surplus) {
          const stored = await this.#pages.write(each);
          this.#calls.post({ kind: 'restore-stored', id, stored });
        }
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        // The disk is probably full, so the snapshot's remaining pages must stay in memory.
        this.#pages = undefined;
      }
    }
  }

  logRead(bytes: number, totalBytes: number): void {
    this.#logWork ??= this.#tracker.begin('reading the log', 'bytes', totalBytes);
    if (this.#logWork.advance(bytes)) this.#logWork.end();
  }

  /** Checks that the loaded snapshot is complete and valid, without switching to it. Throws RESTORE_FAILED. */
  async check(): Promise<void> {
    assert(this.#id !== undefined, 'cannot check a snapshot restore that has not begun');
    const { error } = await this.#calls.ask('restored', { kind: 'restore-check', id: this.#id });
    if (error !== undefined) throw new QuorateError('RESTORE_FAILED', error);
  }

  /** Switches the state machine to the loaded snapshot if `isValid`, or else discards it. Throws RESTORE_FAILED. */
  async finish(isValid: boolean): Promise<void> {
    try {
      assert(
        this.#id !== undefined || !isValid,
        'cannot finish a snapshot restore that has not begun',
      );
      if (this.#id === undefined) return;
      const question = { kind: 'restore-end', id: this.#id, commit: isValid } as const;
      const { error } = await this.#calls.ask('restored', question);
      if (isValid && error !== undefined) throw new QuorateError('RESTORE_FAILED', error);
    } finally {
      this.#work?.end();
    }
  }
}
