import { type CallOptions, databaseHandleOf, type Transactional } from '../../client/index.ts';
import { QuorateError, randomId } from '../../common/base/index.ts';
import { notCommitted } from './failover.ts';

/** A write that is refused this often takes a transaction, so that many large results cause no quadratic work. */
const BATCHES_MAX = 2;

/** Says that the leader has rolled a batch back because of its results, or those of an earlier batch of its round. */
export const REFUSED = 'refused';

/** A settled write outside a transaction, and the two ways to run it. */
export interface OrderedWrite<T> {
  readonly options: CallOptions;
  /** Calls `start` so that a closing database still admits the call which it begins. */
  step<R>(start: () => R): R;
  /** Asked when it is the write's turn, since the answer may depend on the writes before it. */
  needsTransaction(): boolean;
  /** Whether the leader must check the size of the results. */
  needsRound(): boolean;
  /** Must send the batch at once. Returns undefined if it has had no effect, and only a transaction can do the write. */
  sendBatch(round: bigint | undefined): Promise<T | typeof REFUSED | undefined>;
  /** Called if this write is the first of its round that the leader has refused. */
  noteRefused(): void;
  /** Must call `locked` as soon as the transaction has the write lock. */
  runTransaction(locked: () => void): Promise<T>;
}

/** Batches that are under way together. Once the leader has refused one of them, it refuses all that follow. */
interface Round {
  readonly id: bigint;
  unanswered: number;
  /** The answer to the batch that was sent last. */
  last: Promise<unknown> | undefined;
  /** The number of the first write that was refused; Infinity = none. */
  refusedFrom: number;
}

/** A write's place in the order of the calls. */
interface Place {
  readonly number: number;
  wake: (() => void) | undefined;
}

/**
 * Keeps a client's settled writes to a database in the order of their calls, although some turn out to need a transaction
 * after they were sent. Batches do not wait for each other.
 *
 * For example, the writes 1, 2 and 3 are sent in one round, and 2 has a large result. The leader commits 1, and refuses
 * 2 and 3. Write 4, which is called now, waits. When all three are answered, 2 begins its transaction. As soon as that has
 * the write lock, 3 and 4 are sent in a new round.
 */
export class WriteOrder {
  /** Sorted by number. */
  readonly #waiting: Place[] = [];
  #writes = 0;
  /** Undefined while no batch is under way that the leader may refuse. */
  #round: Round | undefined;
  /** The write whose transaction is waiting for the write lock. */
  #locking: Place | undefined;

  async run<T>(database: Transactional<object>, write: OrderedWrite<T>): Promise<T> {
    const place: Place = { number: ++this.#writes, wake: undefined };
    let batchesLeft = BATCHES_MAX;
    const needsTransaction = (): boolean => batchesLeft === 0 || write.needsTransaction();
    for (;;) {
      if (this.#waiting.length > 0 || !this.#admits(needsTransaction)) {
        const isNext = (): boolean => this.#waiting[0] === place && this.#admits(needsTransaction);
        this.#lineUp(place);
        try {
          // More answers may arrive before this continues, so ask again.
          while (!isNext()) await waitUntil(isNext, place, database, write);
        } finally {
          this.#leave(place);
        }
      }
      if (needsTransaction()) return await this.#inTransaction(place, write);
      if (this.#round === undefined && write.needsRound()) this.#round = newRound(database);
      const round = this.#round;
      let answer: T | typeof REFUSED | undefined;
      if (round === undefined) answer = await write.sendBatch(undefined);
      else {
        const answered = sendIn(round, place, write);
        round.last = answered;
        round.unanswered++;
        try {
          answer = await answered;
        } finally {
          if (--round.unanswered === 0) this.#endRound();
        }
      }
      if (answer !== REFUSED && answer !== undefined) return answer;
      // Nothing is awaited until the write has lined up again, so no later one can start in between.
      const isOwnFault = answer === undefined || round?.refusedFrom === place.number;
      batchesLeft = isOwnFault ? 0 : batchesLeft - 1;
    }
  }

  /** A transaction cannot be part of a round, so it waits until the leader has accepted or refused all earlier writes. */
  #admits(needsTransaction: () => boolean): boolean {
    if (this.#locking !== undefined) return false;
    if (this.#round === undefined) return true;
    return this.#round.refusedFrom === Number.POSITIVE_INFINITY && !needsTransaction();
  }

  #lineUp(place: Place): void {
    const before = this.#waiting.findLastIndex(({ number }) => number < place.number);
    this.#waiting.splice(before + 1, 0, place);
  }

  #leave(place: Place): void {
    this.#waiting.splice(this.#waiting.indexOf(place), 1);
    this.#wakeFirst();
  }

  #wakeFirst(): void {
    this.#waiting[0]?.wake?.();
  }

  #endRound(): void {
    this.#round = undefined;
    this.#wakeFirst();
  }

  async #inTransaction<T>(place: Place, write: OrderedWrite<T>): Promise<T> {
    this.#locking = place;
    const letOthersGo = (): void => {
      if (this.#locking !== place) return;
      this.#locking = undefined;
      this.#wakeFirst();
    };
    try {
      return await write.runTransaction(letOthersGo);
    } finally {
      letOthersGo();
    }
  }
}

/** Throws TIMEOUT, ABORTED or CLOSED, as the write itself would. */
function waitUntil(
  isNext: () => boolean,
  place: Place,
  database: Transactional<object>,
  { options: { signal, timeoutMs }, step }: OrderedWrite<unknown>,
): Promise<void> {
  const waiting = step(() =>
    databaseHandleOf(database).within({ signal, timeoutMs }, async (call) => {
      while (!isNext()) {
        const woken = Promise.withResolvers<void>();
        place.wake = woken.resolve;
        await call.waitFor(woken.promise, () => 'the request is queued behind earlier writes');
      }
    }),
  );
  return waiting.catch(notCommitted);
}

function newRound(database: Transactional<object>): Round {
  const id = BigInt.asIntN(64, randomId(databaseHandleOf(database).context.random));
  return { id, unanswered: 0, last: undefined, refusedFrom: Number.POSITIVE_INFINITY };
}

async function sendIn<T>(
  round: Round,
  { number }: Place,
  write: OrderedWrite<T>,
): Promise<T | typeof REFUSED | undefined> {
  const earlier = round.last;
  try {
    const answer = await write.sendBatch(round.id);
    if (answer !== REFUSED || round.refusedFrom < number) return answer;
    round.refusedFrom = number;
    write.noteRefused();
    return answer;
  } catch (error) {
    // A statement may have failed only because an earlier write was refused, such as that of its parent row.
    if (!isSqlError(error)) throw error;
    await earlier?.catch(() => undefined);
    if (round.refusedFrom < number) return REFUSED;
    throw error;
  }
}

function isSqlError(error: unknown): boolean {
  return (
    error instanceof QuorateError &&
    error.outcome === 'rolled-back' &&
    error.code.startsWith('SQLITE_')
  );
}
