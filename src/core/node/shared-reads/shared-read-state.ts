import {
  type Clock,
  type LogIndex,
  loadWordPair,
  logIndex,
  storeWordPair,
} from '../../../common/base/index.ts';
import { decodeQuorum, encodeQuorum, QUORUM_BYTES, type ReadQuorum } from './read-quorum.ts';

// Positions of 32-bit words. Log indexes and times take two.
const SEQUENCE = 0;
const QUORUM_NUMBER = 1;
const INDEX = 2;
const LISTED_AFTER = 4;
const UNTIL = 6;
const WALL_UNTIL = 8;
/** The low 32 bits of a time in ms. */
const STEPPED_AT = 10;
/** The application's thread writes these two words, so they have a cache line of their own. */
const WANTED = 16;
const LEASED_READS = 17;
const PAGES = 32;
/** Size of the hash table of changed pages; a power of two. A collision only costs a read its shortcut. */
const PAGE_SLOTS = 4096;
const WORDS = PAGES + PAGE_SLOTS;

export const SHARED_READ_STATE_BYTES: number = WORDS * Int32Array.BYTES_PER_ELEMENT + QUORUM_BYTES;

/** What a read must know of the Raft state of its node. */
export interface ReadState {
  /** The same object for as long as term, leader and configuration stay the same; undefined = there is no such quorum. */
  readonly quorum: ReadQuorum | undefined;
  /** On a leader, the commit index. On a follower, the index that a read under the lease must see. */
  readonly index: LogIndex;
  /** The pages of the entries after this index, up to `index`, are known to `isChanged`. */
  readonly listedAfter: LogIndex;
  /** End of the read lease by the monotonic clock, and by the wall clock, which goes on while a host is suspended. */
  readonly until: number;
  readonly wallUntil: number;
}

/** The two clocks of a process. All of its threads must get the same times from them. */
export type SharedClock = Pick<Clock, 'now' | 'wallMs'>;

/**
 * The part of a node's Raft state that its application's thread needs in order to confirm a read without the consensus
 * thread. The consensus thread writes it after each Raft step, before any message or answer of that step leaves (M25).
 * Each thread has an object of its own over the same memory.
 */
