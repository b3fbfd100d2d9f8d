import {
  type Connection,
  codeOf,
  type Deadlines,
  LIMITS,
  messageOf,
  type Network,
  QuorateError,
  sameAddress,
} from '../../common/base/index.ts';
import { Call } from '../call.ts';
import { closedError, NotAnswered } from '../call-errors.ts';
import { ExtensionLink, NotSupported } from './extension-link.ts';
import type { ClientIdentity, Link, LinkEvents } from './link.ts';
import { PlainLink } from './plain-link.ts';
import { OTHER_PROTOCOL } from './search-failures.ts';

/** Time limit for the Hello handshake, which C dqlite 1.11 never answers (client-protocol.md §8.3). */
const HELLO_MS = 1_000;
const DIAL_MS = 5_000;
/** Time limit for a Hello with a token, which the node may have to look up at its leader. */
const TOKEN_MS = 6_000;

/** The node in this process, which is reached without the network. */
export interface LocalServer {
  /** The address that the node advertises. */
  readonly address: string;
  dial(): Promise<Connection>;
}

export interface LinkPoolOptions extends ClientIdentity {
  readonly network: Pick<Network, 'dial'>;
  readonly deadlines: Deadlines;
  readonly localServer?: LocalServer | undefined;
}

/** Keeps one connection to each node, opened when it is first needed and again after it was lost. */
export class LinkPool {
  readonly #options: LinkPoolOptions;
  readonly #links = new Map<string, Promise<Link>>();
  readonly #open = new Map<string, Link>();
  /** Connections whose Hello is not answered yet. */
  readonly #opening = new Set<Link>();
  readonly #events: LinkEvents;
  #closed = false;

  constructor(options: LinkPoolOptions, events: LinkEvents) {
    this.#options = options;
    this.#events = events;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Whether the client presents a token. Plain dqlite cannot carry one, so such a client never uses it. */
  get hasToken(): boolean {
    return this.#options.token !== undefined;
  }

  /** The open connection to an address, if there is one. */
  ready(address: string): Link | undefined {
    const link = this.#open.get(address);
    return link?.closed ? undefined : link;
  }

  /** Returns the connection to an address, opening it if needed. Throws NotAnswered on failure, timeout or abort. */
  get(address: string, call: Call): Promise<Link> {
    if (this.#closed) return Promise.reject(closedError('client'));
    if (this.#open.get(address)?.closed) {
      this.#open.delete(address);
      this.#links.delete(address);
    }
    let link = this.#links.get(address);
    if (link === undefined) {
      link = this.#connect(address);
      this.#links.set(address, link);
      link.catch(() => this.#links.delete(address));
    }
    return call.race(link);
  }

  async #connect(address: string): Promise<Link> {
    const link = await this.#negotiate(address).catch((error: unknown) => {
      const reason = codeOf(error) === 'MALFORMED' ? OTHER_PROTOCOL : messageOf(error);
      throw new NotAnswered(`cannot reach ${address}: ${reason}`, false, undefined, error);
    });
    if (this.#closed) {
      link.destroy();
      throw closedError('client');
    }
    if (link.closed) throw new NotAnswered(`${address} closed the connection`, false);
    this.#open.set(address, link);
    return link;
  }

  async #negotiate(address: string): Promise<Link> {
    const { deadlines } = this.#options;
    const { clock } = deadlines;
    const hello = new ExtensionLink(
      await this.#dial(address),
      address,
      clock,
      this.#events,
      this.#options,
    );
    const forget = (): unknown => this.#opening.delete(hello);
    hello.opened.then(forget, forget);
    this.#opening.add(hello);
    if (this.#closed) hello.destroy(closedError('client'));
    if (this.hasToken) return this.#authenticated(address, hello);
    const call = new Call(deadlines, HELLO_MS);
    try {
      return await call.race(hello.opened);
    } catch (error) {
      if (error instanceof NotSupported) return await this.#plain(address, false);
      if (call.ended === undefined) throw error;
    } finally {
      call.finish();
    }
    return this.#unanswered(address, hello);
  }

  async #authenticated(address: string, hello: ExtensionLink): Promise<Link> {
    const call = new Call(this.#options.deadlines, TOKEN_MS);
    try {
      return await call.race(hello.opened);
    } catch (error) {
      hello.destroy();
      if (!(error instanceof NotSupported)) throw error;
      const text = `${address} does not accept tokens, because it runs C dqlite or an older release of Quorate: upgrade that node, or connect without a token`;
      throw new QuorateError('NOT_SUPPORTED', text);
    } finally {
      call.finish();
    }
  }

  async #plain(address: string, old: boolean): Promise<PlainLink> {
    const node = { address, old, dial: (call: Call) => this.dialWithin(address, call) };
    return new PlainLink(
      node,
      await this.#dial(address),
      this.#events,
      this.#options.deadlines.clock,
    );
  }

  /**
   * Handles a node that has not answered the Hello handshake: it is C dqlite 1.11, or a busy Quorate node. A Quorate
   * node must not be used with the original protocol, which cannot carry the application's schema version (M16). So
   * this sends a request that only 1.11 accepts, and keeps waiting for the answer to Hello if the node refuses it.
   */
  async #unanswered(address: string, hello: ExtensionLink): Promise<Link> {
    const call = new Call(this.#options.deadlines, DIAL_MS);
    let old: PlainLink | undefined;
    let link: Link | undefined;
    try {
      old = await this.#plain(address, true);
      const isOld = await call.race(Promise.race([hello.opened, old.acceptsInvalidRequest(call)]));
      link = isOld === true ? old : await call.race(hello.opened);
      return link;
    } catch (error) {
      if (error instanceof NotSupported) return await this.#plain(address, false);
      throw error;
    } finally {
      call.finish();
      if (link !== old) old?.destroy();
      if (link !== hello) hello.destroy();
    }
  }

  /** Opens a raw connection to an address, for plain dqlite. No handshake is sent. Throws FORBIDDEN with a token. */
  dial(address: string): Promise<Connection> {
    if (!this.hasToken) return this.#dial(address);
    throw new QuorateError(
      'FORBIDDEN',
      "a token cannot download a database or manage the cluster's members: connect with a certificate instead (tls.cert and tls.key, or --cert and --key)",
    );
  }

  #dial(address: string): Promise<Connection> {
    const { network, localServer } = this.#options;
    if (localServer !== undefined && sameAddress(localServer.address, address))
      return localServer.dial();
    return network.dial(address, Math.min(DIAL_MS, LIMITS.handshakeMs));
  }

  /** Like `dial`, but throws NotAnswered on failure, timeout or abort. A connection that opens too late is closed. */
  async dialWithin(address: string, call: Call): Promise<Connection> {
    call.check();
    const dialled = this.dial(address);
    try {
      return await call.race(dialled);
    } catch (error) {
      if (!(error instanceof NotAnswered)) {
        throw new NotAnswered(`cannot reach ${address}`, false, undefined, error);
      }
      dialled.then((connection) => connection.destroy()).catch(() => undefined);
      throw error;
    }
  }

  close(): void {
    this.#closed = true;
    for (const link of [...this.#open.values(), ...this.#opening])
      link.destroy(closedError('client'));
    this.#open.clear();
    this.#links.clear();
  }
}
