import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createConnection, createServer, type Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import type { QuorateNode } from '../../../dist/index.js';
import { eventually, freePort } from './processes.ts';

export const [CERT, KEY] = ['crt', 'key'].map((ending) =>
  fileURLToPath(new URL(`../../../testdata/tls/shared.${ending}`, import.meta.url)),
);
export const TLS = { cert: readFileSync(CERT), key: readFileSync(KEY) };
export const TLS_FLAGS = ['--cert', CERT, '--key', KEY];
/** For `expect.poll` on a busy machine. */
export const SOON = { timeout: 90_000, interval: 250 };

export async function freeAddress(): Promise<string> {
  return `127.0.0.1:${await freePort()}`;
}

/** Waits until a replica reports that it forwards its reads, with this text in the reason. */
export async function untilForwarding(replica: QuorateNode, reason: string): Promise<void> {
  await eventually(`the reason "${reason}"`, async () => {
    const report = (await replica.status()).replica;
    if (report?.state === 'forwarding' && report.reason.includes(reason)) return true;
    throw new Error(JSON.stringify(report));
  });
}

/** Stands before a replica's port. While it blocks, the replica reaches the members, but gets no log from them. */
export class Firewall {
  /** The options of the replica behind it. */
  readonly place: { readonly address: string; readonly bind: string };
  readonly #port: number;
  readonly #target: number;
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer({ noDelay: true }, (socket) => this.#relay(socket));

  private constructor(port: number, target: number) {
    this.#port = port;
    this.#target = target;
    this.place = { address: `127.0.0.1:${port}`, bind: `127.0.0.1:${target}` };
  }

  static async blocking(): Promise<Firewall> {
    return new Firewall(await freePort(), await freePort());
  }

  async allow(): Promise<void> {
    await once(this.#server.listen(this.#port, '127.0.0.1'), 'listening');
  }

  block(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
    this.#sockets.clear();
  }

  #relay(outer: Socket): void {
    const inner = createConnection({ host: '127.0.0.1', port: this.#target, noDelay: true });
    this.#sockets.add(outer).add(inner);
    outer.on('error', () => inner.destroy()).pipe(inner);
    inner.on('error', () => outer.destroy()).pipe(outer);
  }
}
