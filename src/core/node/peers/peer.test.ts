import { beforeEach, describe, expect, test } from 'vitest';
import { Scheduler } from '../../../../proof/sim/twins/scheduler.ts';
import type { Connection, ConnectionEvents } from '../../../common/base/index.ts';
import { PeerConnection, type SendingNode } from './transport.ts';

class FakeConnection implements Connection {
  readonly remoteAddress = 'peer:1';
  bufferedBytes = 0;
  readonly written: number[] = [];
  destroyed = false;
  #events: ConnectionEvents | undefined;
  start(events: ConnectionEvents): void {
    this.#events = events;
  }
  write(bytes: Uint8Array): void {
    this.written.push(bytes[0]);
  }
  writeAll(chunks: readonly Uint8Array[]): void {
    for (const chunk of chunks) this.write(chunk);
  }
  pause(): void {}
  resume(): void {}
  end(): void {}
  destroy(): void {
    this.destroyed = true;
    this.#events?.close();
  }
}

let scheduler = new Scheduler();
let dials: { resolve(connection: Connection): void; reject(error: Error): void }[] = [];
let unreachable = 0;
let peer: PeerConnection;

beforeEach(() => {
  scheduler = new Scheduler();
  dials = [];
  unreachable = 0;
  const open = (): Promise<Connection> =>
    new Promise((resolve, reject) => {
      dials.push({ resolve, reject });
    });
  const node = {
    options: { clock: scheduler },
    // A connection counts as silent after a second.
    timers: { electionTimeoutMs: 1_000 / 3 },
    transport: { dialler: { open }, unreachable: () => unreachable++ },
  };
  peer = new PeerConnection(node as unknown as SendingNode, 2n, 'peer:1');
});

const message = (tag: number): Uint8Array[] => [Uint8Array.of(tag)];
const settle = (): Promise<void> => Promise.resolve().then(() => undefined);
function pass(ms: number): void {
  const until = scheduler.now() + ms;
  while (scheduler.step(until));
}

describe('a peer', () => {
  test('is dialled when there is a message, and queued messages are sent first', async () => {
    expect(dials.length).toBe(0);
    peer.send(message(1));
    peer.send(message(2));
    expect(dials.length).toBe(1);
    const connection = new FakeConnection();
    dials[0].resolve(connection);
    await settle();
    peer.send(message(3));
    expect(connection.written).toEqual([1, 2, 3]);
    expect(unreachable).toBe(0);
  });

  test('a failed dial drops what waited and is repeated with growing pauses', async () => {
    const pauses: number[] = [];
    for (let i = 0; i < 8; i++) {
      const before = scheduler.now();
      while (dials.length === i) {
        peer.send(message(i));
        pass(10);
      }
      pauses.push(scheduler.now() - before);
      dials[i].reject(new Error('refused'));
      await settle();
    }
    expect(unreachable).toBe(8);
    expect(pauses[1]).toBeLessThan(100);
    expect(Math.max(...pauses)).toBeGreaterThan(900);
    expect(Math.max(...pauses)).toBeLessThan(1_100);
  });

  test('a broken connection is reported and opened anew with the next message', async () => {
    peer.send(message(1));
    const connection = new FakeConnection();
    dials[0].resolve(connection);
    await settle();
    connection.destroy();
    expect(unreachable).toBe(1);
    peer.send(message(2));
    expect(dials.length).toBe(2);
  });

  test('a full connection drops messages instead of growing, except short ones (N8)', async () => {
    peer.send(message(1));
    const connection = new FakeConnection();
    dials[0].resolve(connection);
    await settle();
    connection.bufferedBytes = 100 * 1024 * 1024;
    peer.send([new Uint8Array(64 * 1024).fill(2)]);
    expect(connection.written).toEqual([1]);
    expect(unreachable).toBe(1);
    peer.send(message(3));
    expect(connection.written).toEqual([1, 3]);
    expect(unreachable).toBe(1);
  });

  test('a backlog of entries does not hold up votes when the leadership has ended', async () => {
    peer.send(message(1));
    const connections = [new FakeConnection(), new FakeConnection()];
    dials[0].resolve(connections[0]);
    await settle();
    peer.dropBacklog();
    expect(connections[0].destroyed).toBe(false);
    connections[0].bufferedBytes = 8 * 1024 * 1024;
    peer.dropBacklog();
    expect(connections[0].destroyed).toBe(true);
    peer.send(message(2));
    dials[1].resolve(connections[1]);
    await settle();
    expect(connections[1].written).toEqual([2]);
    expect(unreachable).toBe(0);
  });

  test('without a sign of life the connection is replaced; with one it is kept', async () => {
    peer.send(message(1));
    const first = new FakeConnection();
    dials[0].resolve(first);
    await settle();
    for (let i = 0; i < 30; i++) {
      pass(100);
      peer.unheard = 0;
      peer.send(message(2));
    }
    expect(first.destroyed).toBe(false);
    for (let i = 0; i < 15; i++) {
      pass(100);
      peer.send(message(3));
    }
    expect(first.destroyed).toBe(true);
    expect(dials.length).toBe(2);
  });

  test('a connection is kept while a silent peer still takes its backlog', async () => {
    peer.send(message(1));
    const connection = new FakeConnection();
    dials[0].resolve(connection);
    await settle();
    connection.bufferedBytes = 4_000_000;
    const sendFor3Seconds = (takenBytes: number): void => {
      for (let i = 0; i < 30; i++) {
        pass(100);
        connection.bufferedBytes -= takenBytes;
        peer.send(message(2));
      }
    };
    sendFor3Seconds(25_000);
    expect(connection.destroyed).toBe(false);
    sendFor3Seconds(0);
    expect(connection.destroyed).toBe(true);
  });

  test('a peer that stays silent has longer to answer on each new connection', async () => {
    const open = async (): Promise<FakeConnection> => {
      peer.send(message(1));
      const connection = new FakeConnection();
      dials[dials.length - 1].resolve(connection);
      await settle();
      return connection;
    };
    const lifetime = async (): Promise<number> => {
      const connection = await open();
      const since = scheduler.now();
      while (!connection.destroyed) {
        pass(100);
        peer.send(message(2));
      }
      return Math.round((scheduler.now() - since) / 1_000);
    };
    const lifetimes: number[] = [];
    for (let i = 0; i < 6; i++) lifetimes.push(await lifetime());
    expect(lifetimes).toEqual([1, 2, 4, 8, 8, 8]);
    peer.unheard = 0;
    expect(await lifetime()).toBe(1);
  });

  test('a connection that opens after the peer was closed is closed again', async () => {
    peer.send(message(1));
    peer.close();
    const connection = new FakeConnection();
    dials[0].resolve(connection);
    await settle();
    expect(connection.destroyed).toBe(true);
  });
});
