import {
  AssertionError,
  assert,
  IdTable,
  type Port,
  QuorateError,
} from '../../common/base/index.ts';
import type { ChangedPages, StoredPages } from '../../common/cluster/index.ts';
import type { Cancellation, FromMachine, MachineStatistics, ToMachine } from '../machine/index.ts';

type Question = Extract<ToMachine, { readonly id: number }>;
type Reply = Extract<FromMachine, { readonly id: number }>;
type ReplyOf<K> = Extract<Reply, { readonly kind: K }>;

/** A committed version of one or all databases, kept for reading. Read all its pages or call `releaseCut`. */
export type Cut = ReplyOf<'cut'>;

/** Request-response calls to the SQL thread. */
export class MachineCalls {
  readonly #port: Port<ToMachine, FromMachine>;
  readonly #waiting = new IdTable<{ resolve(reply: Reply): void; reject(error: Error): void }>();
  #id = 0;
  #failed: Error | undefined;
  /** Messages from the SQL thread, other than replies, that are buffered until `attach` is called. */
  readonly #early: FromMachine[] = [];

  /** Starts listening to the SQL thread. Replies are handled at once, and other messages wait for `attach`. */
  constructor(port: Port<ToMachine, FromMachine>) {
    this.#port = port;
    port.onMessage((message) => {
      if ('id' in message) this.reply(message);
      else if (message.kind === 'fatal') this.#fail(new AssertionError(message.message));
      else this.#early.push(message);
    });
  }

  /** Hands the port's messages to `handler`, starting with the buffered ones. It must pass answers to `reply`. */
  attach(handler: (message: FromMachine) => void): void {
    this.#port.onMessage(handler);
    for (const message of this.#early.splice(0)) handler(message);
  }

  reply(reply: Reply): void {
    this.#waiting.take(reply.id)?.resolve(reply);
  }

  /** Fails all pending and future calls to the SQL thread with NODE_STOPPED. */
  close(): void {
    this.#fail(new QuorateError('NODE_STOPPED', 'the node is stopping', { retryable: true }));
  }

  #fail(error: Error): void {
    this.#failed ??= error;
    for (const { reject } of this.#waiting.values()) reject(error);
    this.#waiting.clear();
  }

  nextId(): number {
    return ++this.#id;
  }

  post(message: ToMachine, transfer?: readonly ArrayBuffer[]): void {
    this.#port.post(message, transfer);
  }

  /** Sends a question and returns its answer, which comes after the SQL thread has handled all earlier messages. */
  ask<K extends Reply['kind']>(
    kind: K,
    question: Question,
    transfer?: readonly ArrayBuffer[],
  ): Promise<ReplyOf<K>> {
    return this.#await(kind, question.id, () => this.#port.post(question, transfer));
  }

  /** Has a transaction rolled back for an operator, on the SQL thread or on the `reader` that runs it. */
  async cancel(
    transaction: Pick<Cancellation, 'session' | 'request'>,
    reader?: Pick<Port<Cancellation, unknown>, 'post'>,
  ): Promise<boolean> {
    const question = { kind: 'cancel', id: this.nextId(), ...transaction } as const;
    const post = (): void => (reader ?? this.#port).post(question);
    return (await this.#await('cancelled', question.id, post)).isRolledBack;
  }

  async #await<K extends Reply['kind']>(
    kind: K,
    id: number,
    post: () => void,
  ): Promise<ReplyOf<K>> {
    const reply = await new Promise<Reply>((resolve, reject) => {
      assert(
        this.#waiting.get(id) === undefined,
        () => `call ${id} to the SQL thread is already pending`,
      );
      if (this.#failed !== undefined) throw this.#failed;
      this.#waiting.set(id, { resolve, reject });
      post();
    });
    assert(
      reply.kind === kind,
      () => `the SQL thread replied with ${reply.kind} instead of ${kind}`,
    );
    return reply as ReplyOf<K>;
  }

  async statistics(): Promise<MachineStatistics> {
    const question = { kind: 'statistics', id: this.nextId() } as const;
    return (await this.ask('statistics', question)).statistics;
  }

  /** Holds the committed version of all databases for reading. `releaseCut` with the same id cancels the call. */
  cut(id: number): Promise<Cut> {
    return this.ask('cut', { kind: 'cut', id });
  }

  /** Releases the database versions held by `cut`. After a checkpoint, `stored` says where their pages were written. */
  releaseCut(id: number, stored?: readonly StoredPages[]): void {
    this.post({ kind: 'release-cut', id, stored });
  }

  /**
   * Fetches the next batch of pages from the SQL thread, reusing the memory of `last`; empty = no more. `read-cut`
   * reads all pages of a snapshot, `read-changes` those that the page file lacks, and `restore-surplus` restored pages
   * that do not fit in memory. Throws SNAPSHOT_TOO_OLD if the pages could not be kept any longer.
   */
  async nextPages(
    kind: 'read-cut' | 'read-changes' | 'restore-surplus',
    id: number,
    last: readonly ChangedPages[],
  ): Promise<readonly ChangedPages[]> {
    const memory = last.at(0)?.images.buffer as ArrayBuffer | undefined;
    const transfer = memory === undefined ? [] : [memory];
    const { changes, error } = await this.ask('cut-changes', { kind, id, memory }, transfer);
    if (error !== undefined) throw new QuorateError('SNAPSHOT_TOO_OLD', error);
    return changes;
  }
}
