import { afterEach, describe, expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import { FakeNode } from '../../../test/support/fake-node.ts';
import { RawClient } from '../../../test/support/raw-client.ts';
import { HELLO_WORD } from '../../../test/support/session-harness.ts';
import {
  type Connection,
  type ConnectionEvents,
  hangUp,
  LIMITS,
  type Limits,
  type Listener,
  utf8,
} from '../../common/base/index.ts';
import { sha256, TcpNetwork } from '../../common/platform/index.ts';
import {
  decodeClientResponse,
  decodeExtensionResponse,
  EXTENSION_RESPONSE,
  encodeClientRequest,
  encodeExtensionRequest,
  HELLO,
  RowSetWriter,
} from '../../common/wire/index.ts';
import { Server, type ServerOptions } from './server.ts';

const LEADER = encodeClientRequest({ type: 'leader' });
const OPEN = encodeClientRequest({ type: 'open', name: 'db', flags: 0n, vfs: '' });
const QUERY = encodeClientRequest({
  type: 'query-sql',
  schema: 0,
  db: 0n,
  sql: 'SELECT x',
  parameters: [],
});

/** A silent connection, from any address. */
class FakeConnection implements Connection {
  readonly remoteAddress: string;
  readonly bufferedBytes = 0;
  closed = false;
  #events: ConnectionEvents | undefined;

  constructor(remoteAddress: string) {
    this.remoteAddress = remoteAddress;
  }

  start(events: ConnectionEvents): void {
    this.#events = events;
  }

  write(): void {}
  writeAll(): void {}
  pause(): void {}
  resume(): void {}

  end(): void {
    this.destroy();
  }

  destroy(): void {
    this.closed = true;
    this.#events?.close();
  }
}

const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

interface Setup {
  readonly node: FakeNode;
  readonly server: Server;
  readonly listener: Listener;
  readonly reasons: string[];
  /** The server's time, which moves only when a test says so. */
  readonly clock: TestClock;
  connect(): Promise<RawClient>;
}

async function setup(
  limits: Partial<Limits> = {},
  options: Partial<ServerOptions> = {},
): Promise<Setup> {
  const node = new FakeNode();
  const clock = new TestClock();
  const reasons: string[] = [];
  const server = new Server({
    services: node,
    hash: sha256,
    limits: { ...LIMITS, ...limits },
    dqliteReads: 'linearizable',
    logger: (_level, _message, fields) => reasons.push(String(fields?.reason ?? fields?.error)),
    clock,
    acceptRaft: () => undefined,
    ...options,
  });
  const listener = await new TcpNetwork().listen('127.0.0.1:0', (each) => server.accept(each));
  cleanups.push(
    () => server.close(),
    () => listener.close(),
  );
  const connect = async (): Promise<RawClient> => {
    const client = await RawClient.connect(listener.address);
    cleanups.push(() => client.close());
    return client;
  };
  return { node, server, listener, reasons, clock, connect };
}

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 2));
}

