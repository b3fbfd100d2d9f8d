import { expect, test } from 'vitest';
import { FakeCluster } from '../../test/fakes/fake-cluster.ts';
import type { CallOptions, DatabaseOptions, TransactionMode } from './types/index.ts';

/** As read from a configuration, which has no types. */
const WRONG: [options: unknown, message: string][] = [
  [
    { consistency: 'strong' },
    "consistency must be 'linearizable' or 'lease' or 'session' or 'local', not \"strong\"",
  ],
  [{ consistency: 'toString' }, 'consistency must be'],
  [{ integers: 'int64' }, "integers must be 'auto' or 'number' or 'bigint', not"],
  [{ maxStaleness: 500 }, 'maxStaleness must be { ms } or { entries }, not 500'],
  [{ maxStaleness: { msec: 500 } }, 'maxStaleness must be { ms } or { entries }'],
  [{ timeoutMs: -1 }, 'timeoutMs must be a number of milliseconds, 0 or more, not -1'],
  [{ timeoutMs: '5000' }, 'timeoutMs must be a number of milliseconds'],
  [{ timeoutMs: Number.NaN }, 'timeoutMs must be a number of milliseconds'],
];

test.each(WRONG)('%j is refused by every call, before anything is sent', async (wrong, message) => {
  const options = wrong as CallOptions;
  const refused = { code: 'INVALID_ARGUMENT', message: expect.stringContaining(message) };
  const cluster = new FakeCluster();
  const db = cluster.client.database('d');
  const calls: (() => Promise<unknown>)[] = [
    () => db.execute('select 1', [], options),
    () => db.first('select 1', [], options),
    () => db.batch(['select 1'], 'read', options),
    () => db.executeMultiple('select 1', options),
    () => db.stream('select 1', [], options).next(),
    () => db.transaction('write', options),
    () => db.session().query('select 1', [], options),
  ];
  for (const call of calls)
    await expect(cluster.clock.until(call())).rejects.toMatchObject(refused);
  expect(() => cluster.client.database('d', wrong as DatabaseOptions)).toThrow(
    expect.objectContaining(refused),
  );
  const transaction = await cluster.clock.until(db.transaction());
  const inside = cluster.clock.until(transaction.execute('select 1', [], options));
  await expect(inside).rejects.toMatchObject(refused);
  expect(cluster.statements).toEqual(['begin immediate']);
});

test('an unknown mode is refused, and so is an object in its place', async () => {
  const cluster = new FakeCluster();
  const db = cluster.client.database('d');
  const refused = { code: 'INVALID_ARGUMENT', message: expect.stringContaining("'deferred'") };
  for (const mode of ['exclusive', { timeoutMs: 7 }]) {
    const given = mode as TransactionMode;
    await expect(cluster.clock.until(db.transaction(given))).rejects.toMatchObject(refused);
    await expect(cluster.clock.until(db.batch(['select 1'], given))).rejects.toMatchObject(refused);
  }
  expect(cluster.statements).toEqual([]);
});

test('a value in place of the options is refused, since it was meant as an argument', async () => {
  const cluster = new FakeCluster();
  const db = cluster.client.database('d');
  const nothing = null as unknown as CallOptions;
  const calls: (() => Promise<unknown>)[] = [
    () => db.query('select ?', [1], 2 as CallOptions),
    () => db.executeMultiple('select 1', nothing),
  ];
  for (const call of calls) {
    await expect(cluster.clock.until(call())).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  }
});

test('readFrom must be an address or a known word', async () => {
  const cluster = new FakeCluster();
  const db = cluster.client.database('d');
  const call = db.query('select 1', [], { readFrom: 'follower' });
  await expect(cluster.clock.until(call)).rejects.toMatchObject({ code: 'BAD_ADDRESS' });
  await cluster.clock.until(db.query('select 1', [], { readFrom: 'b:1', timeoutMs: Infinity }));
  expect(cluster.b.statements).toEqual(['select 1']);
});

test("servers may be the result of split(',') on a list written by hand", async () => {
  const cluster = new FakeCluster({}, { servers: 'a:1, b:1,'.split(',') });
  await cluster.clock.until(cluster.client.database('d').query('select 1'));
  expect(cluster.statements).toEqual(['select 1']);
  for (const servers of [[''], [' ', ''], []]) {
    expect(() => new FakeCluster({}, { servers })).toThrow(
      /servers must be an array of one or more addresses/,
    );
  }
  expect(() => new FakeCluster({}, { servers: ['a:1', 'b'] })).toThrow(/"b" is not an address/);
});
