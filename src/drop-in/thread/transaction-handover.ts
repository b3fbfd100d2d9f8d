import type { DriverConnection } from '../../adapters/index.ts';
import {
  type BorrowedTransaction,
  borrowedTransactionOf,
  type Database,
  databaseHandleOf,
} from '../../client/index.ts';
import { must } from '../../common/base/index.ts';
import type { HandoverState, Report } from '../handover.ts';
import type { Caller } from './caller.ts';
import { HandedTransaction } from './handed-transaction.ts';

/** Offers the transactions of one connection to the caller, and tells the connection what the caller has done in them. */
export class TransactionHandover {
  readonly #caller: Caller;
  readonly #database: Database;
  readonly #connection: DriverConnection;
  /** The transaction that the last answer has offered or confirmed. */
  #offered: BorrowedTransaction | undefined;
  /** Set from the caller's first report on. Until then, any statement on this thread withdraws the offer. */
  #handed: HandedTransaction | undefined;

  constructor(caller: Caller, database: Database, connection: DriverConnection) {
    this.#caller = caller;
    this.#database = database;
    this.#connection = connection;
  }

  /** Call this at the end of each call of the connection. */
  state(mayOffer: boolean): HandoverState {
    const handed = this.#handed;
    handed?.dropAttempt();
    const { transaction, allCounters: counters } = this.#connection;
    const current = transaction && borrowedTransactionOf(transaction);
    if (handed?.state === 'open' && current !== undefined && current === this.#offered)
      return { origin: undefined, counters, isProven: current.isCovered() };
    this.#handed = undefined;
    const origin =
      mayOffer && current?.loan.hasRun === false ? current.transaction.origin : undefined;
    this.#offered = origin && current;
    if (origin !== undefined) return { origin, counters, isProven: must(current).isCovered() };
    return handed?.state === 'accepted' ? 'accepted' : undefined;
  }

  /** Lets the client tell the leader what the transaction has done last. */
  noteLatest(sql: string): void {
    if (this.#offered !== undefined) this.#offered.progress.unreported = sql;
  }

  /** The client may have ended the transaction meanwhile. The next statement finds that out, and needs the record. */
  take({ id, from, to, bytes, writes, samples, counters, attempt }: Report): void {
    this.#handed ??= new HandedTransaction(this.#caller, id, must(this.#offered));
    this.#handed.expect(attempt);
    if (from === to) return;
    const load = () => this.#caller.call(id, 'statements', [from, to]);
    this.#connection.noteExternal({ writes, bytes, load }, counters);
    const { context, name: database } = databaseHandleOf(this.#database);
    for (const { sql, ...time } of samples)
      context.transactions?.node.statements?.record({ database, statements: [{ sql }], ...time });
  }
}
