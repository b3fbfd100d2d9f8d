import { readFileSync } from 'node:fs';
import process from 'node:process';
import { afterEach, describe, expect, test } from 'vitest';
import {
  type Connection,
  type ConnectionEvents,
  type Listener,
  type Network,
  parseAddress,
  utf8,
} from '../../base/index.ts';
import { openNetwork } from '../tls/tls.ts';
import { TcpNetwork } from './tcp.ts';

/** Time limit of a dial that must not time out, even on a busy machine. */
const DIAL_MS = 60_000;

const file = (name: string): Buffer =>
  readFileSync(new URL(`../../../../testdata/tls/${name}`, import.meta.url));
const network = new TcpNetwork();
const encrypted = openNetwork({ cert: file('shared.crt'), key: file('shared.key') });
const cleanups: (() => unknown)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

/** Collects the events of a connection. */
class Receiver implements ConnectionEvents {
  bytes = 0;
  readonly chunks: Uint8Array[] = [];
  drains = 0;
  closes = 0;
  reason: Error | undefined;
  #wake: (() => void)[] = [];

  data(bytes: Uint8Array): void {
    this.bytes += bytes.length;
    this.chunks.push(bytes.slice());
    this.#changed();
  }
  drain(): void {
    this.drains++;
    this.#changed();
  }
  close(reason?: Error): void {
    this.closes++;
    this.reason = reason;
    this.#changed();
  }
  text(): string {
    return Buffer.concat(this.chunks).toString();
  }
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => this.#wake.push(resolve));
  }
  #changed(): void {
    for (const wake of this.#wake.splice(0)) wake();
  }
}

/** Two joined connections over loopback. */
async function pair(network: Network): Promise<[Connection, Connection]> {
  let accepted: (connection: Connection) => void = () => undefined;
  const incoming = new Promise<Connection>((resolve) => {
    accepted = resolve;
  });
  const listener: Listener = await network.listen('127.0.0.1:0', (c) => accepted(c));
  const out = await network.dial(listener.address, DIAL_MS);
  const into = await incoming;
  cleanups.push(() => listener.close());
  cleanups.push(() => out.destroy());
  cleanups.push(() => into.destroy());
  return [out, into];
}

