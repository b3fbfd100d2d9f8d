import { once } from 'node:events';
import { request } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { eventually } from '../processes/processes.ts';
import type { Program } from '../processes/program.ts';
import type { Host } from './host.ts';

const APPLICATION = fileURLToPath(new URL('application.mjs', import.meta.url));

/** Far more than a node sends to another while a test looks for the way of one request. */
const MARKER_BYTES = 200_000;

type Rows = readonly Readonly<Record<string, unknown>>[];

let started = 0;

/** A running `application.mjs`. Its methods reject with the `code`, `message` and `outcome` of the application's error. */
export class Application {
  readonly host: Host;
  readonly program: Program;
  readonly #socket: string;

  private constructor(host: Host, env: NodeJS.ProcessEnv, options: object) {
    this.host = host;
    this.#socket = join(host.directory, `application-${++started}.socket`);
    this.program = host.start([APPLICATION, this.#socket, JSON.stringify(options)], env);
  }

  /** Starts an application, and waits until its `openDatabase` has resolved. */
  static open(host: Host, env: NodeJS.ProcessEnv, options: object = {}): Promise<Application> {
    return new Application(host, env, { name: 'app', ...options }).#serving();
  }

  /** Starts an application that calls `connect`, with the certificate and key that `env` names. */
  static connect(host: Host, servers: string, env: NodeJS.ProcessEnv): Promise<Application> {
    return new Application(host, env, { servers: servers.split(','), database: 'app' }).#serving();
  }

  query(sql: string, args: readonly unknown[] = []): Promise<Rows> {
    return this.#ask('/query', sql, args);
  }

  execute(sql: string, args: readonly unknown[] = [], options?: object): Promise<unknown> {
    return this.#ask('/query', sql, args, options);
  }

  /** Runs a statement in an interactive transaction. */
  transaction(sql: string, args: readonly unknown[] = []): Promise<Rows> {
    return this.#ask('/transaction', sql, args);
  }

  /** Reads the data of the embedded node, and never asks another. */
  local(sql: string): Promise<Rows> {
    return this.#ask('/local', sql, []);
  }

  /** Sends a large write, and returns the name of the one among `hosts` to which its bytes went: the leader, or a relay. */
  async firstHopAmong(hosts: readonly Host[]): Promise<string> {
    await this.execute('create table if not exists marker (bytes)');
    // A connection that closes meanwhile spoils the count.
    return await eventually('a write that takes one way', async () => {
      const before = hosts.map((host) => this.host.bytesSentTo(host));
      await this.execute('insert into marker values (length(?))', ['x'.repeat(MARKER_BYTES)]);
      const receivers = hosts.filter(
        (host, at) => this.host.bytesSentTo(host) - before[at] >= MARKER_BYTES,
      );
      return receivers.length === 1 ? receivers[0].name : undefined;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.program.stop('SIGKILL');
  }

  async #serving(): Promise<this> {
    await this.program.says('serves');
    return this;
  }

  async #ask(path: string, sql: string, args: readonly unknown[], options?: object): Promise<Rows> {
    const sent = request({ socketPath: this.#socket, path, method: 'POST', agent: false });
    sent.end(JSON.stringify({ sql, args, options }));
    const [response] = await once(sent, 'response');
    const { rows, error } = (await json(response)) as { rows: Rows; error?: { message: string } };
    if (error !== undefined) throw Object.assign(new Error(error.message), error);
    return rows;
  }
}