describe('deadlines', () => {
  const { handshakeMs, messageMs } = LIMITS;
  const BOTH_MS = handshakeMs + messageMs;

  /** Moves the server's time on until the condition holds. Bytes on real sockets may arrive at any point. */
  async function advanceUntil(clock: TestClock, condition: () => boolean): Promise<void> {
    while (!condition()) await clock.advance(BOTH_MS);
  }

  test('for a handshake that never finishes', async () => {
    const { connect, server, reasons, clock } = await setup();
    const client = await connect();
    client.send(HELLO_WORD.subarray(0, 3));
    await advanceUntil(clock, () => client.closed);
    expect(reasons).toEqual(['timed out waiting for the client to complete its handshake']);
    await until(() => server.connections.size === 0);
  });

  test('for a message that arrives very slowly', async () => {
    const { connect, reasons, clock } = await setup();
    const client = await connect();
    client.send(new Uint8Array([...HELLO_WORD, ...LEADER, LEADER[0]]));
    await client.next();
    for (const byte of LEADER.subarray(1, 10)) {
      client.send(new Uint8Array([byte]));
      await clock.advance(messageMs / 10);
    }
    await advanceUntil(clock, () => client.closed);
    expect(reasons).toEqual(['timed out waiting for the client to complete its message']);
  });

  test('many unfinished connections delay nobody else', async () => {
    const { connect, server, clock } = await setup({ connections: 60 });
    const slow = await Promise.all(Array.from({ length: 60 }, connect));
    for (const [i, client] of slow.entries()) {
      client.send(i % 2 === 0 ? HELLO_WORD.subarray(0, 3) : HELLO_WORD);
      if (i % 2 === 1) client.send(OPEN.subarray(0, 10));
    }
    await until(() => server.connections.size === 60);
    const other = await connect();
    other.send(new Uint8Array([...HELLO_WORD, ...LEADER]));
    expect((await other.next())?.type).toBe(1);
    await advanceUntil(clock, () => slow.every((client) => client.closed));
    other.send(OPEN);
    expect((await other.next())?.type).toBe(4);
  });

  test('idle connections remain, even after messages', async () => {
    const { connect, server, clock } = await setup();
    const client = await connect();
    client.send(HELLO_WORD);
    client.send(LEADER);
    await client.next();
    await clock.advance(4 * BOTH_MS);
    client.send(LEADER);
    expect((await client.next())?.type).toBe(1);
    expect(server.connections.size).toBe(1);
  });

  test('a request that takes long does not count as a late message', async () => {
    const { node, connect, clock } = await setup();
    const client = await connect();
    client.send(new Uint8Array([...HELLO_WORD, ...OPEN, ...QUERY]));
    await client.next();
    await until(() => node.calls.length === 1);
    await clock.advance(4 * BOTH_MS);
    node.last.done();
    expect((await client.next())?.type).toBe(7);
  });
});

