import {
  type AddManyOptions,
  type BatchStatement,
  type Call,
  type DatabaseHandle,
  errorOfAllAttempts,
  isMissingInternalTable,
  isTransient,
  NEW_QUEUE_JOBS,
} from '../client/index.ts';
import { QuorateError } from '../common/base/index.ts';
import { NOW_MS } from '../common/sql/index.ts';
import { newId } from './new-jobs.ts';
import { SENDERS, type Tables } from './tables.ts';
import { executeIn } from './transactions.ts';

const RETRY_MS = 50;
/** A sender is forgotten after a day and this many writes of others, so that a wrong clock alone forgets none. */
const WRITES_KEPT = 10_000;
const SENDER_RETENTION_MS = 86_400_000;

const field = (at: number): string => `json_extract(value, '$[${at}]')`;
const DUE_MS = `coalesce(${field(3)}, ${NOW_MS} + ${field(2)})`;
/** Adds the jobs ?2, from `encodeJobs`, to the queue ?1. */
const ADD = `
  insert into ${NEW_QUEUE_JOBS} select ${field(0)}, ?1, iif(${DUE_MS} > ${NOW_MS}, 'delayed', 'ready'),
    ${field(1)}, max(${DUE_MS}, ${NOW_MS}), ${field(4)}, ${field(5)} from json_each(?2)`;
/** Returns SQL that is true unless a sender has made the write with some number, or a later one. */
const isNew = (sender: string, write: string): string =>
  `${write} > coalesce((select writes from ${SENDERS} where id = ${sender}), 0)`;
const ADD_ONCE = `${ADD} where ${isNew('?3', '?4')}`;
const RECORD = `replace into ${SENDERS} (id, writes, at_ms) select ?1, ?2, ${NOW_MS} where ${isNew('?1', '?2')}`;
const FORGET_OLDEST = `
  delete from ${SENDERS} where number = (select min(number) from ${SENDERS})
  and number < (select max(number) from ${SENDERS}) - ${WRITES_KEPT} and at_ms < ${NOW_MS} - ${SENDER_RETENTION_MS}`;

const NO_TABLES =
  "the queue's tables did not exist yet when this transaction began. They are created after it, so run it again. To avoid this, call db.queue() before the transaction";

/** Numbers its writes, and makes one at a time. */
interface Sender {
  readonly id: string;
  writes: number;
}

/**
 * Stores new jobs. A write outside a transaction is repeated until its outcome is known, and the row of its sender keeps it from
 * taking effect twice (ADDED). The job's own row would not do, since a worker may have completed it by then. An idempotency key
 * would leave a row behind for each job.
 */
export class Producer {
  readonly #database: DatabaseHandle;
  readonly #tables: Tables;
  readonly #idleSenders: Sender[] = [];

  constructor(database: DatabaseHandle, tables: Tables) {
    this.#database = database;
    this.#tables = tables;
  }

  /** `jobs` is a result of `encodeJobs`. */
  async add(queue: string, jobs: string, { tx, signal, timeoutMs }: AddManyOptions): Promise<void> {
    const options = { signal, timeoutMs };
    if (tx === undefined)
      return await this.#database.within(options, (call) =>
        this.#addOnce(queue, jobs, call, signal),
      );
    try {
      await executeIn(tx, this.#database, { sql: ADD, args: [queue, jobs] }, options);
    } catch (cause) {
      if (!isMissingInternalTable(cause)) throw cause;
      this.#tables.prepare(true).catch(() => undefined);
      throw new QuorateError('NO_SUCH_TABLE', NO_TABLES, { cause, retryable: true });
    }
  }

  async #addOnce(queue: string, jobs: string, call: Call, signal?: AbortSignal): Promise<void> {
    const sender = this.#idleSenders.pop() ?? { id: newId(this.#database.context), writes: 0 };
    const write = [sender.id, ++sender.writes];
    const statements: BatchStatement[] = [
      [ADD_ONCE, [queue, jobs, ...write]],
      [RECORD, write],
    ];
    if (sender.writes === 1) statements.push(FORGET_OLDEST, FORGET_OLDEST);
    try {
      await this.#untilKnown(statements, call, signal);
    } finally {
      this.#idleSenders.push(sender);
    }
  }

  async #untilKnown(statements: BatchStatement[], call: Call, signal?: AbortSignal): Promise<void> {
    const send = (): Promise<unknown> =>
      this.#database.batch(statements, 'write', { signal, timeoutMs: call.remainingMs });
    let inDoubt: QuorateError | undefined;
    for (;;) {
      try {
        await this.#tables.use(send);
        return;
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        if (error.outcome === 'unknown') inDoubt ??= error;
        if (isTransient(error)) await call.sleep(RETRY_MS).catch(() => undefined);
        if (!isTransient(error) || call.ended !== undefined)
          throw errorOfAllAttempts(error, inDoubt);
      }
    }
  }
}
