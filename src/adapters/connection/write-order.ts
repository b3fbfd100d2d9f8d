import {
  type CallOptions,
  databaseHandleOf,
  type SendOptions,
  type Transactional,
} from '../../client/index.ts';
import { QuorateError, randomId } from '../../common/base/index.ts';
import { isRepeatable, notCommitted } from './failover.ts';
import { perDatabase } from './per-database.ts';

/** A write that is held back this often takes a transaction, so that many large results cause no quadratic work. */
const BATCHES_MAX = 2;

/** Says that the leader has rolled a batch back because of its results, or those of an earlier batch of its round. */
export const REFUSED = 'refused';
/** Says that an attempt has had no effect, because an earlier write must go first. */
const HELD_BACK = 'held back';

/** A settled write outside a transaction, and the two ways to run it. */
export interface OrderedWrite<T> {
  readonly options: CallOptions;
  /** Calls `start` so that a closing database still admits the call which it begins. */
  step<R>(start: () => R): R;
  /** Asked when it is the write's turn, since the answer may depend on the writes before it. */
  needsTransaction(): boolean;
  /** Whether the leader must check the size of the results. */
  needsRoundId(): boolean;
  /** Must send the batch at once. Returns undefined if it has had no effect, and only a transaction can do the write. */
  sendBatch(
    roundId: bigint | undefined,
    options: SendOptions,
  ): Promise<T | typeof REFUSED | undefined>;
  /** Called if this write is the first of its round that the leader has refused. */
  noteRefused(): void;
  /** Must call `locked` as soon as the transaction has the write lock, and roll back if that throws. */
  runTransaction(locked: () => void): Promise<T>;
}

/** Writes that are under way together, on one connection, which delivers them in order. */
interface Round {
  /** The write that has begun the round. It overtakes nothing, so the client may send it again anywhere. */
  readonly first: Place;
  connection: object | undefined;
  /** Once the leader has refused a batch with this id, it refuses all that follow. Undefined until a write needs that. */
  id: bigint | undefined;
  unanswered: number;
  /** The answer to the write that was sent last. */
  last: Promise<unknown> | undefined;
  /** The number of the first write that was refused; Infinity = none. */
  refusedFrom: number;
  /** True once one of the writes may have to be sent again. No further write is sent in this round. */
  isInterrupted: boolean;
}

/** A write's place in the order of the calls. It keeps that through all attempts. */
export interface Place {
  readonly number: number;
  isLinedUp: boolean;
  wake: (() => void) | undefined;
}

/**
 * Keeps a client's settled writes to a database in the order of their calls. The client does that for single requests, but
 * a settled write may take several: if its result is large, or if a failover has left it without effect. Writes do not wait
 * for each other until that happens.
 *
 * For example, the writes 1, 2 and 3 are sent in one round, and 2 has a large result. The leader commits 1, and refuses
 * 2 and 3. Write 4, which is called now, waits. When all three are answered, 2 begins a new round with its transaction. As
 * soon as that has the write lock, 3 and 4 follow.
 */
export class WriteOrder {
  /** The writes that are waiting for their turn, or for their next attempt. Sorted by number. */
  readonly #waiting: Place[] = [];
  #writes = 0;
  /** Undefined while no write is under way. */
  #round: Round | undefined;
  /** The write whose transaction is waiting for the write lock. */
  #locking: Place | undefined;

  /** Returns a place behind all earlier writes. The caller must call `leave`. */
  enter(): Place {
    return { number: ++this.#writes, isLinedUp: false, wake: undefined };
  }

  leave(place: Place): void {
    if (!place.isLinedUp) return;
    place.isLinedUp = false;
    this.#waiting.splice(this.#waiting.indexOf(place), 1);
    this.#wakeFirst();
  }

  /** Holds back further writes until those under way have ended. Call this when an outcome is in doubt. */
  interrupt(): void {
    if (this.#round !== undefined) this.#round.isInterrupted = true;
  }

  /** Makes one attempt. If it throws an error that `isRepeatable`, later writes wait for the next one, or for `leave`. */
  async attempt<T>(
    place: Place,
    database: Transactional<object>,
    write: OrderedWrite<T>,
  ): Promise<T> {
    let { options } = write;
    let batchesLeft = BATCHES_MAX;
    const needsTransaction = (): boolean => batchesLeft === 0 || write.needsTransaction();
    for (;;) {
      if (this.#waiting.length > 0 || !this.#admits(needsTransaction)) {
        const isNext = (): boolean => this.#waiting[0] === place && this.#admits(needsTransaction);
        this.#lineUp(place);
        // More answers may arrive before this continues, so ask again.
        while (!isNext()) {
          const timeoutMs = await waitUntil(isNext, place, database, write, options);
          options = { ...options, timeoutMs };
        }
        this.leave(place);
      }
      this.#round ??= newRound(place);
      const round = this.#round;
      round.unanswered++;
      try {
        const answered = needsTransaction()
          ? this.#inTransaction(round, place, database, write)
          : sendBatch(round, place, database, write, options);
        round.last = answered;
        const answer = await answered;
        if (answer !== HELD_BACK && answer !== undefined) return answer;
        batchesLeft = answer === undefined ? 0 : Math.max(0, batchesLeft - 1);
        round.isInterrupted = true;
        this.#lineUp(place);
      } catch (error) {
        if (!isRepeatable(error)) throw error;
        round.isInterrupted = true;
        this.#lineUp(place);
        throw error;
      } finally {
        if (--round.unanswered === 0) this.#endRound();
      }
    }
  }

  /** The leader cannot refuse a transaction along with earlier batches, so it waits until they are answered. */
  #admits(needsTransaction: () => boolean): boolean {
    if (this.#locking !== undefined) return false;
    if (this.#round === undefined) return true;
    return !this.#round.isInterrupted && (this.#round.id === undefined || !needsTransaction());
  }

  #lineUp(place: Place): void {
    if (place.isLinedUp) return;
    place.isLinedUp = true;
    const before = this.#waiting.findLastIndex(({ number }) => number < place.number);
    this.#waiting.splice(before + 1, 0, place);
  }

  #wakeFirst(): void {
    this.#waiting[0]?.wake?.();
  }

  #endRound(): void {
    this.#round = undefined;
    this.#wakeFirst();
  }

