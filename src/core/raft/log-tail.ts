import {
  assert,
  type Entry,
  type LogIndex,
  mayFollow,
  type Term,
} from '../../common/base/index.ts';

const NO_DATA = new Uint8Array(0);
/** Limit on the entries whose data is cached. The objects of a short entry take more memory than its bytes. */
const CACHED_ENTRIES_MAX = 16_384;

/**
 * The newest part of the log, held in memory. Entries before `firstCachedIndex` keep only their type and term, not
 * their data.
 *
 * Invariants: no gap from `firstIndex` to `lastIndex`. Terms never decrease, except after dqlite's recovery tool (see
 * `mayFollow`). The term at the last snapshot's index is known even if its entry is not here.
 */
export class LogTail {
  #entries: Entry[];
  /** Index of the oldest entry; lastIndex + 1 if there is none. Only this class may change its public fields. */
  firstIndex: LogIndex;
  /** Index of the first entry whose data is in memory; lastIndex + 1 if there is none. */
  firstCachedIndex: LogIndex;
  lastIndex: LogIndex;
  /** Bytes of entry data in memory. */
  bytes = 0;
  #snapshotIndex: LogIndex;
  #snapshotTerm: Term;

  constructor(
    firstIndex: LogIndex,
    entries: readonly Entry[],
    snapshotIndex: LogIndex,
    snapshotTerm: Term,
    firstCachedIndex = firstIndex,
  ) {
    assert(
      firstIndex >= 1 && firstIndex <= snapshotIndex + 1,
      'there is a gap between the snapshot and the log',
    );
    this.firstIndex = firstIndex;
    this.firstCachedIndex = firstCachedIndex;
    this.lastIndex = (firstIndex + entries.length - 1) as LogIndex;
    this.#entries = [...entries];
    this.#snapshotIndex = snapshotIndex;
    this.#snapshotTerm = snapshotTerm;
    for (const entry of entries) this.bytes += entry.data.length;
    if (this.lastIndex < snapshotIndex) this.reset(snapshotIndex, snapshotTerm);
    assert(
      this.termOf(snapshotIndex) === snapshotTerm,
      'the snapshot and the log disagree on the term of an entry',
    );
    this.#assertTerms();
  }

