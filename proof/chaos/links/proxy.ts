import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import type { Connection, Network } from '../../../src/common/base/index.ts';
import { parseAddress } from '../../../src/common/base/index.ts';
import { openNetwork } from '../../../src/common/platform/index.ts';
import type { LinkTable, Target } from './table.ts';

/** A client's certificate, or only what it trusts; undefined: no TLS. */
export type ClientTls = Parameters<typeof openNetwork>[0];

/** A listener whose connections run over the links of a table. */
export class LinkProxy {
  readonly #server: Server;

  private constructor(server: Server) {
    this.#server = server;
  }

  /** `caller` returns the place from which a connection comes. An unknown connection is refused. */
  static async listen(parts: {
    readonly listen: Target;
    readonly target: Target;
    readonly to: string;
    readonly caller: (socket: Socket) => string | undefined;
    readonly links: LinkTable;
  }): Promise<LinkProxy> {
    const server = createServer({ pauseOnConnect: true, allowHalfOpen: true, noDelay: true });
    server.on('connection', (socket) => {
      const from = parts.caller(socket);
      if (from === undefined) socket.destroy();
      else parts.links.add(from, parts.to, socket, parts.target);
    });
    server.listen({ ...parts.listen, exclusive: true });
    await once(server, 'listening');
    server.on('error', () => undefined);
    // Clients of directed cases are never closed, so their proxies must not keep the process alive.
    server.unref();
    return new LinkProxy(server);
  }

  get port(): number {
    const address = this.#server.address();
    return typeof address === 'object' && address !== null ? address.port : 0;
  }

  close(): void {
    this.#server.close();
  }
}

/** The network of one client of the harness. It reaches each address over a proxy of its own. */
export class ClientNetwork implements Pick<Network, 'dial'> {
  readonly #name: string;
  readonly #links: LinkTable;
  readonly #locate: (address: string) => { readonly place: string; readonly target: Target };
  readonly #proxies = new Map<string, Promise<LinkProxy>>();
  readonly #network: Network;
  readonly #closed: () => void;

  constructor(
    name: string,
    links: LinkTable,
    locate: (address: string) => { readonly place: string; readonly target: Target },
    closed: () => void,
    tls: ClientTls,
  ) {
    this.#network = openNetwork(tls);
    this.#name = name;
    this.#closed = closed;
    this.#links = links;
    this.#locate = locate;
  }

  async dial(address: string, timeoutMs: number): Promise<Connection> {
    let proxy = this.#proxies.get(address);
    if (proxy === undefined) {
      const { place, target } = this.#locate(address);
      proxy = LinkProxy.listen({
        listen: { host: '127.0.0.1', port: 0 },
        target,
        to: place,
        caller: () => this.#name,
        links: this.#links,
      });
      this.#proxies.set(address, proxy);
    }
    return this.#network.dial(`127.0.0.1:${(await proxy).port}`, timeoutMs);
  }

  async close(): Promise<void> {
    this.#closed();
    for (const proxy of this.#proxies.values()) (await proxy).close();
  }
}

/** The network of the harness itself, which goes directly to the nodes, whatever the links are like. */
export class DirectNetwork implements Pick<Network, 'dial'> {
  readonly #network: Network;
  readonly #locate: (address: string) => { readonly target: Target };

  constructor(locate: (address: string) => { readonly target: Target }, tls: ClientTls) {
    this.#network = openNetwork(tls);
    this.#locate = locate;
  }

  dial(address: string, timeoutMs: number): Promise<Connection> {
    const { host, port } = this.#locate(address).target;
    return this.#network.dial(`${host}:${port}`, timeoutMs);
  }
}

/** Returns the target HOST:PORT. */
export function targetOf(address: string): Target {
  return parseAddress(address);
}
