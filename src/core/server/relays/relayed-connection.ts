import {
  type Connection,
  type ConnectionEvents,
  type NodeId,
  printable,
} from '../../../common/base/index.ts';
import { CLIENT_NAME_MAX } from '../session-context.ts';
import type { Request } from './relay-context.ts';

/** The connection from a relay, with the address and certificate of its client in place of the relay's own. */
export class RelayedConnection implements Connection {
  readonly remoteAddress: string;
  readonly certificate: string | undefined;
  readonly isAnonymous: boolean;
  readonly relay: { readonly id: NodeId; readonly name: string };
  readonly #inner: Connection;

  /** `relayName` is for the log, since anybody who has a certificate can vouch for a client. */
  constructor(inner: Connection, request: Request<'relayed'>, relayName: string) {
    this.#inner = inner;
    this.remoteAddress = printable(request.remoteAddress.slice(0, CLIENT_NAME_MAX));
    this.certificate = request.certificate.slice(0, CLIENT_NAME_MAX) || undefined;
    this.isAnonymous = request.isAnonymous;
    this.relay = { id: request.by, name: relayName };
  }

  get bufferedBytes(): number {
    return this.#inner.bufferedBytes;
  }

  start(events: ConnectionEvents): void {
    this.#inner.start(events);
  }

  write(bytes: Uint8Array): void {
    this.#inner.write(bytes);
  }

  writeAll(chunks: readonly Uint8Array[]): void {
    this.#inner.writeAll(chunks);
  }

  pause(): void {
    this.#inner.pause();
  }

  resume(): void {
    this.#inner.resume();
  }

  end(): void {
    this.#inner.end();
  }

  destroy(reason?: Error): void {
    this.#inner.destroy(reason);
  }
}