export class SharedReadState {
  readonly #clock: SharedClock;
  readonly #words: Int32Array;
  readonly #quorumBytes: Uint8Array;
  #sequence = 0;
  #quorumNumber = 0;
  #state: ReadState = {
    quorum: undefined,
    index: logIndex(0),
    listedAfter: logIndex(0),
    until: 0,
    wallUntil: 0,
  };

  constructor(
    clock: SharedClock,
    buffer: SharedArrayBuffer = new SharedArrayBuffer(SHARED_READ_STATE_BYTES),
    offset = 0,
  ) {
    this.#clock = clock;
    this.#words = new Int32Array(buffer, offset, WORDS);
    this.#quorumBytes = new Uint8Array(buffer, offset + this.#words.byteLength, QUORUM_BYTES);
  }

  // — the consensus thread —

  /** Publishes a new quorum, and ends the lease, which rested on the old one. */
  setQuorum(quorum: ReadQuorum | undefined, index: LogIndex): void {
    const words = this.#words;
    const bytes = encodeQuorum(quorum);
    Atomics.add(words, SEQUENCE, 1);
    for (let i = 0; i < bytes.length; i++) Atomics.store(this.#quorumBytes, i, bytes[i]);
    Atomics.add(words, QUORUM_NUMBER, 1);
    storeWordPair(words, INDEX, index);
    storeWordPair(words, LISTED_AFTER, index);
    storeWordPair(words, UNTIL, 0);
    Atomics.add(words, SEQUENCE, 1);
  }

  setIndex(index: LogIndex, listedAfter: LogIndex): void {
    const words = this.#words;
    Atomics.add(words, SEQUENCE, 1);
    storeWordPair(words, INDEX, index);
    storeWordPair(words, LISTED_AFTER, listedAfter);
    Atomics.add(words, SEQUENCE, 1);
  }

  /** Lets the lease last until `clock` shows `until`. */
  setLease(until: number, clock: Pick<Clock, 'now'>): void {
    // The shared clocks are read first, so that a pause of this thread can only shorten the lease.
    const now = this.#clock.now();
    const wallMs = this.#clock.wallMs();
    const leftMs = until - clock.now();
    const words = this.#words;
    Atomics.add(words, SEQUENCE, 1);
    storeWordPair(words, UNTIL, leftMs > 0 ? Math.floor(now + leftMs) : 0);
    storeWordPair(words, WALL_UNTIL, leftMs > 0 ? Math.floor(wallMs + leftMs) : 0);
    Atomics.add(words, SEQUENCE, 1);
  }

  /** Shows that the consensus thread is running. */
  recordStep(): void {
    Atomics.store(this.#words, STEPPED_AT, this.#clock.now() | 0);
  }

  /** Records the pages that a log entry changes. Call this before `setIndex` covers the entry. */
  listPages(index: LogIndex, database: string, pages: Uint32Array): void {
    const start = hashOf(database);
    for (const page of pages) Atomics.store(this.#words, slotOf(start, page), index | 0);
  }

  /** Whether a read has asked for the lease since the last call. */
  takeWanted(): boolean {
    if (Atomics.load(this.#words, WANTED) === 0) return false;
    Atomics.store(this.#words, WANTED, 0);
    return true;
  }

  /** Returns the number of calls of `countLeasedRead` since the last call of this method. */
  takeLeasedReads(): number {
    return Atomics.exchange(this.#words, LEASED_READS, 0);
  }

  // — any thread —

  countLeasedRead(): void {
    Atomics.add(this.#words, LEASED_READS, 1);
  }

  /** Returns the newest state. A sequence lock keeps the fields of two states apart. */
  read(): ReadState {
    const words = this.#words;
    for (;;) {
      const sequence = Atomics.load(words, SEQUENCE);
      if (sequence === this.#sequence) return this.#state;
      const quorumNumber = Atomics.load(words, QUORUM_NUMBER);
      const bytes = quorumNumber === this.#quorumNumber ? undefined : this.#loadQuorum();
      const index = loadWordPair(words, INDEX);
      const listedAfter = loadWordPair(words, LISTED_AFTER);
      const until = loadWordPair(words, UNTIL);
      const wallUntil = loadWordPair(words, WALL_UNTIL);
      if ((sequence & 1) !== 0 || Atomics.load(words, SEQUENCE) !== sequence) continue;
      this.#state = {
        quorum: bytes === undefined ? this.#state.quorum : decodeQuorum(bytes),
        index: logIndex(index),
        listedAfter: logIndex(listedAfter),
        until,
        wallUntil,
      };
      this.#quorumNumber = quorumNumber;
      this.#sequence = sequence;
    }
  }

  #loadQuorum(): Uint8Array {
    return Uint8Array.from({ length: QUORUM_BYTES }, (_, i) => Atomics.load(this.#quorumBytes, i));
  }

  /** Whether `recordStep` was called within this time. */
  hasStepped(withinMs: number): boolean {
    const steppedAt = Atomics.load(this.#words, STEPPED_AT);
    return (this.#clock.now() - steppedAt) >>> 0 < withinMs;
  }

  /** Asks the consensus thread to get the read lease, or to keep it. */
  wantLease(): void {
    if (Atomics.load(this.#words, WANTED) === 0) Atomics.store(this.#words, WANTED, 1);
  }

  /** Returns the state if the node holds a read lease now. Its `index` then covers everything that is committed. */
  leased(): ReadState | undefined {
    const state = this.read();
    const isValid = this.#clock.now() < state.until && this.#clock.wallMs() < state.wallUntil;
    return isValid ? state : undefined;
  }

  /** Whether an entry after the index `seen`, up to `state.index`, may have changed one of these pages. */
  isChanged(state: ReadState, seen: number, database: string, pages: readonly number[]): boolean {
    if (seen < state.listedAfter) return true;
    const start = hashOf(database);
    for (const page of pages) {
      // A slot has the low 32 bits of an index. One that is 2^31 entries old looks new, which is the safe mistake.
      if (((Atomics.load(this.#words, slotOf(start, page)) - seen) | 0) > 0) return true;
    }
    // Under another leader, earlier entries may have been listed again, over the slots of later ones.
    return this.read().quorum !== state.quorum;
  }
}

/** FNV-1a over the name's UTF-16 code units. */
function hashOf(database: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < database.length; i++) {
    hash = Math.imul(hash ^ database.charCodeAt(i), 0x01000193);
  }
  return hash;
}

function slotOf(start: number, page: number): number {
  return PAGES + ((start + page) & (PAGE_SLOTS - 1));
}