  async #inTransaction<T>(
    round: Round,
    place: Place,
    database: Transactional<object>,
    write: OrderedWrite<T>,
  ): Promise<T | typeof HELD_BACK> {
    const { tracker } = databaseHandleOf(database).context;
    const letOthersGo = (): void => {
      if (this.#locking !== place) return;
      this.#locking = undefined;
      this.#wakeFirst();
    };
    this.#locking = place;
    try {
      return await write.runTransaction(() => {
        checkTurn(round, place, tracker.leading);
        letOthersGo();
      });
    } catch (error) {
      if (error instanceof OutOfTurn) return HELD_BACK;
      throw error;
    } finally {
      letOthersGo();
    }
  }
}

export const writeOrderOf: (database: Transactional<object>) => WriteOrder = perDatabase(
  'write-orders',
  () => new WriteOrder(),
);

/** Returns the time that is left of `timeoutMs`. Throws TIMEOUT, ABORTED or CLOSED, as the write itself would. */
function waitUntil(
  isNext: () => boolean,
  place: Place,
  database: Transactional<object>,
  { step }: OrderedWrite<unknown>,
  { signal, timeoutMs }: CallOptions,
): Promise<number> {
  const handle = databaseHandleOf(database);
  const describe = (): string => {
    const text = 'the request is queued behind earlier writes';
    return handle.context.tracker.leading ? text : `${text}, which are waiting for a leader`;
  };
  const waiting = step(() =>
    handle.within({ signal, timeoutMs }, async (call) => {
      while (!isNext()) {
        const woken = Promise.withResolvers<void>();
        place.wake = woken.resolve;
        await call.waitFor(woken.promise, describe);
      }
      return call.remainingMs;
    }),
  );
  return waiting.catch(notCommitted);
}

function newRound(first: Place): Round {
  return {
    first,
    connection: undefined,
    id: undefined,
    unanswered: 0,
    last: undefined,
    refusedFrom: Number.POSITIVE_INFINITY,
    isInterrupted: false,
  };
}

/** Stops an attempt that has had no effect so far. The application never sees it. */
class OutOfTurn extends QuorateError {
  constructor() {
    super('TX_ABORTED', 'an earlier write must go first', {
      outcome: 'rolled-back',
      retryable: false,
    });
  }
}

/** Throws OutOfTurn if the write could overtake an earlier one of its round on `connection`. */
function checkTurn(round: Round, place: Place, connection: object | undefined): void {
  round.connection ??= connection;
  if (connection !== round.connection) round.isInterrupted = true;
  if (round.isInterrupted && place !== round.first) throw new OutOfTurn();
}

/** Returns undefined if the write has had no effect, and only a transaction can do it. */
async function sendBatch<T>(
  round: Round,
  place: Place,
  database: Transactional<object>,
  write: OrderedWrite<T>,
  options: CallOptions,
): Promise<T | typeof HELD_BACK | undefined> {
  const earlier = round.last;
  if (round.id === undefined && write.needsRoundId())
    round.id = BigInt.asIntN(64, randomId(databaseHandleOf(database).context.random));
  const beforeSend = (connection: object): void => checkTurn(round, place, connection);
  try {
    const answer = await write.sendBatch(round.id, { ...options, beforeSend });
    if (answer !== REFUSED) return answer;
    if (round.refusedFrom < place.number) return HELD_BACK;
    round.refusedFrom = place.number;
    write.noteRefused();
    return undefined;
  } catch (error) {
    if (error instanceof OutOfTurn) return HELD_BACK;
    // A statement may have failed only because an earlier write was refused, such as that of its parent row.
    if (round.id === undefined || !isSqlError(error)) throw error;
    await earlier?.catch(() => undefined);
    if (round.refusedFrom < place.number) return HELD_BACK;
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
