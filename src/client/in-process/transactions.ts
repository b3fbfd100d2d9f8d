import {
  type Clock,
  type LogIndex,
  must,
  QuorateError,
  requireStack,
  sameAddress,
} from '../../common/base/index.ts';
import {
  type ChangesEnd,
  changesStatement,
  NO_RESULT,
  type TransactionChanges,
} from '../../common/wire/index.ts';
import { type Call, pause } from '../call.ts';
import { failureDetails, NotAnswered, transactionAborted, withoutTransaction } from '../errors.ts';
import {
  type LinkStream,
  type Place,
  type Run,
  type RunEnd,
  type StreamOptions,
  TextAnswer,
} from '../links/link.ts';
import { isRead, transactionEnd } from '../links/statement-effects.ts';
import { INTEGER_READERS } from '../rows/results.ts';
import { firstBigint, localQuery } from './local-reader.ts';
import type { InProcessNode, LocalTransaction } from './node.ts';

/** A write lock that a finished transaction keeps for the next one. Another writer may take it away. */
interface KeptTurn {
  readonly stream: LinkStream;
  /** The node's opaque description of the database version that the next transaction starts from. */
  readonly lent: string;
  readonly index: LogIndex;
  readonly declaration: string;
  readonly idleMs: number;
}

/** Maximum number of databases whose write lock is kept for the next transaction. Each ties up a server connection. */
const KEPT_MAX = 64;
/**
 * Maximum time in ms for which consecutive statements occupy the thread before yielding to the event loop. The
 * statements run synchronously, so awaiting them does not let timers or sockets run.
 */
const TURN_MS = 4;

/** Interval in ms at which a transaction on this thread tells a remote leader that it still needs the write lock. */
const SIGN_MS = 1_000;

const BEGIN = /^\s*begin\s+immediate(?:\s+transaction)?[\s;]*$/i;
const NO_RESULTS = [NO_RESULT];
const NOTHING = (): void => undefined;

/**
 * Runs the write transactions of a client that shares its process with a node. The leader grants the write lock, the
 * statements run on the caller's thread against the local replica, and COMMIT sends the changed pages to the leader. A
 * round trip to the leader for each statement would cost many times as much as running most statements.
 */
export class InProcessTransactions {
  readonly node: InProcessNode;
  readonly #kept = new Map<string, KeptTurn>();
  #turnSince = 0;

  constructor(node: InProcessNode) {
    this.node = node;
  }

  /** Opens a stream (an SQLite connection at the leader). If possible, its write transactions run on this thread. */
  openStream(place: Place, options: StreamOptions): LinkStream {
    const stream = place.openStream(options);
    if (options.readOnly || place.protocol !== 'extension') return stream;
    return new LocalStream(this, stream, options);
  }

