const TURN = 0;
const TURN_ACTIVITY = 1;

/**
 * States of the turn (the right to write). `idle`: the holder keeps it for its next transaction. `busy`: a transaction
 * runs. `wanted`: like `busy`, and others wait. `committing`: the changes are being committed and cannot be stopped.
 */
const STATE = { none: 0, idle: 1, busy: 2, wanted: 3, committing: 4 } as const;
const STATE_BITS = 3;
const STATE_MASK = 7;

/**
 * The right to write to a database, as one word in shared memory. The SQL thread lends this "turn" to a transaction on
 * another thread and takes it back. Each loan gets a new number, so a former holder cannot commit.
 */
export class Turn {
  readonly #words: Int32Array;

  constructor(words: Int32Array) {
    this.#words = words;
  }

  // — called by the SQL thread, which grants the right to write —

  /**
   * Grants the write lock to a transaction; `isIdle` = that transaction has not begun yet. Returns the grant's number,
   * made from `count`. That counter spans all databases, so a recreated database never repeats a number.
   */
  lend(count: number, isIdle: boolean): number {
    const word = (count << STATE_BITS) | (isIdle ? STATE.idle : STATE.busy);
    Atomics.store(this.#words, TURN, word);
    return word >>> STATE_BITS;
  }

  /** Takes the right to write away from its holder, even if the holder is committing. */
  end(): void {
    Atomics.store(this.#words, TURN, this.#word() & ~STATE_MASK);
  }

  /** Asks for the right to write. 'waits' = the holder is told to yield; 'busy' = already told, or committing. */
  ask(): 'free' | 'waits' | 'busy' {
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

  /** Takes the right to write back from a transaction. Returns false if the transaction is already committing. */
  revoke(): boolean {
    for (;;) {
      const word = this.#word();
      if ((word & STATE_MASK) === STATE.committing) return false;
      if (this.#move(word, STATE.none)) return true;
    }
  }

  /** A counter that the writing transaction increments as it works, so that a stalled one can be detected. */
  get activity(): number {
    return Atomics.load(this.#words, TURN_ACTIVITY);
  }

  // — called by the transaction that holds the right to write —

  /** Begins a transaction with the right to write kept from an earlier one. Returns false if it was taken back. */
  resume(number: number): boolean {
    const word = this.#word();
    return word === ((number << STATE_BITS) | STATE.idle) && this.#move(word, STATE.busy);
  }

  /** Whether grant `number` of the right to write is still valid. If not, its database version may have been freed. */
  holds(number: number): boolean {
    const word = this.#word();
    return word >>> STATE_BITS === number && (word & STATE_MASK) !== STATE.none;
  }

  /** Keeps the right to write after a transaction that changed nothing. False if revoked or wanted by another. */
  keep(number: number): boolean {
    const word = this.#word();
    return word === ((number << STATE_BITS) | STATE.busy) && this.#move(word, STATE.idle);
  }

  acted(): void {
    this.#words[TURN_ACTIVITY]++;
  }

  // — for the consensus thread —

  /** Makes the right to write irrevocable once a transaction's changes arrive. Returns false if it was revoked. */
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
    return Atomics.load(this.#words, TURN);
  }

  #move(word: number, state: number): boolean {
    const next = (word & ~STATE_MASK) | state;
    return Atomics.compareExchange(this.#words, TURN, word, next) === word;
  }
}
