import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { WebSocket } from 'ws';
import { type Client, type Cluster, createClient } from '../../../src/client/index.ts';
import {
  type Clock,
  FLAG_TERMS,
  LIMITS,
  type Limits,
  type LogLevel,
  SERVING,
} from '../../../src/common/base/index.ts';
import { SystemRandom, systemClock, TcpNetwork } from '../../../src/common/platform/index.ts';
import { HttpServer, type HttpServerOptions } from '../../../src/http/index.ts';
import { type SingleNode, startSingleNode } from '../single-node.ts';

/** Made by the build. */
const PAGE = new URL('../../../dist/dashboard/page/', import.meta.url);

/** A clock whose timers a test can fire early. */
export class HastyClock implements Clock {
  readonly #timers = new Set<{ readonly delayMs: number; readonly run: () => void }>();
  readonly now = systemClock.now;
  readonly wallMs = systemClock.wallMs;

  after(delayMs: number, run: () => void): { cancel(): void } {
    const timer = { delayMs, run };
    const real = systemClock.after(delayMs, () => this.#ring(timer));
    this.#timers.add(timer);
    return {
      cancel: () => {
        real.cancel();
        this.#timers.delete(timer);
      },
    };
  }

  #ring(timer: { readonly run: () => void }): void {
    for (const known of this.#timers) {
      if (known !== timer) continue;
      this.#timers.delete(known);
      known.run();
    }
  }

  /** Whether a timer with this delay is waiting. */
  has(delayMs: number): boolean {
    return [...this.#timers].some((timer) => timer.delayMs === delayMs);
  }

  /** Fires all timers with this delay. */
  ring(delayMs: number): void {
    this.later(delayMs)();
  }

  /** Returns a function that fires the timers which have this delay now, unless they are cancelled before. */
  later(delayMs: number): () => void {
    const set = [...this.#timers].filter((timer) => timer.delayMs === delayMs);
    return () => {
      for (const timer of set) this.#ring(timer);
    };
  }
}

// biome-ignore lint/suspicious/noExplicitAny: tests look at whatever came
type Json = any;

export interface Answer {
  readonly status: number;
  readonly json: Json;
}

/** The port of a real node, with functions for tests. */
export class TestPort {
  readonly clock = new HastyClock();
  readonly logged: [LogLevel, string][] = [];
  readonly #node: SingleNode;
  readonly client: Client;
  readonly server: HttpServer;

  private constructor(node: SingleNode, client: Client, server: HttpServer) {
    this.#node = node;
    this.client = client;
    this.server = server;
  }

  static async open(
    address: string,
    options: Partial<HttpServerOptions> = {},
    limits: Partial<Limits> = {},
    nodeLimits: Partial<Limits> = {},
  ): Promise<TestPort> {
    const node = await startSingleNode(address, nodeLimits);
    const client = createClient({
      network: new TcpNetwork(),
      clock: systemClock,
      random: new SystemRandom(),
      servers: [node.listening],
    });
    const place: { port?: TestPort } = {};
    const server = await HttpServer.start({
      address: '127.0.0.1:0',
      secure: undefined,
      database: 'app',
      limits: { ...LIMITS, ...limits },
      clock: {
        ...systemClock,
        after: (delayMs, run) => (place.port?.clock ?? systemClock).after(delayMs, run),
      },
      logger: (level, message) => void place.port?.logged.push([level, message]),
      client: () => client,
      readiness: async () => SERVING,
      whyUnavailable: async () => '',
      measurements: () => Promise.reject(new Error('nothing is measured')),
      names: [],
      pageFile: (name) => readFileSync(new URL(name, PAGE)),
      nodeAddress: () => node.listening,
      tlsFlags: [],
      terms: FLAG_TERMS,
      startingWork: async () => undefined,
      ...options,
    });
    place.port = new TestPort(node, client, server);
    return place.port;
  }

  get cluster(): Cluster {
    return this.client.cluster;
  }

  get url(): string {
    return `http://${this.server.address}`;
  }

  async post(path: string, body: unknown, headers: Record<string, string> = {}): Promise<Answer> {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const response = await fetch(this.url + path, { method: 'POST', body: text, headers });
    return { status: response.status, json: await response.json() };
  }

  /** Runs statements on one stream that ends with them, and returns the result of each. */
  async run(...statements: readonly (string | object)[]): Promise<Json[]> {
    const requests = statements.map((each) => ({
      type: 'execute',
      stmt: typeof each === 'string' ? { sql: each } : each,
    }));
    const { json } = await this.post('/v3/pipeline', {
      requests: [...requests, { type: 'close' }],
    });
    return json.results.slice(0, -1).map((each: Json) => each.response?.result ?? each.error);
  }

  async close(): Promise<void> {
    await this.server.close();
    await this.client.close();
    await this.#node.close();
  }
}

/** A WebSocket client that sends given messages and records the answers. */
export class TestSocket {
  readonly socket: WebSocket;
  readonly #heard: Json[] = [];
  readonly #waiting: (() => void)[] = [];
  #last = 0;

  private constructor(socket: WebSocket) {
    this.socket = socket;
    socket.on('message', (data) => {
      this.#heard.push(JSON.parse(String(data)));
      for (const wake of this.#waiting.splice(0)) wake();
    });
  }

  static async open(url: string, protocol = 'hrana3', options = {}): Promise<TestSocket> {
    const socket = new WebSocket(url.replace('http:', 'ws:'), protocol, options);
    const opened = new TestSocket(socket);
    await once(socket, 'open');
    return opened;
  }

  send(message: unknown): void {
    this.socket.send(typeof message === 'string' ? message : JSON.stringify(message));
  }

  /** Returns the next matching message. */
  async hear(fits: (message: Json) => boolean): Promise<Json> {
    for (;;) {
      const at = this.#heard.findIndex(fits);
      if (at >= 0) return this.#heard.splice(at, 1)[0];
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    }
  }

  async ask(request: object): Promise<Json> {
    const id = ++this.#last;
    this.send({ type: 'request', request_id: id, request });
    const answer = await this.hear((message) => message.request_id === id);
    return answer.response ?? answer.error;
  }

  async closed(): Promise<number> {
    const [code] = await once(this.socket, 'close');
    return Number(code);
  }
}
