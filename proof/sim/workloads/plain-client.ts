import {
  type Clock,
  type Connection,
  type Network,
  SQLITE,
} from '../../../src/common/base/index.ts';
import {
  type ClientRequest,
  type ClientResponse,
  decodeClientResponse,
  encodeClientRequest,
  MessageReader,
  RowSetReader,
} from '../../../src/common/wire/index.ts';
import type { Outcome } from '../checkers/index.ts';

const HANDSHAKE = Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0);
const OPEN_MS = 1_000;
/** Failures after which the statement certainly had no effect (client-protocol.md §10). */
const NO_EFFECT: ReadonlySet<number> = new Set([1, 5, 10_250, 8_202]);

/**
 * A foreign client: one connection in plain dqlite, one request after another, without retries. It is closed when an
 * answer is late.
 */
export class PlainClient {
  readonly #connection: Connection;
  readonly #clock: Pick<Clock, 'after'>;
  readonly #received = new MessageReader();
  /** Numbers of prepared statements, by text. */
  readonly #statements = new Map<string, number>();
  #closed = false;
  #wake: () => void = () => undefined;

  private constructor(connection: Connection, clock: Pick<Clock, 'after'>) {
    this.#connection = connection;
    this.#clock = clock;
    connection.start({
      data: (bytes) => {
        this.#received.push(bytes.slice());
        this.#wake();
      },
      close: () => {
        this.#closed = true;
        this.#wake();
      },
    });
    connection.write(HANDSHAKE);
  }

  /** Returns a client with an open database; undefined if the node is unreachable, refuses, or answers too late. */
  static async open(
    network: Pick<Network, 'dial'>,
    address: string,
    database: string,
    clock: Pick<Clock, 'after'>,
  ): Promise<PlainClient | undefined> {
    let connection: Connection;
    try {
      connection = await network.dial(address, OPEN_MS);
    } catch {
      return undefined;
    }
    const client = new PlainClient(connection, clock);
    const open = { type: 'open', name: database, flags: 0n, vfs: 'volatile' } as const;
    const answer = await client.#request(open, OPEN_MS);
    if (answer?.type === 'db') return client;
    client.close();
    return undefined;
  }

  /** Runs a statement and returns its outcome, as far as the client can know it. */
  async execute(sql: string, limitMs: number): Promise<Outcome> {
    return this.#execute({ type: 'exec-sql', schema: 0, db: 0n, sql, parameters: [] }, limitMs);
  }

  /** Does the same for a statement that is prepared once, as drivers do for those with parameters. */
  async executePrepared(sql: string, parameter: bigint, limitMs: number): Promise<Outcome> {
    let statement = this.#statements.get(sql);
    if (statement === undefined) {
      const answer = await this.#request({ type: 'prepare', schema: 0, db: 0n, sql }, limitMs);
      if (answer?.type !== 'stmt') return answer === undefined ? 'unknown' : 'failed';
      ({ statement } = answer);
      this.#statements.set(sql, statement);
    }
    const parameters = [parameter];
    return this.#execute({ type: 'exec', schema: 0, db: 0, statement, parameters }, limitMs);
  }

  async #execute(request: ClientRequest, limitMs: number): Promise<Outcome> {
    const answer = await this.#request(request, limitMs);
    if (answer === undefined) return 'unknown';
    if (answer.type === 'result') return 'ok';
    if (answer.type !== 'failure') throw new Error(`an answer ${answer.type} to a write`);
    const isCommit = request.type === 'exec-sql' && request.sql === 'COMMIT';
    if (isCommit && answer.code === SQLITE.BUSY_SNAPSHOT) return 'failed';
    return NO_EFFECT.has(answer.code) ? 'failed' : 'unknown';
  }

  /** Returns the first value of the first row; undefined if the server refuses or does not answer. */
  async value(sql: string, limitMs: number): Promise<unknown> {
    const request = { type: 'query-sql', schema: 0, db: 0n, sql, parameters: [] } as const;
    const values: unknown[] = [];
    let answer = await this.#request(request, limitMs);
    // Long rows come in several answers, even if the first one has everything.
    while (answer?.type === 'rows') {
      const reader = new RowSetReader(answer.body);
      for (let row = reader.next(); row !== undefined; row = reader.next()) values.push(row[0]);
      if (reader.end === 'done') return values[0];
      answer = await this.#answer(request, limitMs);
    }
    return undefined;
  }

  close(): void {
    this.#closed = true;
    this.#connection.destroy();
    this.#wake();
  }

  #request(request: ClientRequest, limitMs: number): Promise<ClientResponse | undefined> {
    if (!this.#closed) this.#connection.write(encodeClientRequest(request));
    return this.#answer(request, limitMs);
  }

  async #answer(request: ClientRequest, limitMs: number): Promise<ClientResponse | undefined> {
    const timer = this.#clock.after(limitMs, () => this.close());
    const afterQuery = request.type === 'query-sql';
    for (;;) {
      const message = this.#received.next();
      if (message !== undefined || this.#closed) {
        timer.cancel();
        if (message === undefined) return undefined;
        // The next bytes may overwrite the body.
        const body = message.body.slice();
        return decodeClientResponse(message.type, body, { afterQuery });
      }
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}