  keep(database: string, turn: KeptTurn): void {
    this.#kept.get(database)?.stream.close();
    this.#kept.set(database, turn);
    if (this.#kept.size <= KEPT_MAX) return;
    const [[oldest, { stream }]] = this.#kept;
    this.#kept.delete(oldest);
    stream.close();
  }

  take(database: string): KeptTurn | undefined {
    const turn = this.#kept.get(database);
    this.#kept.delete(database);
    return turn;
  }

  /** Yields to timers and sockets if statements have occupied the thread for `TURN_MS`. */
  async giveWay(clock: Clock): Promise<void> {
    if (clock.now() - this.#turnSince < TURN_MS) return;
    await pause(clock, 0);
    this.#turnSince = clock.now();
  }
}

/** Wraps an SQLite connection at the leader, and runs its write transactions on this thread while they are fast. */
class LocalStream implements LinkStream {
  readonly #owner: InProcessTransactions;
  readonly #options: StreamOptions;
  #stream: LinkStream;
  /** The open transaction, while it runs on this thread. */
  #transaction: LocalTransaction | undefined;
  /** Database version, log index and the program's schema version at the start of the current transaction. */
  #begun: Pick<KeptTurn, 'lent' | 'index' | 'declaration'> | undefined;
  /** True once the leader has confirmed its leadership after BEGIN, which proves that the data read is not stale. */
  #isProven = false;
  /** True if no statement has run outside a transaction, so the next transaction may reuse the leader's connection. */
  #isPlain = true;
  /** True if the write lock was kept for the next transaction, in which case `close` leaves `#stream` open. */
  #isKept = false;
  /** True if the leader is this process's node. */
  readonly #isOwn: boolean;
  /** Time of the last message to the leader about the transaction. */
  #heardAt = 0;
  /** True if the caller has seen a row count, so leadership must be confirmed before the transaction ends. */
  #owesProof = false;
  /**
   * Resolves when the latest request that begins or ends a transaction has finished. Until then it is unknown whether
   * later requests must run on this thread or at the leader.
   */
  #turning: Promise<void> | undefined;

  constructor(owner: InProcessTransactions, stream: LinkStream, options: StreamOptions) {
    this.#isOwn = sameAddress(stream.place.address, owner.node.address);
    this.#owner = owner;
    this.#stream = stream;
    this.#options = options;
  }

  get place(): Place {
    return this.#stream.place;
  }

  get closed(): boolean {
    return this.#stream.closed;
  }

  run(run: Run, call: Call): Promise<RunEnd> {
    const before = this.#turning;
    const done =
      before === undefined
        ? this.#run(run, call)
        : before.then(() => {
            call.check();
            return this.#run(run, call);
          });
    if (isBegin(run) || (run.kind === 'statement' && transactionEnd(run) !== undefined)) {
      const turning = done.then(NOTHING, NOTHING);
      this.#turning = turning;
      turning.then(() => {
        if (this.#turning === turning) this.#turning = undefined;
      });
    }
    return before === undefined ? done : call.race(done);
  }

  async #run(run: Run, call: Call): Promise<RunEnd> {
    const transaction = this.#transaction;
    if (transaction === undefined) {
      if (isBegin(run)) return this.#begin(run, call);
      this.#isPlain = false;
      return this.#stream.run(run, call);
    }
    call.check();
    if (run.kind === 'statement' && !this.#stream.closed) {
      const end = transactionEnd(run);
      if (end === 'commit') return this.#commit(transaction, run, call);
      if (end === 'rollback') return this.#rollBack(transaction, run, call);
      const answer = this.#runHere(transaction, run);
      if (answer !== undefined) return this.#answered(transaction, answer, run, call);
    }
    return this.#move(transaction, run, call);
  }

  async #begin(run: Run, call: Call): Promise<RunEnd> {
    const { database, declaration } = run;
    this.#isProven = false;
    this.#owesProof = false;
    this.#heardAt = call.clock.now();
    const kept = this.#isPlain && this.#isOwn ? this.#owner.take(database) : undefined;
    if (kept !== undefined) {
      const isSame = kept.declaration === declaration && kept.idleMs === this.#options.idleMs;
      this.#transaction = isSame ? this.#owner.node.resume(database, kept.lent) : undefined;
      if (this.#transaction !== undefined) {
        this.#stream.close();
        this.#stream = kept.stream;
        this.#begun = kept;
        return this.#end(true, NO_RESULTS);
      }
      kept.stream.close();
    }
    const lent = new TextAnswer();
    const done = await this.#stream.run({ ...run, borrows: true, rows: lent.rows }, call);
    // No grant in the answer: the leader runs the transaction itself, as for an empty database or an older release.
    if (lent.text !== '') await this.#lent(lent.text, done.index, run, call);
    return { ...done, results: NO_RESULTS };
  }

  async #lent(lent: string, index: LogIndex, run: Run, call: Call): Promise<void> {
    const { node } = this.#owner;
    const { database, declaration } = run;
    this.#begun = { lent, index, declaration };
    if (this.#isOwn) this.#transaction = node.begin(database, lent);
    else {
      const following = node.follow(database, lent, index);
      const followed = await call.race(following).catch((error: unknown) => {
        // The caller has timed out or aborted. If the local transaction still starts later, roll it back.
        following.then((late) => late?.transaction.end(false), NOTHING);
        throw error;
      });
      this.#transaction = followed?.transaction;
      this.#isProven = followed?.isProven === true;
    }
    if (this.#transaction !== undefined) return;
    await this.#stream.run(changesRun(run, nothingOf(lent), 'go on'), call);
  }

  /** Sends a keep-alive if one is due. Without it, a remote leader gives the write lock to a waiting writer. */
  #tellLife(run: Run, call: Call): void {
    const { idleMs } = this.#options;
    const isDue = call.clock.now() - this.#heardAt > (idleMs === 0 ? SIGN_MS : idleMs / 4);
    if (!this.#isOwn && isDue) this.#askLeader(run, call).catch(NOTHING);
  }

  async #askLeader(run: Run, call: Call): Promise<void> {
    this.#heardAt = call.clock.now();
    const changes = nothingOf(must(this.#begun, 'no transaction').lent);
    await this.#stream.run(changesRun(run, changes, 'ask'), call);
  }

  #end(inTransaction: boolean, results: RunEnd['results']): RunEnd {
    const { id, address } = this.#owner.node;
    const index = this.#begun?.index ?? this.#owner.node.applied;
    return { index, executedBy: { id, address }, inTransaction, results };
  }

  /** Runs a statement on this thread. Returns undefined if the transaction must move to the node to run it. */
  #runHere(transaction: LocalTransaction, run: Run): ReturnType<LocalTransaction['run']> {
    // With `integers: 'number'`, RETURNING runs at the node: if it fails with INTEGER_RANGE, the error must say whether
    // the write took effect.
    const isExact = run.integers === INTEGER_READERS.number;
    if (isExact && /returning/i.test(run.statements[0].sql)) return undefined;
    requireStack();
    try {
      const answer = transaction.run(localQuery(run));
      const isTooLarge = isExact && firstBigint(answer?.taken.rows ?? []) !== undefined;
      return isTooLarge ? undefined : answer;
    } catch (error) {
      this.close();
      throw error instanceof QuorateError ? withoutTransaction(error) : error;
    }
  }

  async #answered(
    transaction: LocalTransaction,
    { taken: { columns, rows }, result }: NonNullable<ReturnType<LocalTransaction['run']>>,
    run: Run,
    call: Call,
  ): Promise<RunEnd> {
    // A deposed leader has stale data, so confirm leadership before returning rows or reporting that no row changed.
    // After a write that changed rows, the confirmation can wait until the transaction ends.
    if (!this.#isProven && (result.rowsAffected === 0 || columns.length > 0)) {
      await this.#prove(transaction, run, call);
    }
    this.#owesProof = !this.#isProven;
    this.#tellLife(run, call);
    await this.#owner.giveWay(call.clock);
    if (columns.length > 0) run.rows?.()(0, columns, rows, NOTHING);
    return this.#end(true, [result]);
  }

