import {
  ByteWriter,
  type Connection,
  type LogIndex,
  logIndex,
  type Timer,
} from '../../../common/base/index.ts';
import {
  decodeExtensionResponse,
  EXTENSION_RESPONSE,
  EXTENSION_VERSION,
  encodeExtensionRequest,
  MessageReader,
  PROTOCOL_VERSION,
  type WireMessage,
} from '../../../common/wire/index.ts';
import type { NodeContext } from '../context.ts';
import type { LeaderHint } from '../contract.ts';
import type { IndexAsker } from '../read-rounds.ts';

const MESSAGE_BYTES = 1024 * 1024;

/**
 * Fetches read indexes from the leader over one connection (docs/spec/protocol-extension.md, Read index). A question
 * serves every read that arrived before it; one is under way at a time.
 */
export class LeaderLink {
  readonly #options: NodeContext['options'];
  /** Time limit for connecting, and for one question. */
  readonly #timeoutMs: number;
  #leader: LeaderHint = { id: 0n, address: '' };
  #connection: Promise<Connection> | undefined;
  #request = 0;
  #asked: IndexAsker[] = [];
  #waiting: IndexAsker[] = [];
  #timer: Timer | undefined;
  #stopped = false;

  constructor({ options, timers }: Pick<NodeContext, 'options' | 'timers'>) {
    this.#options = options;
    this.#timeoutMs = 2 * timers.electionTimeoutMs;
  }

  get isAsking(): boolean {
    return this.#asked.length > 0;
  }

  ask(leader: LeaderHint, asker: IndexAsker): void {
    if (this.#stopped) {
      asker(undefined);
      return;
    }
    if (leader.id !== this.#leader.id || leader.address !== this.#leader.address) this.#fail();
    this.#leader = leader;
    this.#waiting.push(asker);
    this.#next();
  }

  stop(): void {
    this.#stopped = true;
    this.#fail();
  }

  #next(): void {
    if (this.#asked.length > 0 || this.#waiting.length === 0) return;
    this.#asked = this.#waiting;
    this.#waiting = [];
    const deadlineMs = Math.max(1, Math.floor(this.#timeoutMs));
    const request = ++this.#request;
    const question = encodeExtensionRequest({ type: 'read-index', request, deadlineMs });
    this.#timer = this.#options.clock.after(this.#timeoutMs, () => this.#fail());
    this.#connection ??= this.#connect();
    this.#connection.then(
      (connection) => connection.write(question),
      () => undefined,
    );
  }

  #connect(): Promise<Connection> {
    const reader = new MessageReader(MESSAGE_BYTES);
    const dialled = this.#options.network.dial(this.#leader.address, this.#timeoutMs);
    const opened = dialled.then((connection) => {
      connection.start({
        data: (bytes) => {
          if (this.#connection === opened) this.#read(reader, bytes);
        },
        close: () => this.#ended(opened),
      });
      connection.writeAll([
        new ByteWriter(8).u64(PROTOCOL_VERSION).finish(),
        encodeExtensionRequest({ type: 'hello', version: EXTENSION_VERSION }),
      ]);
      return connection;
    });
    opened.catch(() => this.#ended(opened));
    return opened;
  }

  #ended(connection: Promise<Connection>): void {
    if (this.#connection === connection) this.#fail();
  }

  #answer(index: LogIndex | undefined): void {
    this.#timer?.cancel();
    const askers = this.#asked;
    this.#asked = [];
    for (const asker of askers) asker(index);
    this.#next();
  }

  /** The leader is silent, gone, or does not speak the extension. All waiting reads learn that there is no answer. */
  #fail(): void {
    this.#timer?.cancel();
    this.#connection?.then(
      (connection) => connection.destroy(),
      () => undefined,
    );
    this.#connection = undefined;
    const askers = [...this.#asked, ...this.#waiting];
    this.#asked = [];
    this.#waiting = [];
    for (const asker of askers) asker(undefined);
  }

  #read(reader: MessageReader, bytes: Uint8Array): void {
    const connection = this.#connection;
    try {
      reader.push(bytes);
      while (this.#connection === connection) {
        const message = reader.next();
        if (message === undefined) return;
        this.#message(message);
      }
    } catch {
      this.#fail();
    }
  }

  /** Accepts an answer only from the leader itself, since another node may have its address now (M20). */
  #message({ type, body }: WireMessage): void {
    // A C node does not know the question.
    if (type < EXTENSION_RESPONSE.hello) {
      this.#fail();
      return;
    }
    const response = decodeExtensionResponse(type, body);
    if (response.type === 'hello' && response.nodeId !== this.#leader.id) this.#fail();
    else if (response.type === 'read-index' && response.request === this.#request) {
      this.#answer(logIndex(response.index));
    } else if (response.type === 'failure' && response.request === this.#request) {
      this.#answer(undefined);
    }
  }
}
