import type { Server, TLSSocket } from 'node:tls';
import { QuorateError } from '../../base/index.ts';
import { performance } from '../timers/real-timers.ts';
import { Credentials } from './credentials.ts';
import type { TlsOptions, TlsTrust } from './tls-options.ts';

/** Longer than any TLS handshake may take. */
const HANDSHAKE_MS_MAX = 60_000;

/**
 * The TLS credentials of a running node, which can be replaced. New connections use the new ones. Open connections
 * stay, unless their peer is no longer trusted: otherwise a leaked key would work for as long as its connection lasts.
 */
export class LiveCredentials {
  #current: Credentials;
  readonly #servers = new Set<Server>();
  /** Open connections whose peer has shown a certificate. */
  readonly #sockets = new Set<TLSSocket>();
  /** When a certificate or CA last lost its trust. */
  #revokedAt = Number.NEGATIVE_INFINITY;

  /** Throws QuorateError BAD_CERTIFICATE. */
  constructor(options: TlsOptions | TlsTrust) {
    this.#current = new Credentials(options);
  }

  get current(): Credentials {
    return this.#current;
  }

  /** Returns credentials that can replace the current ones without cutting this node off. Throws BAD_CERTIFICATE. */
  check(options: TlsOptions | TlsTrust): Credentials {
    const next = new Credentials(options);
    const refuse = (why: string): QuorateError =>
      new QuorateError('BAD_CERTIFICATE', `the new certificate ${why}`);
    const time = (ms: number): string => new Date(ms).toISOString();
    if (Date.now() >= next.validTo) throw refuse(`expired at ${time(next.validTo)}`);
    if (Date.now() < next.validFrom) throw refuse(`is not valid before ${time(next.validFrom)}`);
    if (this.#current.trustsItself && !next.trustsItself) {
      throw refuse(
        'is not trusted by tls.ca (--ca, QUORATE_CA): add the certificate or its CA to tls.ca on all nodes',
      );
    }
    return next;
  }

  replace(next: Credentials): void {
    const revokes = !next.trustsAllOf(this.#current);
    this.#current = next;
    for (const server of this.#servers) server.setSecureContext(next.options);
    if (!revokes) return;
    this.#revokedAt = performance.now();
    for (const socket of this.#sockets) this.#closeIfRevoked(socket);
  }

  /** Keeps the credentials of a server up to date, until the returned function is called. */
  serve(server: Server, verifiesClients: boolean): () => void {
    server.setSecureContext(this.#current.options);
    if (verifiesClients) server.on('secureConnection', (socket) => this.watch(socket));
    this.#servers.add(server);
    return () => this.#servers.delete(server);
  }

  /** Closes an established connection as soon as its peer is no longer trusted. */
  watch(socket: TLSSocket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    // Its handshake may have begun before the credentials were replaced.
    if (performance.now() - this.#revokedAt < HANDSHAKE_MS_MAX) this.#closeIfRevoked(socket);
  }

  #closeIfRevoked(socket: TLSSocket): void {
    if (!this.#current.trustsPeer(socket)) socket.destroy();
  }
}
