import {
  type Connection,
  type ConnectionEvents,
  LIMITS,
  type Limits,
} from '../../src/common/base/index.ts';
import { digestOf } from '../../src/common/migration-rules/index.ts';
import { sha256 } from '../../src/common/platform/index.ts';
import {
  decodeClientResponse,
  decodeExtensionResponse,
  HELLO,
  isExtensionRequest,
  MessageReader,
} from '../../src/common/wire/index.ts';
import { Server, type TokenSource } from '../../src/core/server/index.ts';
import { TestClock } from '../fakes/test-clock.ts';
import { encodeRequest, type SentRequest } from './batches.ts';
import { FakeNode } from './fake-node.ts';
import { HELLO_WORD, settle } from './session-harness.ts';

/** An accepted connection whose client the test plays. It stays open after the server's `end`, as a client may keep it. */
export class PlayedConnection implements Connection {
  readonly remoteAddress: string;
  readonly isAnonymous: boolean;
  readonly bufferedBytes = 0;
  state: 'open' | 'ended' | 'destroyed' = 'open';
  readonly #reader = new MessageReader();
  #events: ConnectionEvents | undefined;

  constructor(host: string, isAnonymous: boolean) {
    this.remoteAddress = `${host}:1`;
    this.isAnonymous = isAnonymous;
  }

  start(events: ConnectionEvents): void {
    this.#events = events;
  }
  write(bytes: Uint8Array): void {
    if (this.state === 'open') this.#reader.push(bytes);
  }
  writeAll(chunks: readonly Uint8Array[]): void {
    for (const chunk of chunks) this.write(chunk);
  }
  pause(): void {}
  resume(): void {}
  end(): void {
    if (this.state === 'open') this.state = 'ended';
  }
  destroy(): void {
    if (this.state === 'destroyed') return;
    this.state = 'destroyed';
    this.#events?.close();
  }

  receive(bytes: Uint8Array): void {
    if (this.state === 'open') this.#events?.data(bytes);
  }

  ask(request: SentRequest): string[] {
    this.receive(encodeRequest(request));
    return this.answers();
  }

  /** Returns the types of the messages since the last call, and for a failure "failure CODE". */
  answers(): string[] {
    const all: string[] = [];
    for (let next = this.#reader.next(); next !== undefined; next = this.#reader.next()) {
      const { type, body } = next;
      const answer = isExtensionRequest(type)
        ? decodeExtensionResponse(type, body)
        : decodeClientResponse(type, body, {});
      all.push(answer.type === 'failure' ? `failure ${answer.code}` : answer.type);
    }
    return all;
  }
}

/** A server on a fake node. Each text in `valid` is a token of that name for all databases. */
export class TokenServer implements TokenSource {
  readonly node = new FakeNode();
  readonly clock = new TestClock();
  readonly valid = new Set<string>();
  readonly log: string[] = [];
  readonly server: Server;
  hasLeader = true;
  lookups = 0;
  peers = 0;

  constructor(limits: Partial<Limits> = {}) {
    this.server = new Server({
      services: this.node,
      hash: sha256,
      limits: { ...LIMITS, ...limits },
      dqliteReads: 'linearizable',
      logger: (level, message, fields) =>
        this.log.push(`${level} ${message} ${JSON.stringify(fields)}`),
      clock: this.clock,
      acceptRaft: () => this.peers++,
      tokens: this,
    });
  }

  async find(text: string): ReturnType<TokenSource['find']> {
    this.lookups++;
    if (!this.hasLeader) throw new Error('no leader');
    const stored = { name: text, digest: digestOf(text), databases: '*', readOnly: false };
    return this.valid.has(text) ? stored : undefined;
  }

  revokedAmong(texts: readonly string[]): Promise<readonly string[]> {
    // Without a leader, the answer never comes.
    return this.hasLeader ? this.revokedOnReplica(texts) : new Promise(() => undefined);
  }

  async revokedOnReplica(texts: readonly string[]): Promise<readonly string[]> {
    return texts.filter((text) => !this.valid.has(text));
  }

  accept(host = 'client', isAnonymous = true): PlayedConnection {
    const connection = new PlayedConnection(host, isAnonymous);
    this.server.accept(connection);
    return connection;
  }

  /** Returns a connection that has sent a token, and the first answer to that. */
  async signIn(token: string): Promise<[PlayedConnection, string]> {
    const connection = this.accept();
    connection.receive(HELLO_WORD);
    connection.receive(encodeRequest({ ...HELLO, token }));
    await settle();
    return [connection, connection.answers()[0]];
  }
}