  /** Confirms that the node which granted the write lock is still the leader. Throws if that is not certain. */
  async #prove(transaction: LocalTransaction, run: Run, call: Call): Promise<void> {
    if (!this.#isOwn) await this.#askLeader(run, call);
    else if ((await this.#confirm(transaction.epoch, run, call)) === undefined) {
      this.close();
      const text = 'the transaction was rolled back: the node leads no more';
      throw withoutTransaction(transactionAborted(text));
    }
    this.#isProven = true;
    this.#owesProof = false;
  }

  async #confirm(epoch: number, run: Run, call: Call): Promise<LogIndex | undefined> {
    const { node } = this.#owner;
    try {
      return await call.race(new Promise((resolve) => node.confirm(epoch, resolve)));
    } catch (error) {
      // The caller gave up after its write had already run on this thread, so report the write as possibly executed.
      if (!(error instanceof NotAnswered) || isRead(run)) throw error;
      throw new NotAnswered(error.message, true, error.ended);
    }
  }

  async #commit(transaction: LocalTransaction, run: Run, call: Call): Promise<RunEnd> {
    const left = transaction.leave();
    const changes = left?.changes;
    if (changes !== undefined && changes.command === undefined && this.#isPlain) {
      if (this.#owesProof) await this.#prove(transaction, run, call);
      this.close();
      return this.#end(false, NO_RESULTS);
    }
    if (changes?.command === undefined || !left?.isSmall) {
      return this.#move(transaction, run, call, changes);
    }
    this.#transaction = undefined;
    let isAccepted = false;
    try {
      const end = this.#isPlain && this.#isOwn ? 'commit and keep' : 'commit';
      const kept = new TextAnswer();
      const done = await this.#stream.run(changesRun(run, changes, end, kept), call);
      isAccepted = true;
      const { declaration } = run;
      if (kept.text !== '') this.#keep({ lent: kept.text, index: done.index, declaration });
      return { ...done, inTransaction: false, results: NO_RESULTS };
    } catch (error) {
      // The transaction can outlive a failed commit, as when the leader's disk is full. The caller decides what to do.
      const goesOn = error instanceof QuorateError && failureDetails(error)?.inTransaction;
      if (goesOn && !this.closed) this.#transaction = transaction;
      throw error;
    } finally {
      if (this.#transaction !== transaction) transaction.end(isAccepted);
    }
  }

  async #rollBack(transaction: LocalTransaction, run: Run, call: Call): Promise<RunEnd> {
    if (this.#owesProof) await this.#prove(transaction, run, call);
    if (this.#isPlain) {
      this.close();
      return this.#end(false, NO_RESULTS);
    }
    return this.#move(transaction, run, call, transaction.leave(true)?.changes);
  }

  /**
   * Hands the pages changed on this thread to the leader, which continues the transaction with the request `run`. The
   * pages and the request are sent back to back, so that no other request comes between them.
   */
  async #move(
    transaction: LocalTransaction,
    run: Run,
    call: Call,
    changes = transaction.leave()?.changes,
  ): Promise<RunEnd> {
    this.#transaction = undefined;
    transaction.end(false);
    if (changes === undefined) return this.#stream.run(run, call);
    const moved = this.#stream.run(changesRun(run, changes, 'go on'), call);
    const done = this.#stream.run(run, call);
    done.catch(NOTHING);
    await moved;
    return done;
  }

