import {
  type Connection,
  type NodeId,
  sameAddress,
  settingNamed,
} from '../../../common/base/index.ts';
import type { RelayRequest } from '../../../common/wire/index.ts';
import { Relay, type RelayHost } from './relay.ts';
import {
  ALREADY_RELAYED,
  type Asker,
  cannotRelay,
  type RelayContext,
  type Request,
} from './relay-context.ts';
import { RelayedConnection } from './relayed-connection.ts';

const NO_TOKENS = cannotRelay(
  `it does not accept tokens: start it with ${settingNamed('--accept-tokens', 'acceptTokens: true')}`,
);

export interface RelayRequestsHost extends RelayHost {
  /** Serves a connection as if the listener had just accepted it. */
  accept(connection: Connection): void;
  /** Ends the connections that a node relays to this one, as a shutdown would. */
  dismissRelayedBy(id: NodeId, graceMs: number): void;
}

/** Answers the three requests about relays: a client's as its relay, and the two of a relay as the member behind it. */
export class RelayRequests {
  readonly relay: Relay;
  readonly #context: RelayContext;
  readonly #host: RelayRequestsHost;

  constructor(context: RelayContext, host: RelayRequestsHost) {
    this.relay = new Relay(context, host);
    this.#context = context;
    this.#host = host;
  }

  /** The caller has checked the asker's rights. */
  async answer(asker: Asker, request: RelayRequest): Promise<void> {
    if (request.type === 'relayed') this.#adopt(asker, request);
    else if (request.type === 'recall') {
      this.#host.dismissRelayedBy(request.by, request.graceMs);
      asker.accept();
      asker.connection.end();
    } else if (sameAddress(request.address, this.#context.services.status().address)) {
      // A forwarded port or a load balancer has led the client to the very node that it wants.
      this.#startAgain(asker, asker.connection);
    } else await this.relay.serve(asker, request.address);
  }

  /** Drops the relay's rights before any byte of its client is read (S23). */
  #adopt(relay: Asker, request: Request<'relayed'>): void {
    if (relay.connection.relay !== undefined) relay.refuse(ALREADY_RELAYED);
    else if (request.isAnonymous && !this.#context.acceptsAnonymous) relay.refuse(NO_TOKENS);
    else this.#startAgain(relay, new RelayedConnection(relay.connection, request, relay.name));
  }

  #startAgain(asker: Asker, connection: Connection): void {
    asker.accept();
    asker.release();
    this.#host.accept(connection);
  }
}
