import { expect, test } from 'vitest';
import { RelayingCluster } from '../../../../test/support/node/relaying-cluster.ts';
import type { Connection } from '../../../common/base/index.ts';
import { type RelayRequest, relayHandshake } from '../../../common/wire/index.ts';

const INSERT = 'INSERT INTO t VALUES (1)';

function dial(cluster: RelayingCluster, host: string, id: bigint) {
  return cluster.until(cluster.network.at(host).dial(cluster.address(id), 1_000));
}

function ask(cluster: RelayingCluster, on: Connection, request: RelayRequest, token?: string) {
  return cluster.until(relayHandshake(on, cluster.scheduler, { request, token }));
}

function relayTo(address: string): RelayRequest {
  return { type: 'relay', request: 1, address };
}

test('a node dials nothing but its members, and builds no chain (S23)', async () => {
  const cluster = await RelayingCluster.started();
  await expect(ask(cluster, await dial(cluster, 'app', 2n), relayTo('web:80'))).rejects.toThrow(
    'knows no member at web:80',
  );
  const relayed = await dial(cluster, 'app', 2n);
  expect(await ask(cluster, relayed, relayTo(cluster.address(1n)))).toBe(2n);
  await expect(ask(cluster, relayed, relayTo(cluster.address(3n)))).rejects.toThrow(
    'cannot be relayed again',
  );
  expect(cluster.dialled).toEqual([cluster.address(1n)]);
});

test("a node that has taken a member's address is not relayed to (S23)", async () => {
  const cluster = await RelayingCluster.started();
  await cluster.crash(3n);
  cluster.process(9n, cluster.address(3n));
  cluster.prepare(9n);
  await cluster.start(9n, 'bootstrap');
  const asked = ask(cluster, await dial(cluster, 'app', 2n), relayTo(cluster.address(3n)));
  await expect(asked).rejects.toThrow('another node answers at its address');
});

test('a relayed client without a certificate has no rights until it shows its token again (S23)', async () => {
  const cluster = await RelayingCluster.started();
  cluster.tokens.add('writer');
  const connection = await dial(cluster, 'anonymous', 2n);
  await ask(cluster, connection, relayTo(cluster.address(1n)), 'writer');
  await expect(ask(cluster, connection, relayTo(cluster.address(1n)))).rejects.toMatchObject({
    code: 'UNAUTHORIZED',
  });
});

test('without a token there is no relay, and a token cannot act as one (S23)', async () => {
  const cluster = await RelayingCluster.started();
  cluster.tokens.add('writer');
  const anonymous = () => dial(cluster, 'anonymous', 2n);
  const origin = { remoteAddress: 'x:1', certificate: '', isAnonymous: false };
  await expect(ask(cluster, await anonymous(), relayTo(cluster.address(1n)))).rejects.toMatchObject(
    { code: 'UNAUTHORIZED' },
  );
  for (const request of [
    { type: 'relayed', request: 1, by: 3n, ...origin },
    { type: 'recall', request: 1, by: 3n, graceMs: 0 },
  ] as const) {
    await expect(ask(cluster, await anonymous(), request, 'writer')).rejects.toMatchObject({
      code: 'FORBIDDEN',
    });
  }
  expect(cluster.dialled).toEqual([]);
});

test('a token keeps its rights behind a relay, and loses them when it is revoked (S23)', async () => {
  const cluster = await RelayingCluster.started();
  cluster.tokens.add('reader').add('writer');
  const reader = cluster.behindGateway('anonymous-1', [2n], { token: 'reader' }).db;
  await expect(cluster.until(reader.execute(INSERT))).rejects.toMatchObject({
    code: 'SQLITE_READONLY',
  });
  const writer = cluster.behindGateway('anonymous-2', [2n], { token: 'writer' }).db;
  const held = await cluster.until(writer.connection());
  await cluster.until(held.execute('BEGIN IMMEDIATE'));
  await cluster.until(held.execute(INSERT));
  cluster.tokens.delete('writer');
  await cluster.run(1_000);
  await expect(cluster.until(held.execute('COMMIT'))).rejects.toThrow();
  await expect(cluster.until(writer.execute(INSERT))).rejects.toMatchObject({
    code: 'UNAUTHORIZED',
  });
  expect(await cluster.until(reader.query('SELECT * FROM t'))).toEqual([]);
});

test('a leader that accepts no tokens does not get one through a relay (S23)', async () => {
  const cluster = await RelayingCluster.started({ acceptsTokens: false });
  cluster.tokens.add('writer');
  const { db } = cluster.behindGateway('anonymous', [2n], { token: 'writer' });
  await expect(cluster.until(db.execute(INSERT, [], { timeoutMs: 8_000 }))).rejects.toThrow(
    'it does not accept tokens: start it with --accept-tokens',
  );
});

test('the leader counts and names each client by its own address, and names the relay too (S23)', async () => {
  const cluster = await RelayingCluster.started({ limits: { connectionsPerAddress: 2 } });
  const write = (host: string) =>
    cluster.until(cluster.behindGateway(host, [2n]).db.execute(INSERT, [], { timeoutMs: 2_000 }));
  for (const host of ['a', 'a', 'b', 'b', 'c']) await write(host);
  await expect(write('a')).rejects.toThrow('reached its limit on client connections');
  const held = await cluster.until(cluster.behindGateway('d', [2n]).db.connection());
  await cluster.until(held.execute('BEGIN IMMEDIATE'));
  const { entries } = await cluster.until(cluster.node(1n).activity());
  expect(entries.map(({ client }) => client)).toEqual([
    'd:1, certificate CN=d, relayed by 10.0.0.2:1, certificate CN=10.0.0.2:9000',
  ]);
});
