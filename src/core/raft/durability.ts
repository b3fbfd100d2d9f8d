import { assert, type LogIndex } from '../../common/base/index.ts';

/** A batch of disk writes (log entries, term and vote) that was issued and has not finished. */
interface PendingWrite {
  readonly ticket: number;
  /** Last log index that the batch appends; 0 = it appends nothing. A truncation of the log lowers this index. */
  end: number;
}

/**
 * Tracks which log entries, term and vote are durable, and which are being written. Truncating the log also shortens
 * the writes in flight, so that finishing one does not mark the replacement entries as durable. Invariant: stored ≤
 * issued ≤ last index of the log.
 */
export class Durability {
  /** Highest log index that is durable on this node. Only this class may change `stored` and `issued`. */
  stored: LogIndex;
  /** Highest index that is durable or being written. */
  issued: LogIndex;
  #ticket = 0;
  #inFlight: PendingWrite[] = [];
  /** Id of the newest unfinished disk write that includes the term and vote; 0 = none. */
  #metadataTicket = 0;
  /** True if the term or vote has changed and no write has been issued for it yet. */
  metadataDirty = false;
  /** Index from which the next write must first truncate the log on disk; undefined = no truncation is needed. */
  truncateFrom: LogIndex | undefined;

  constructor(stored: LogIndex) {
    this.stored = stored;
    this.issued = stored;
  }

  get metadataDurable(): boolean {
    return !this.metadataDirty && this.#metadataTicket === 0;
  }

  /** Registers a disk write of the entries up to index `end` (0 = no entries). Returns the write's id, its ticket. */
  issue(end: number, metadata: boolean): number {
    assert(end === 0 || end > this.issued, 'the same log entries were queued for writing twice');
    this.#ticket++;
    this.#inFlight.push({ ticket: this.#ticket, end });
    if (end > 0) {
      this.issued = end as LogIndex;
      this.truncateFrom = undefined;
    }
    if (metadata) {
      this.#metadataTicket = this.#ticket;
      this.metadataDirty = false;
    }
    return this.#ticket;
  }

  /** Records that all writes up to `ticket` are durable. Returns whether the highest durable index grew. */
  completed(ticket: number): boolean {
    assert(ticket <= this.#ticket, () => `disk write ${ticket} finished, but was never started`);
    if (this.#metadataTicket <= ticket) this.#metadataTicket = 0;
    const before = this.stored;
    let count = 0;
    for (const batch of this.#inFlight) {
      if (batch.ticket > ticket) break;
      count++;
      if (batch.end > this.stored) this.stored = batch.end as LogIndex;
    }
    if (count > 0) this.#inFlight.splice(0, count);
    return this.stored > before;
  }

  /** Records that disk write `ticket` and all later ones failed. Their entries must be written again or dropped. */
  failed(ticket: number): void {
    const kept = this.#inFlight.filter((batch) => batch.ticket < ticket);
    if (kept.length === this.#inFlight.length) return;
    if (this.#metadataTicket >= ticket) {
      this.#metadataTicket = 0;
      this.metadataDirty = true;
    }
    this.#inFlight = kept;
    this.issued = Math.max(this.stored, ...kept.map(({ end }) => end)) as LogIndex;
    // The failed write may have been carried out in part, so the next write first truncates what it left.
    this.truncateFrom = (this.issued + 1) as LogIndex;
  }

  /** Called when the log is truncated from `from` on: running writes must not count for the entries that follow (R5). */
  truncate(from: LogIndex): void {
    const end = (from - 1) as LogIndex;
    if (end >= this.issued) return;
    this.issued = end;
    if (this.stored > end) this.stored = end;
    for (const batch of this.#inFlight) if (batch.end > end) batch.end = end;
    if (this.truncateFrom === undefined || from < this.truncateFrom) this.truncateFrom = from;
  }

  /** A durable snapshot has replaced the whole log. */
  reset(index: LogIndex): void {
    for (const batch of this.#inFlight) batch.end = 0;
    this.stored = index;
    this.issued = index;
    this.truncateFrom = undefined;
  }
}
