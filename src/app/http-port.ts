import type { Client } from '../client/index.ts';
import {
  LIMITS,
  type Logger,
  notReady,
  QuorateError,
  type Readiness,
  termsOf,
  tlsPlaceholders,
} from '../common/base/index.ts';
import type { NodeMeasurements } from '../common/metrics/index.ts';
import { type LiveCredentials, systemClock } from '../common/platform/index.ts';
import { promptReadiness } from '../health/index.ts';
import { shippedFile } from '../host/index.ts';
import type { HttpServer } from '../http/index.ts';
import type { QuorateNode, StartOptions } from './options.ts';
import { startingWork } from './start/starting-answer.ts';

export interface ServedNode extends Pick<QuorateNode, 'address' | 'readiness'> {
  /** A separate client for HTTP requests, so that they do not count against the application's limit of open calls. */
  readonly client: Client;
  /** See `MemberReadiness`. */
  whyUnavailable(readiness: Readiness): Promise<string>;
}

/** Time limit of the readiness check, after which the node counts as too busy. Load balancers often wait 1 s. */
const READINESS_TIMEOUT_MS = 500;
const STARTING = 'the node is starting';

/** The node's HTTP server. It listens before the node starts, so a port in use fails the start before any write. */
export class HttpPort {
  #server: HttpServer | undefined;
  #served: ServedNode | undefined;
  #isStopping = false;
  readonly #nodeReadiness = promptReadiness(systemClock, READINESS_TIMEOUT_MS, () =>
    this.#node.readiness(),
  );

  /** Opens the port; undefined = the options ask for none. Throws ADDRESS_IN_USE, CANNOT_LISTEN, BAD_CERTIFICATE. */
  static async open(
    options: StartOptions,
    tls: LiveCredentials | undefined,
    logger: Logger,
    measurements: () => Promise<NodeMeasurements>,
  ): Promise<HttpPort | undefined> {
    const { http, limits } = options;
    if (http === undefined) return undefined;
    const port = new HttpPort();
    // The import is dynamic, so that programs without an HTTP port never load the HTTP server's code.
    const httpModule = await import('../http/index.ts');
    port.#server = await httpModule.HttpServer.start({
      ...http,
      secure: tls?.current.options,
      onTlsServer: (server, verifiesClients) => tls?.serve(server, verifiesClients),
      limits: { ...LIMITS, ...limits },
      clock: systemClock,
      logger,
      client: () => port.#node.client,
      nodeAddress: () => port.#node.address,
      tlsFlags: tlsPlaceholders(options.tls),
      terms: termsOf(options),
      startingWork: (address) => startingWork(address, tls),
      pageFile: (name) => shippedFile(`../dashboard/page/${name}`),
      readiness: () => port.#readiness(),
      whyUnavailable: (readiness) => port.#node.whyUnavailable(readiness),
      measurements,
      names: [http.address, options.address, http.url ?? ''],
    });
    return port;
  }

  serve(node: ServedNode): void {
    this.#served = node;
  }

  setTokens(tokens: readonly string[]): void {
    this.#server?.setTokens(tokens);
  }

  get #node(): ServedNode {
    if (this.#served !== undefined) return this.#served;
    throw new QuorateError('NODE_STARTING', STARTING, { retryable: true, outcome: 'rolled-back' });
  }

  async #readiness(): Promise<Readiness> {
    if (this.#served === undefined) return notReady(STARTING);
    if (this.#isStopping) return notReady('the node is stopping');
    return await this.#nodeReadiness();
  }

  /**
   * Closes the port after its requests are answered. While the client closes, it refuses new work and lets open
   * transactions continue. Those may need new connections, so the port stays open until then.
   */
  async drain(graceMs: number): Promise<void> {
    this.#isStopping = true;
    await this.#served?.client.close({ graceMs });
    await this.#server?.drain();
    await this.close();
  }

  async close(): Promise<void> {
    await this.#server?.close();
  }
}
