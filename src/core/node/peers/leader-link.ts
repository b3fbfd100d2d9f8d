import { type Connection, logIndex, type Timer } from '../../../common/base/index.ts';
import { NO_TERM, type Proof } from '../../../common/paths/index.ts';
import {
  decodeExtensionResponse,
  EXTENSION_RESPONSE,
  EXTENSION_VERSION,
  encodeExtensionRequest,
  startProtocol,
  type WireMessage,
} from '../../../common/wire/index.ts';
import type { NodeContext } from '../context.ts';
import type { LeaderHint } from '../contract.ts';
import type { ProofCallback } from '../read-rounds.ts';

/**
 * Fetches read indexes from the leader over one connection (docs/spec/protocol-extension.md, Read index). One request
 * is in flight at a time, and it serves every read that arrived before it was sent.
 */
export class LeaderLink {
  readonly #node: NodeContext;
  #leader: LeaderHint = { id: 0n, address: '' };
  #connection: Promise<Connection> | undefined;
  #request = 0;
  #asked: ProofCallback[] = [];
  #waiting: ProofCallback[] = [];
  #timer: Timer | undefined;

  constructor(node: NodeContext) {
    this.#node = node;
  }

  get isAsking(): boolean {
    return this.#asked.length > 0;
  }

  ask(leader: LeaderHint, asker: ProofCallback): void {
    if (this.#node.stopping) {
      asker(undefined);
      return;
    }
    this.follow(leader);
    this.#waiting.push(asker);
    this.#next();
  }

  /** Gives up the questions to any other node, since a former leader may never answer them. */
  follow(leader: LeaderHint): void {
    if (leader.id === this.#leader.id && leader.address === this.#leader.address) return;
    this.#leader = leader;
    this.fail();
  }

  #next(): void {
    if (this.#asked.length > 0 || this.#waiting.length === 0) return;
    this.#asked = this.#waiting;
    this.#waiting = [];
    const timeoutMs = 2 * this.#node.timers.electionTimeoutMs;
    const deadlineMs = Math.max(1, Math.floor(timeoutMs));
    const request = ++this.#request;
    const question = encodeExtensionRequest({ type: 'read-index', request, deadlineMs });
    this.#timer = this.#node.options.clock.after(timeoutMs, () => this.fail());
    this.#connection ??= this.#connect(timeoutMs);
    this.#connection.then(
      (connection) => connection.write(question),
      () => undefined,
    );
  }

  #connect(timeoutMs: number): Promise<Connection> {
    const read = (message: WireMessage): void => {
      if (this.#connection === opened) this.#message(message);
    };
    const ended = (): void => {
      if (this.#connection === opened) this.fail();
    };
    const hello = encodeExtensionRequest({ type: 'hello', version: EXTENSION_VERSION });
    const dialled = this.#node.options.network.dial(this.#leader.address, timeoutMs);
    const opened = dialled.then((connection) => {
      startProtocol(connection, [hello], read, ended);
      return connection;
    });
    opened.catch(ended);
    return opened;
  }

  #answer(proof: Proof | undefined): void {
    this.#timer?.cancel();
    for (const asker of this.#asked.splice(0)) asker(proof);
    this.#next();
  }

  /** Closes the connection and answers all waiting reads with undefined. */
  fail(): void {
    this.#timer?.cancel();
    this.#connection?.then(
      (connection) => connection.destroy(),
      () => undefined,
    );
    this.#connection = undefined;
    const askers = [...this.#asked.splice(0), ...this.#waiting.splice(0)];
    for (const asker of askers) asker(undefined);
  }

  /** Accepts an answer only from the leader itself, since another node may have its address now (M20). */
  #message({ type, body }: WireMessage): void {
    // A standard dqlite response means a C node, which does not support read-index requests.
    if (type < EXTENSION_RESPONSE.hello) {
      this.fail();
      return;
    }
    const response = decodeExtensionResponse(type, body);
    if (response.type === 'hello' && response.nodeId !== this.#leader.id) this.fail();
    else if (response.type === 'read-index' && response.request === this.#request) {
      this.#answer({ term: NO_TERM, index: logIndex(response.index) });
    } else if (response.type === 'failure' && response.request === this.#request) {
      this.#answer(undefined);
    }
  }
}
