import {
  type AddManyOptions,
  type AddOptions,
  type CallOptions,
  closedError,
  type Database,
  databaseHandleOf,
  type NewJob,
  type Queue,
  type QueueStatus,
  type Queues,
  type QueueWorker,
  type WorkOptions,
} from '../client/index.ts';
import { checkOption, refuseUnknownOptions, sharedValue } from '../common/base/index.ts';
import { listQueues, QueueAdministration } from './administration.ts';
import { DueJobs } from './due-jobs.ts';
import { Isolation } from './isolation.ts';
import { encodeJobs, JOB_OPTIONS } from './new-jobs.ts';
import { type Handler, NAME, type WorkSettings, workSettings } from './options.ts';
import { Producer } from './producer.ts';
import { Recovery } from './recovery.ts';
import { detached, Tables } from './tables.ts';
import { type SharedByWorkers, Worker } from './worker.ts';

const WRITE_OPTIONS = ['tx', 'signal', 'timeoutMs'];
const ADD_OPTIONS = [...JOB_OPTIONS, ...WRITE_OPTIONS];

/** By the `deadlocks` of a client, which all its handles share. */
const isolations = sharedValue('queue-isolations', () => new WeakMap<object, Isolation>());

/** The client's option `openQueues`. The queues use only that client's clock and randomness. */
export function openQueues(database: Database): Queues {
  return new DatabaseQueues(database);
}

/** The queues of one database handle. It knows their workers, to wake them after an `add` and to close them with the database. */
class DatabaseQueues implements Queues {
  readonly shared: SharedByWorkers;
  readonly producer: Producer;
  /** By the name of their queue. */
  readonly #workers = new Map<string, Set<QueueWorker & { wake(): void }>>();
  /** Ends the recovery, which runs while there are workers. */
  #recovering: AbortController | undefined;
  #isClosed = false;

  constructor(handle: Database) {
    const database = databaseHandleOf(handle);
    const { deadlocks, clock } = database.context;
    const tables = new Tables(database);
    this.producer = new Producer(database, tables);
    this.shared = {
      database,
      tables,
      dueJobs: new DueJobs(database, tables),
      recovery: new Recovery(database),
      isolation: isolations.getOrInsertComputed(deadlocks, () => new Isolation(clock)),
    };
  }

  open<T>(name: string): Queue<T> {
    checkOption("a queue's name", name, NAME);
    this.shared.tables.open();
    return new QueueHandle(this, name);
  }

  list(options?: CallOptions): Promise<QueueStatus[]> {
    return listQueues(this.shared.database, options);
  }

  wake(queue: string): void {
    for (const worker of this.#workers.get(queue) ?? []) worker.wake();
  }

  startWorker<T>(settings: WorkSettings<T>): QueueWorker {
    if (this.#isClosed) throw closedError('database');
    const worker = new Worker(this.shared, settings);
    const ofQueue = this.#workers.getOrInsert(settings.queue, new Set()).add(worker);
    this.#recovering ??= this.#startRecovery();
    void worker.ended.then(() => {
      ofQueue.delete(worker);
      if (ofQueue.size === 0) this.#workers.delete(settings.queue);
      if (this.#workers.size > 0) return;
      this.#recovering?.abort();
      this.#recovering = undefined;
    });
    return worker;
  }

  #startRecovery(): AbortController {
    const { database, recovery } = this.shared;
    const controller = new AbortController();
    const options = { signal: controller.signal, timeoutMs: Number.POSITIVE_INFINITY };
    detached(() => database.within(options, (call) => recovery.watch(call))).catch(() => undefined);
    return controller;
  }

  async close(graceMs: number): Promise<void> {
    this.#isClosed = true;
    const workers = this.#workers.values().flatMap((ofQueue) => ofQueue.values());
    await Promise.all(workers.map((worker) => worker.close({ graceMs })));
  }
}

class QueueHandle<T> extends QueueAdministration<T> implements Queue<T> {
  readonly #queues: DatabaseQueues;

  constructor(queues: DatabaseQueues, name: string) {
    super(queues.shared.database, name);
    this.#queues = queues;
  }

  async add(data: T, options: AddOptions = {}): Promise<void> {
    refuseUnknownOptions('add()', options, ADD_OPTIONS);
    const { tx, signal, timeoutMs, ...ofJob } = options;
    await this.addMany([{ ...ofJob, data }], { tx, signal, timeoutMs });
  }

  async addMany(jobs: readonly NewJob<T>[], options: AddManyOptions = {}): Promise<void> {
    refuseUnknownOptions('addMany()', options, WRITE_OPTIONS);
    const { producer, shared } = this.#queues;
    await producer.add(this.name, encodeJobs(jobs, shared.database.context), options);
    // Other workers, and all after a transaction, hear of the jobs from a node.
    if (options.tx === undefined) this.#queues.wake(this.name);
  }

  work(options: WorkOptions<T>, handler: Handler<T>): QueueWorker {
    return this.#queues.startWorker(workSettings(this.name, options, handler));
  }

  async runDue(options: WorkOptions<T>, handler: Handler<T>): Promise<void> {
    const worker = this.#queues.startWorker(workSettings(this.name, options, handler));
    await worker.drain().finally(() => worker.close());
  }
}
