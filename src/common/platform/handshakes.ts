import type { Socket } from 'node:net';
import { addressOf } from './tcp-connection.ts';

/** Number of aborted handshakes in a row that is reported. Fewer may just be members probing the port. */
const HANG_UPS = 10;

/** Connections that have not shown a certificate yet. Anybody can open these, so their number is bounded. */
export class Handshakes {
  readonly #most: number;
  /** Raw sockets by remote address, oldest first. Needed because a TLS socket does not expose its raw socket. */
  readonly #sockets = new Map<string, Socket>();

  /** By host: number of hang-ups since one of its connections was accepted. */
  readonly #hangUps = new Map<string, number>();

  constructor(most: number) {
    this.#most = most;
  }

  /** Adds a connection. If there are too many, the oldest one is ended, since members finish within milliseconds. */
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

  /** Records a hang-up. Returns whether all recent connections from this host hung up without being accepted. */
  hungUp(socket: Socket): boolean {
    const host = socket.remoteAddress ?? '';
    if (this.#hangUps.size >= this.#most) this.#hangUps.clear();
    const count = (this.#hangUps.get(host) ?? 0) + 1;
    this.#hangUps.set(host, count);
    return count >= HANG_UPS;
  }

  /** Destroys the sockets that are still in their handshake, because they have no other owner. */
  close(): void {
    for (const socket of this.#sockets.values()) socket.destroy();
  }
}