describe('limits', () => {
  /** The answer when this connection opens a database. */
  async function open(client: RawClient): Promise<unknown> {
    client.send(OPEN);
    const message = await client.next();
    return message && decodeClientResponse(message.type, message.body);
  }

  async function greeted(connect: Setup['connect']): Promise<RawClient> {
    const client = await connect();
    client.send(HELLO_WORD);
    client.send(LEADER);
    expect((await client.next())?.type).toBe(1);
    return client;
  }

  const refused = { type: 'failure', code: 5, message: expect.stringContaining('Close idle') };

  test('at the total limit, a further connection gets no database until another one closes', async () => {
    const { connect, server } = await setup({ connections: 2 });
    await greeted(connect);
    const second = await greeted(connect);
    const third = await greeted(connect);
    expect(await open(third)).toMatchObject(refused);
    second.close();
    await until(() => server.connections.size === 2);
    expect(await open(third)).toMatchObject({ type: 'db' });
    expect(await open(await greeted(connect))).toMatchObject(refused);
  });

  test('connections of one address', async () => {
    const { connect } = await setup({ connectionsPerAddress: 1 });
    expect(await open(await greeted(connect))).toMatchObject({ type: 'db' });
    expect(await open(await greeted(connect))).toMatchObject(refused);
  });

  test('members and administrators are served while clients hold all allowed connections', async () => {
    const peers: bigint[] = [];
    const { connect } = await setup(
      { connections: 1 },
      {
        acceptRaft: (connection, id) => {
          peers.push(id);
          hangUp(connection);
        },
      },
    );
    await connect();
    // Silent connections, more than the server has room for. They come one by one, since macOS queues only 128.
    const silent: Awaited<ReturnType<typeof connect>>[] = [];
    for (let i = 0; i < 400; i++) silent.push(await connect());
    const member = await connect();
    member.send(HELLO_WORD);
    member.send(encodeExtensionRequest(HELLO));
    member.send(encodeExtensionRequest({ type: 'status', request: 1 }));
    expect((await member.next())?.type).toBe(EXTENSION_RESPONSE.hello);
    expect((await member.next())?.type).toBe(EXTENSION_RESPONSE.leader);
    expect((await member.next())?.type).toBe(EXTENSION_RESPONSE.status);
    member.send(encodeExtensionRequest({ type: 'describe', request: 2, database: 'a', sql: '' }));
    const answer = await member.next();
    expect(answer && decodeExtensionResponse(answer.type, answer.body)).toMatchObject({
      code: 'TOO_MANY_CONNECTIONS',
      retryable: true,
      outcome: 'rolled-back',
    });
    member.send(encodeClientRequest({ type: 'connect', id: 7n, address: 'peer:1' }));
    await until(() => peers.length > 0);
    expect(peers).toEqual([7n]);
    await until(() => silent.filter(({ closed }) => !closed).length <= 256);
  });

  test('one address that floods a node takes nothing away from another one', async () => {
    const { server } = await setup({ connections: 4, connectionsPerAddress: 2 });
    const far = Array.from({ length: 1_000 }, () => new FakeConnection('10.0.0.1:1'));
    const near = Array.from({ length: 3 }, () => new FakeConnection('10.0.0.2:1'));
    for (const each of [...near, ...far]) server.accept(each);
    expect(near.some(({ closed }) => closed)).toBe(false);
    expect(server.connections.size).toBe(256 + 4);
  });

  test('the log says which hosts hold the connections, once a minute', async () => {
    const said: string[] = [];
    const clock = new TestClock();
    const logger = (level: string, text: string): void => {
      if (level === 'warn') said.push(text);
    };
    const { server } = await setup(
      { connections: 9, connectionsPerAddress: 5, handshakeMs: 100_000 },
      { clock, logger },
    );
    for (const host of [1, 1, 1, 1, 1, 2, 2, 3, 4, 5, 5, 6]) {
      server.accept(new FakeConnection(`10.0.0.${host}:99`));
    }
    const text =
      'a connection limit is reached, so further connections cannot use databases. ' +
      'Clients hold 9 connections: 5 from 10.0.0.1, 2 from 10.0.0.2, 1 from 10.0.0.3, 1 from others. ' +
      'The limits are 9 in total (set by limits.connections (--connections, QUORATE_CONNECTIONS)), and 5 per address (set by limits.connectionsPerAddress (--connections-per-address, QUORATE_CONNECTIONS_PER_ADDRESS))';
    expect(said).toEqual([text]);
    await clock.advance(59_000);
    server.accept(new FakeConnection('10.0.0.7:99'));
    expect(said).toEqual([text]);
    await clock.advance(1_000);
    server.accept(new FakeConnection('10.0.0.7:99'));
    expect(said).toEqual([text, text]);
  });

  test('a message above the limit is refused at its header', async () => {
    const { connect } = await setup({ clientMessageBytes: 1_024 });
    const client = await connect();
    client.send(HELLO_WORD);
    client.send(new Uint8Array([128, 0, 0, 0, 0, 0, 0, 0]));
    await client.untilClosed();
  });
});