  #assertTerms(): void {
    let previous = 0;
    for (let i = 0; i < this.#entries.length; i++) {
      const entry = this.#entries[i];
      // Most of a long log is one placeholder, repeated.
      if (i > 0 && entry === this.#entries[i - 1]) continue;
      // The type of an entry whose data was never loaded is unknown. With term 1 it may be a configuration written by
      // dqlite's recovery tool, the one case in which terms may fall (see `mayFollow`).
      const mayBeRecovery = this.firstIndex + i < this.firstCachedIndex && entry.term === 1;
      assert(
        (mayBeRecovery || mayFollow(entry, previous)) && entry.term > 0,
        'the terms of log entries must not decrease',
      );
      previous = entry.term;
    }
  }

  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#snapshotTerm;
  }

  /** Term of the entry; 0 for index 0; undefined if it is unknown, because the index is too old or too new. */
  termOf(index: LogIndex): Term | undefined {
    if (index >= this.firstIndex && index <= this.lastIndex) {
      return this.#entries[index - this.firstIndex].term;
    }
    if (index === this.#snapshotIndex) return this.#snapshotTerm;
    return index === 0 ? (0 as Term) : undefined;
  }

  /** Entries `from` to `to`, both included, whose data must be in memory (R10). */
  slice(from: LogIndex, to: LogIndex): Entry[] {
    assert(from >= this.firstCachedIndex, () => `log entry ${from} is not in memory`);
    return this.known(from, to);
  }

  /** Returns entries `from` to `to`, inclusive. A command whose payload is no longer in memory has empty `data`. */
  known(from: LogIndex, to: LogIndex): Entry[] {
    assert(
      from >= this.firstIndex && to <= this.lastIndex,
      () => `entries ${from} to ${to} are not all in the log`,
    );
    return this.#entries.slice(from - this.firstIndex, to - this.firstIndex + 1);
  }

  /** Returns entries starting at `from`, up to `bytesMax` and `countMax` but at least one. They must be in memory. */
  batch(from: LogIndex, bytesMax: number, countMax: number): Entry[] {
    assert(from >= this.firstCachedIndex, () => `log entry ${from} is not in memory`);
    const first = from - this.firstIndex;
    const last = Math.min(this.#entries.length, first + countMax) - 1;
    let end = first;
    for (let bytes = 0; end <= last; end++) {
      bytes += this.#entries[end].data.length;
      if (bytes > bytesMax && end > first) break;
    }
    return this.#entries.slice(first, end);
  }

  append(entry: Entry): LogIndex {
    assert(mayFollow(entry, this.lastTerm), 'the terms of log entries must not decrease');
    this.#entries.push(entry);
    this.bytes += entry.data.length;
    this.lastIndex++;
    return this.lastIndex;
  }

  truncate(from: LogIndex): void {
    assert(
      from >= this.firstCachedIndex && from <= this.lastIndex + 1,
      () => `the log cannot be truncated from entry ${from}`,
    );
    const keep = from - this.firstIndex;
    for (let i = keep; i < this.#entries.length; i++) this.bytes -= this.#entries[i].data.length;
    this.#entries.length = keep;
    this.lastIndex = (from - 1) as LogIndex;
  }

  /** A snapshot up to `index` exists, so entries up to there may be dropped. */
  snapshotTaken(index: LogIndex, term: Term): void {
    assert(
      index >= this.#snapshotIndex && index <= this.lastIndex,
      'the index of the snapshot is outside the log',
    );
    assert(
      this.termOf(index) === term,
      'the snapshot and the log disagree on the term of an entry',
    );
    this.#snapshotIndex = index;
    this.#snapshotTerm = term;
  }

  /** Drops entries up to `index`, which a snapshot must cover. */
  dropTo(index: number): void {
    assert(index <= this.#snapshotIndex, 'only log entries that a snapshot covers may be dropped');
    const count = Math.max(0, Math.min(index, this.lastIndex) + 1 - this.firstIndex);
    for (const { data } of this.#entries.splice(0, count)) this.bytes -= data.length;
    this.firstIndex = (this.firstIndex + count) as LogIndex;
    if (this.firstCachedIndex < this.firstIndex) this.firstCachedIndex = this.firstIndex;
  }

  /** Evicts payloads from memory, oldest first, until `bytesMax` bytes remain. Stops at `index`, which is on disk. */
  evict(bytesMax: number, index: number): void {
    const tooOld = this.lastIndex - CACHED_ENTRIES_MAX;
    while (
      (this.bytes > bytesMax || this.firstCachedIndex <= tooOld) &&
      this.firstCachedIndex <= index
    ) {
      const position = this.firstCachedIndex - this.firstIndex;
      const { term, type, data } = this.#entries[position];
      this.bytes -= data.length;
      const before = this.#entries[position - 1];
      const isSamePlaceholder =
        before?.data === NO_DATA && before.term === term && before.type === type;
      this.#entries[position] = isSamePlaceholder ? before : { term, type, data: NO_DATA };
      this.firstCachedIndex++;
    }
  }

  reset(snapshotIndex: LogIndex, snapshotTerm: Term): void {
    this.#entries = [];
    this.bytes = 0;
    this.lastIndex = snapshotIndex;
    this.firstIndex = (snapshotIndex + 1) as LogIndex;
    this.firstCachedIndex = this.firstIndex;
    this.#snapshotIndex = snapshotIndex;
    this.#snapshotTerm = snapshotTerm;
  }

  /** Returns the highest index up to `from` whose term is at most `term`, or is no longer known. */
  lastIndexWithTerm(from: LogIndex, term: Term): LogIndex {
    let index: number = Math.min(from, this.lastIndex);
    while ((this.termOf(index as LogIndex) ?? 0) > term) index--;
    return index as LogIndex;
  }
}