  #keep(begun: Pick<KeptTurn, 'lent' | 'index' | 'declaration'>): void {
    const { database, idleMs } = this.#options;
    this.#isKept = true;
    this.#owner.keep(database, { ...begun, idleMs, stream: this.#stream });
  }

  close(): void {
    const transaction = this.#transaction;
    this.#transaction = undefined;
    transaction?.end(false);
    const begun = this.#isPlain && this.#isOwn ? this.#begun : undefined;
    if (begun !== undefined && transaction?.keepTurn()) this.#keep(begun);
    if (!this.#isKept) this.#stream.close();
  }
}

/** Builds an empty change set for a transaction. `lent` is the JSON in which the leader granted the write lock. */
function nothingOf(lent: string): TransactionChanges {
  const { turn, epoch, sequence, counters: texts } = JSON.parse(lent);
  const [lastInsertRowid, changes, totalChanges] = texts.map(BigInt);
  const counters = { lastInsertRowid, changes, totalChanges };
  return { turn, epoch, sequence, command: undefined, counters };
}

function changesRun(run: Run, changes: TransactionChanges, end: ChangesEnd, to?: TextAnswer): Run {
  const statements = [changesStatement(changes, end)];
  return { ...run, kind: 'changes', statements, inTransaction: false, rows: to?.rows };
}

function isBegin({ kind, statements }: Run): boolean {
  return kind === 'statement' && BEGIN.test(statements[0].sql);
}