describe('back-pressure', () => {
  test('a client that does not read its rows stops the query, not the server', async () => {
    const { node, connect } = await setup();
    const slow = await connect();
    slow.send(new Uint8Array([...HELLO_WORD, ...OPEN, ...QUERY]));
    await slow.next();
    await until(() => node.calls.length === 1);
    slow.pause();
    const call = node.last;
    const body = new Uint8Array(64 * 1024);
    const writer = new RowSetWriter();
    writer.beginFirst(['x'], ['']);
    writer.beginRow();
    writer.blob(body);
    const batch = writer.end(true);
    // Sends rows as a reader does: two batches ahead, then one per credit, until no more credit comes.
    let sent = 0;
    for (let allowed = 2, idle = 0; idle < 20;) {
      if (sent < allowed + call.credits) {
        call.rows(batch.slice());
        sent++;
        idle = 0;
        allowed = 2;
      } else {
        idle++;
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    }
    expect(sent * body.length).toBeLessThan(32 * 1024 * 1024);
    const other = await connect();
    other.send(new Uint8Array([...HELLO_WORD, ...LEADER]));
    expect((await other.next())?.type).toBe(1);
    const before = call.credits;
    slow.resume();
    await until(() => call.credits > before);
  });

  test('pipelined requests are all answered, in order', async () => {
    const { node, connect } = await setup();
    const client = await connect();
    node.answer = (call) => {
      setTimeout(() => call.done([{ rowsAffected: node.calls.length }]), 0);
    };
    client.send(new Uint8Array([...HELLO_WORD, ...OPEN]));
    await client.next();
    const exec = encodeClientRequest({
      type: 'exec-sql',
      schema: 0,
      db: 0n,
      sql: 'INSERT',
      parameters: [],
    });
    for (let i = 0; i < 150; i++) client.send(exec);
    // By now more requests wait than are read ahead.
    await until(() => node.calls.length > 0);
    for (let i = 0; i < 150; i++) client.send(exec);
    for (let i = 1; i <= 300; i++) {
      const message = await client.next();
      if (message === undefined) throw new Error('closed');
      expect(decodeClientResponse(message.type, message.body)).toMatchObject({
        rowsAffected: BigInt(i),
      });
    }
  });
});

describe('ends', () => {
  test('a transaction is rolled back if its client disconnects', async () => {
    const { node, connect, server } = await setup();
    const client = await connect();
    client.send(new Uint8Array([...HELLO_WORD, ...OPEN, ...QUERY]));
    await client.next();
    client.close();
    await until(() => server.connections.size === 0);
    expect(node.sessions[0].closed).toBe(true);
  });

  test('close ends open connections, and those that arrive until the listener closes', async () => {
    const { connect, server, listener } = await setup();
    const client = await connect();
    client.send(new Uint8Array([...HELLO_WORD, ...LEADER]));
    await client.next();
    server.close();
    await client.untilClosed();
    await (await connect()).untilClosed();
    await listener.close();
    await expect(connect()).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  });

  test('a defect in a session ends only its connection', async () => {
    const { node, connect, reasons } = await setup();
    node.isLeader = () => {
      throw new Error('a defect');
    };
    const client = await connect();
    client.send(new Uint8Array([...HELLO_WORD, ...OPEN]));
    await client.untilClosed();
    expect(reasons).toEqual(['Error: a defect']);
    const other = await connect();
    other.send(new Uint8Array([...HELLO_WORD, ...LEADER]));
    expect((await other.next())?.type).toBe(1);
  });

  test('Connect passes the connection to raft, with the data that came with it and after it', async () => {
    let got = '';
    let ended = false;
    let peer = '';
    const { connect, server, clock } = await setup(
      {},
      {
        acceptRaft: (connection: Connection, id, address, rest) => {
          peer = `${id} ${address}`;
          got = Buffer.from(rest).toString();
          connection.start({
            data: (bytes) => {
              got += Buffer.from(bytes).toString();
            },
            close: () => {
              ended = true;
            },
          });
        },
      },
    );
    const client = await connect();
    const message = encodeClientRequest({ type: 'connect', id: 7n, address: 'peer:1' });
    client.send(new Uint8Array([...HELLO_WORD, ...message, ...utf8('first ')]));
    await until(() => peer !== '');
    expect(server.connections.size).toBe(0);
    client.send(utf8('second'));
    await until(() => got.length >= 12);
    expect([peer, got]).toEqual(['7 peer:1', 'first second']);
    await clock.advance(2 * LIMITS.messageMs);
    expect(ended).toBe(false);
    client.close();
    await until(() => ended);
  });

  test('a planned shutdown does not wait for ever for a request that is never answered', async () => {
    const { connect, node, server, clock } = await setup();
    const client = await connect();
    client.send(new Uint8Array([...HELLO_WORD, ...OPEN, ...QUERY]));
    await until(() => node.calls.length === 1);
    await clock.until(server.drain(20));
    await until(() => client.closed);
  });

  test('a planned shutdown waits for earlier requests, and then ends the connection', async () => {
    const { connect, node, server, clock } = await setup();
    const client = await connect();
    client.send(new Uint8Array([...HELLO_WORD, ...OPEN, ...QUERY]));
    await client.next();
    await until(() => node.calls.length === 1);
    let drained = false;
    const drain = server.drain(60_000).then(() => {
      drained = true;
    });
    await clock.advance(1_000);
    expect(drained).toBe(false);
    node.last.done();
    expect((await client.next())?.type).toBe(7);
    await clock.until(drain);
    await until(() => client.closed);
  });
});
