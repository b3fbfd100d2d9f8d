import { describe, expect, test } from 'vitest';
import { run } from '../../../test/support/every-request.ts';
import { HELLO_WORD } from '../../../test/support/session-harness.ts';
import { PlayedConnection, TokenServer } from '../../../test/support/token-server.ts';
import { LIMITS, type Limits } from '../../common/base/index.ts';
import { encodeClientRequest, encodeMessageHeader, HELLO } from '../../common/wire/index.ts';
import { EarlyClients } from './early-clients.ts';
import { ANONYMOUS_MAX } from './tokens/anonymous-connections.ts';

function serve(limits: Partial<Limits> = {}): TokenServer {
  const at = new TokenServer(limits);
  for (const token of ['a', 'b', 'c', 'd', 'e']) at.valid.add(token);
  return at;
}

const openStream = (stream: number) =>
  ({
    type: 'open-stream',
    request: stream,
    stream,
    readOnly: false,
    idleMs: 0,
    totalMs: 0,
    database: 'db',
  }) as const;

describe('connections without a valid token', () => {
  test('are few, and push out neither members, clients nor the newcomers of other hosts', async () => {
    const at = serve({ connections: 4 });
    const [client] = await at.signIn('a');
    const others = [client, at.accept('member', false), at.accept('newcomer')];
    const flood = Array.from({ length: 1_000 }, () => at.accept('flood'));
    expect(flood.filter(({ state }) => state !== 'destroyed')).toHaveLength(ANONYMOUS_MAX - 1);
    expect(others.map(({ state }) => state)).toEqual(['open', 'open', 'open']);
    expect((await at.signIn('b'))[1]).toBe('hello');
  });

  test('are closed in time, even after a refusal, and are logged once', async () => {
    const at = serve();
    const [[accepted], [wrong], silent] = [await at.signIn('a'), await at.signIn('x'), at.accept()];
    await at.signIn('y');
    silent.receive(HELLO_WORD);
    await at.clock.advance(2 * LIMITS.handshakeMs);
    expect([accepted, wrong, silent].map(({ state }) => state)).toEqual([
      'open',
      'destroyed',
      'destroyed',
    ]);
    expect(at.log).toHaveLength(1);
  });

  test('cannot begin a long message', () => {
    const connection = serve().accept();
    connection.receive(HELLO_WORD);
    connection.receive(encodeMessageHeader(32, 0, 1024));
    expect(connection.state).toBe('ended');
  });

  test('learn nothing from a node that is starting', () => {
    const connection = new PlayedConnection('client', true);
    new EarlyClients(serve().clock).accept(connection, () => expect.unreachable());
    expect(connection.state).toBe('ended');
  });
});

test('a token that cannot be checked is neither accepted nor called wrong', async () => {
  const at = serve();
  at.hasLeader = false;
  expect((await at.signIn('a'))[1]).toBe('failure TIMEOUT');
});

test('a token in a later Hello is not ignored', () => {
  const connection = serve().accept('client', false);
  connection.receive(HELLO_WORD);
  connection.ask(HELLO);
  expect(connection.ask({ ...HELLO, token: 'a' })).toEqual(['failure 1005']);
});

test.for([true, false])(
  'a revocation closes the sessions of that token within a second (leader: %s)',
  async (hasLeader) => {
    const at = serve();
    const [[revoked], [kept]] = [await at.signIn('a'), await at.signIn('b')];
    for (const each of [revoked, kept]) each.ask(openStream(1));
    at.hasLeader = hasLeader;
    await at.clock.advance(500);
    at.valid.delete('a');
    await at.clock.advance(500);
    expect([revoked.answers(), kept.answers()]).toEqual([['failure UNAUTHORIZED'], []]);
    expect(at.node.sessions.map(({ closed }) => closed)).toEqual([true, false]);
  },
);

test('a shutdown does not wait for a client that has sent nothing to hang up', async () => {
  const at = serve();
  const unused = at.accept('client', false);
  await at.clock.until(at.server.drain(0));
  expect(unused.state).toBe('destroyed');
});

describe('the share of a token', () => {
  test('is half of the free connections, and some are kept for certificates', async () => {
    const at = serve({ connections: 16 });
    const counts = [];
    for (const token of at.valid) {
      let count = 0;
      while ((await at.signIn(token))[1] === 'hello') count++;
      counts.push(count);
    }
    expect(counts).toEqual([8, 4, 2, 1, 0]);
    const admin = at.accept('client', false);
    admin.receive(HELLO_WORD);
    admin.receive(encodeClientRequest({ type: 'open', name: 'db', flags: 0n, vfs: '' }));
    expect(admin.answers()).toEqual(['db']);
  });

  test('of streams counts all its connections, and is freed with them', async () => {
    const at = serve({ streamsPerConnection: 16 });
    const [[one], [two], [other]] = [
      await at.signIn('a'),
      await at.signIn('a'),
      await at.signIn('b'),
    ];
    for (const stream of [1, 2, 3, 4]) expect(one.ask(openStream(stream))).toEqual(['end']);
    expect(two.ask(openStream(1))).toEqual(['failure TOO_MANY_STREAMS']);
    expect(other.ask(openStream(1))).toEqual(['end']);
    one.destroy();
    expect(two.ask(openStream(1))).toEqual(['end']);
  });

  test('of requests leaves its transactions and its probes alone', async () => {
    const at = serve({ connections: 8 });
    const held: { done(): void }[] = [];
    at.node.answer = (call) => held.push(call);
    const [[one], [two], [other]] = [
      await at.signIn('a'),
      await at.signIn('a'),
      await at.signIn('b'),
    ];
    two.ask(openStream(1));
    const write = (request: number) => run('db', 'delete from t', { request });
    for (const request of [1, 2, 3, 4]) expect(one.ask(write(request))).toEqual([]);
    expect(two.ask(write(1))).toEqual(['failure TOO_MANY_REQUESTS']);
    expect(two.ask(run('db', 'commit', { request: 2, stream: 1 }))).toEqual([]);
    expect(two.ask({ type: 'status', request: 3 })).toEqual(['status']);
    expect(other.ask(write(1))).toEqual([]);
    held[0].done();
    expect(two.ask(write(1))).toEqual([]);
  });

  test('is whole again after its connections have ended, whatever they had sent', async () => {
    const at = serve({ connections: 4, streamsPerConnection: 8 });
    at.node.answer = () => undefined;
    for (let round = 0; round < 8; round++) {
      const [connection] = await at.signIn('a');
      expect(connection.ask(openStream(1))).toEqual(['end']);
      expect(connection.ask(run('db', 'select 1', { request: 2 }))).toEqual([]);
      expect(connection.ask(run('db', 'select 1', { request: 3 }))).toEqual([]);
      expect(connection.ask(openStream(1))).toEqual(['failure 1005']);
    }
  });

  test('of memory is half of the budget', async () => {
    const at = serve();
    at.node.answer = () => undefined;
    const parameters = { kind: 'positional', values: [new Uint8Array(50 * 1024 * 1024)] } as const;
    const large = run('db', '', { statements: [{ sql: 'select ?', parameters }] });
    const answers = [];
    for (const token of ['a', 'a', 'a', 'b']) answers.push((await at.signIn(token))[0].ask(large));
    expect(answers).toEqual([[], [], ['failure TOO_MANY_REQUESTS'], []]);
  });
});
