import type { Socket } from 'node:net';
import { BoundedCache } from '../../base/index.ts';
import { addressOf } from '../network/tcp-connection.ts';

/** A host is reported after aborting this many TLS handshakes in a row. Fewer may be a member probing the port. */
const HANG_UPS = 10;

/** Connections that have not shown a certificate yet. Anybody can open these, so their number is bounded. */
export class Handshakes {
  readonly #most: number;
  /** Raw sockets by remote address, oldest first. Needed because a TLS socket does not expose its raw socket. */
  readonly #sockets = new Map<string, Socket>();

  /** For each remote host, the number of TLS handshakes that it has aborted since its last successful one. */
  readonly #hangUps: BoundedCache<string, number>;

  constructor(most: number) {
    this.#most = most;
    this.#hangUps = new BoundedCache(most);
  }

  /** Tracks a new handshake. At the limit, drops the oldest, since a genuine peer finishes within milliseconds. */
  begin(socket: Socket): void {
    const address = addressOf(socket);
    if (this.#sockets.size >= this.#most) {
      const [first] = this.#sockets.keys();
      this.#sockets.get(first)?.destroy();
      this.#sockets.delete(first);
    }
    this.#sockets.set(address, socket);
    socket.once('close', () => {
      if (this.#sockets.get(address) === socket) this.#sockets.delete(address);
    });
  }

  /** Records a completed handshake. `socket` is the TLS socket. */
  succeeded(socket: Socket): void {
    this.#sockets.delete(addressOf(socket));
    this.#hangUps.delete(socket.remoteAddress ?? '');
  }

  /** Records that a client aborted its TLS handshake. Returns true if its host has done so too often in a row. */
  hungUp(socket: Socket): boolean {
    const host = socket.remoteAddress ?? '';
    const count = (this.#hangUps.get(host) ?? 0) + 1;
    this.#hangUps.set(host, count);
    return count >= HANG_UPS;
  }

  /** Destroys the sockets that are still in their handshake, because they have no other owner. */
  close(): void {
    for (const socket of this.#sockets.values()) socket.destroy();
  }
}
