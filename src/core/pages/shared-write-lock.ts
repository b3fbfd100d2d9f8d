const LOCK_WORD = 0;
const ACTIVITY_WORD = 1;

/**
 * States of the write lock. `idle`: the holder keeps it for its next transaction. `busy`: a transaction
 * runs. `wanted`: like `busy`, and others wait. `committing`: the changes are being committed and cannot be stopped.
 */
const STATE = { none: 0, idle: 1, busy: 2, wanted: 3, committing: 4 } as const;
const STATE_BITS = 3;
const STATE_MASK = 7;

/**
 * The write lock of a database, as one word in shared memory. The SQL thread lends the lock to a transaction on
 * another thread and takes it back. Each loan gets a new number, so a former holder cannot commit.
 */
export class SharedWriteLock {
  readonly #words: Int32Array;

  constructor(words: Int32Array) {
    this.#words = words;
  }

  // — called by the SQL thread, which grants the write lock —

  /**
   * Grants the write lock to a transaction; `isIdle` = that transaction has not begun yet. Returns the grant's number,
   * made from `count`. That counter spans all databases, so a recreated database never repeats a number.
   */
  lend(count: number, isIdle: boolean): number {
    const word = (count << STATE_BITS) | (isIdle ? STATE.idle : STATE.busy);
    Atomics.store(this.#words, LOCK_WORD, word);
    return word >>> STATE_BITS;
  }

  /** Takes the write lock away from its holder, even if the holder is committing. */
  end(): void {
    Atomics.and(this.#words, LOCK_WORD, ~STATE_MASK);
  }

  /** Asks for the write lock. 'waits' = the holder is told to yield; 'busy' = already told, or committing. */
  request(): 'free' | 'waits' | 'busy' {
    for (;;) {
      const word = this.#word();
      const state = word & STATE_MASK;
      if (state === STATE.none) return 'free';
      if (state === STATE.idle) {
        if (this.#move(word, STATE.none)) return 'free';
      } else if (state !== STATE.busy) return 'busy';
      else if (this.#move(word, STATE.wanted)) return 'waits';
    }
  }

  /** Takes the write lock back from a transaction. Returns false if the transaction is already committing. */
  revoke(): boolean {
    for (;;) {
      const word = this.#word();
      if ((word & STATE_MASK) === STATE.committing) return false;
      if (this.#move(word, STATE.none)) return true;
    }
  }

  /** Whether the holder only keeps the write lock for its next transaction. */
  get isIdle(): boolean {
    return (this.#word() & STATE_MASK) === STATE.idle;
  }

  /** A counter that the writing transaction increments as it works, so that a stalled one can be detected. */
  get activity(): number {
    return Atomics.load(this.#words, ACTIVITY_WORD);
  }

  // — called by the transaction that holds the write lock —

  /** Begins a transaction with the write lock kept from an earlier one. Returns false if it was taken back. */
  resume(number: number): boolean {
    const word = this.#word();
    return word === ((number << STATE_BITS) | STATE.idle) && this.#move(word, STATE.busy);
  }

  /**
   * Whether loan `number` of the write lock is still valid. If not, its database version may have been freed. If so, all
   * pages that were read before this call were intact. An ARM CPU could finish those reads after a mere load, so this
   * and each end of a loan both read and write the word.
   */
  holds(number: number): boolean {
    const word = Atomics.add(this.#words, LOCK_WORD, 0);
    return word >>> STATE_BITS === number && (word & STATE_MASK) !== STATE.none;
  }

  /** Keeps the write lock after a transaction that changed nothing. False if revoked or wanted by another. */
  keep(number: number): boolean {
    const word = this.#word();
    return word === ((number << STATE_BITS) | STATE.busy) && this.#move(word, STATE.idle);
  }

  recordActivity(): void {
    this.#words[ACTIVITY_WORD]++;
  }

  // — for the consensus thread —

  /** Makes the write lock irrevocable once a transaction's changes arrive. Returns false if it was revoked. */
  claim(number: number): boolean {
    for (;;) {
      const word = this.#word();
      const state = word & STATE_MASK;
      if (word >>> STATE_BITS !== number) return false;
      if (state !== STATE.busy && state !== STATE.wanted) return false;
      if (this.#move(word, STATE.committing)) return true;
    }
  }

  #word(): number {
    return Atomics.load(this.#words, LOCK_WORD);
  }

  #move(word: number, state: number): boolean {
    const next = (word & ~STATE_MASK) | state;
    return Atomics.compareExchange(this.#words, LOCK_WORD, word, next) === word;
  }
}