describe.each([
  ['TCP', network],
  ['TLS', encrypted],
])('connections over %s', (_, network) => {
  test('bytes arrive in order, even if they were written before start', async () => {
    const [a, b] = await pair(network);
    a.start(new Receiver());
    a.write(utf8('one '));
    a.writeAll([utf8('two '), utf8('three')]);
    const at = new Receiver();
    b.start(at);
    await at.until(() => at.text() === 'one two three');
    expect(at.closes).toBe(0);
  });

  test('data written in one turn arrives as one chunk', async () => {
    const [a, b] = await pair(network);
    a.start(new Receiver());
    const at = new Receiver();
    b.start(at);
    for (let i = 0; i < 50; i++) a.write(utf8('0123456789'));
    await at.until(() => at.bytes === 500);
    expect(at.chunks.length).toBe(1);
  });

  test('memory shared between threads can be written', async () => {
    const [a, b] = await pair(network);
    a.start(new Receiver());
    const shared = new Uint8Array(new SharedArrayBuffer(4096)).fill(7);
    const at = new Receiver();
    b.start(at);
    a.write(shared);
    await at.until(() => at.bytes === 4096);
    expect(Buffer.concat(at.chunks).every((byte) => byte === 7)).toBe(true);
  });

  test('a paused receiver stops the sender; drain reports when everything was taken', async () => {
    const [a, b] = await pair(network);
    const from = new Receiver();
    const at = new Receiver();
    a.start(from);
    b.start(at);
    b.pause();
    const total = 32 * 1024 * 1024;
    a.write(new Uint8Array(total));
    expect(a.bufferedBytes).toBe(total);
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect(at.bytes).toBe(0);
    expect(from.drains).toBe(0);
    expect(a.bufferedBytes).toBe(total);
    b.resume();
    await at.until(() => at.bytes === total);
    await from.until(() => from.drains > 0);
    expect(a.bufferedBytes).toBe(0);
  });

  test('a single large write shows its progress', async () => {
    const [a, b] = await pair(network);
    a.start(new Receiver());
    const at = new Receiver();
    b.start(at);
    b.pause();
    a.write(new Uint8Array(64 * 1024 * 1024));
    await new Promise((resolve) => setTimeout(resolve, 50));
    const before = a.leftToSend ?? 0;
    const { bytes } = at;
    b.resume();
    await at.until(() => at.bytes > bytes + 32 * 1024 * 1024);
    b.pause();
    expect(a.bufferedBytes).toBe(64 * 1024 * 1024);
    expect(a.leftToSend).toBeLessThan(before);
  });

  test('data read before a pause took effect arrives at resume, in order, and undamaged by reads of others', async () => {
    const [a, b] = await pair(network);
    const [c, d] = await pair(network);
    a.start(new Receiver());
    c.start(new Receiver());
    const at = new Receiver();
    b.start(at);
    a.write(utf8('one '));
    // A socket that is resumed and paused in one turn still reads once.
    b.pause();
    b.resume();
    b.pause();
    await new Promise((resolve) => setTimeout(resolve, 20));
    expect(at.bytes).toBe(0);
    const other = new Receiver();
    d.start(other);
    c.write(utf8('XXXXXXXXXXXX'));
    await other.until(() => other.bytes === 12);
    a.write(utf8('two'));
    b.resume();
    await at.until(() => at.bytes === 7);
    expect(at.text()).toBe('one two');
  });

  test('end delivers the queued data and closes both sides without a reason', async () => {
    const [a, b] = await pair(network);
    const from = new Receiver();
    const at = new Receiver();
    a.start(from);
    b.start(at);
    a.write(utf8('last words'));
    a.end();
    a.write(utf8('ignored'));
    await at.until(() => at.closes > 0);
    await from.until(() => from.closes > 0);
    expect(at.text()).toBe('last words');
    expect([at.closes, from.closes]).toEqual([1, 1]);
    expect([at.reason, from.reason]).toEqual([undefined, undefined]);
  });

  test('a connection that ends before its start holds no socket until a timeout', async () => {
    const sockets = (): number =>
      process.getActiveResourcesInfo().filter((name) => name === 'TCPSocketWrap').length;
    const before = sockets();
    const [a, b] = await pair(network);
    a.start(new Receiver());
    a.write(utf8('nobody reads this'));
    await new Promise((resolve) => setTimeout(resolve, 10));
    b.end();
    // Counts turns instead of time, which a busy machine may spend elsewhere. Sockets of earlier tests may close too.
    for (let turn = 0; sockets() > before && turn < 200; turn++) {
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
    expect(sockets()).toBeLessThanOrEqual(before);
  });

  test('destroy closes once, with its reason', async () => {
    const [a, b] = await pair(network);
    const from = new Receiver();
    const at = new Receiver();
    a.start(from);
    b.start(at);
    a.destroy(new Error('enough'));
    a.destroy(new Error('again'));
    await from.until(() => from.closes > 0);
    await at.until(() => at.closes > 0);
    expect(from.reason?.message).toBe('enough');
    expect(from.closes).toBe(1);
  });

  test('a connection lost before start reports that at start', async () => {
    const [a, b] = await pair(network);
    a.start(new Receiver());
    b.destroy(new Error('lost early'));
    await new Promise((resolve) => setTimeout(resolve, 20));
    const at = new Receiver();
    b.start(at);
    await at.until(() => at.closes > 0);
    expect(at.reason?.message).toBe('lost early');
  });

  test('an answer to a client that has gone is dropped without an error', async () => {
    const [a, b] = await pair(network);
    const at = new Receiver();
    a.start(new Receiver());
    b.start(at);
    a.end();
    await at.until(() => at.closes > 0);
    b.write(utf8('late'));
    expect(at.reason).toBeUndefined();
  });
});

describe('listen and dial', () => {
  test('accepted connections are read without a stream between', async () => {
    const [a, b] = await pair(network);
    a.start(new Receiver());
    const memory = new Set<ArrayBufferLike>();
    let chunks = 0;
    b.start({
      data: (bytes) => {
        memory.add(bytes.buffer);
        chunks++;
      },
      close: () => undefined,
    });
    for (let sent = 1; sent <= 3; sent++) {
      a.write(utf8('x'));
      while (chunks < sent) await new Promise((resolve) => setTimeout(resolve, 1));
    }
    expect(memory.size).toBe(1);
  });

  test('an address in use is refused with its code', async () => {
    const listener = await network.listen('127.0.0.1:0', () => undefined);
    cleanups.push(() => listener.close());
    await expect(network.listen(listener.address, () => undefined)).rejects.toMatchObject({
      code: 'EADDRINUSE',
    });
  });

  test('after close the address is free and nothing answers there', async () => {
    const listener = await network.listen('127.0.0.1:0', () => undefined);
    await listener.close();
    await expect(network.dial(listener.address, DIAL_MS)).rejects.toMatchObject({
      code: 'ECONNREFUSED',
    });
    const again = await network.listen(listener.address, () => undefined);
    await again.close();
  });

  test('names and IPv6 work', async () => {
    const listener = await network.listen('localhost:0', (connection) => {
      connection.start(new Receiver());
    });
    cleanups.push(() => listener.close());
    const port = parseAddress(listener.address).port;
    const connection = await network.dial(`localhost:${port}`, DIAL_MS);
    connection.start(new Receiver());
    expect(parseAddress(connection.remoteAddress).port).toBe(port);
    connection.destroy();
  });

  test('an unknown name is an error and does not hang', async () => {
    // DNS allows 63 letters between dots, so the resolver refuses this name without asking a server.
    const unknown = `${'x'.repeat(64)}.invalid:1`;
    await expect(network.dial(unknown, DIAL_MS)).rejects.toMatchObject({
      code: expect.stringMatching(/^E/),
    });
  });
});
