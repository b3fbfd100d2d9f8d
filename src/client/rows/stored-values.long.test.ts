import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startSingleDatabase } from '../../../test/support/single-database.ts';
import type { InValue } from '../types/index.ts';

let at: Awaited<ReturnType<typeof startSingleDatabase>>;

beforeAll(async () => {
  at = await startSingleDatabase('127.0.0.1:9742');
  await at.db.execute('create table t (way, x)');
});

afterAll(() => at.close());

const LONG = 'Zoë €😀\n'.repeat(6_000);
const BLOB = Uint8Array.from({ length: 70_000 }, (_, i) => (i * 7) % 256);

/** A value, its type in SQLite, and the value that an application reads. */
const VALUES: readonly [value: InValue, type: string, read?: unknown][] = [
  [0, 'integer'],
  [-1, 'integer'],
  [Number.MAX_SAFE_INTEGER, 'integer'],
  [Number.MIN_SAFE_INTEGER, 'integer'],
  [2 ** 31, 'integer'],
  [-(2 ** 31) - 1, 'integer'],
  [2 ** 60, 'real'],
  [-0, 'real', 0],
  [1.5, 'real'],
  [5e-324, 'real'],
  [Number.NEGATIVE_INFINITY, 'real'],
  [7n, 'integer', 7],
  [2n ** 63n - 1n, 'integer'],
  [-(2n ** 63n), 'integer'],
  [true, 'integer', 1],
  [null, 'null'],
  ['', 'text'],
  ['plain', 'text'],
  ['\ufeffZoë\u0000€😀', 'text'],
  ['\ud83d', 'text', '\ufffd'],
  ['x'.repeat(70_000), 'text'],
  [LONG, 'text'],
  [new Uint8Array(0), 'blob'],
  [Uint8Array.of(0, 255, 128), 'blob'],
  [BLOB, 'blob'],
  [BLOB.subarray(3, 20), 'blob'],
  [Float32Array.of(7, 1, -2).subarray(1), 'blob', Uint8Array.of(0, 0, 128, 63, 0, 0, 0, 192)],
  [new Date(0), 'text', '1970-01-01T00:00:00.000Z'],
];

const SQL = 'insert into t values (:way, :x)';

type Write = (values: readonly InValue[]) => Promise<unknown>;

function oneByOne(write: (value: InValue) => Promise<unknown>): Write {
  return async (values) => {
    for (const value of values) await write(value);
  };
}

const WAYS: readonly [name: string, write: Write][] = [
  ['by place', oneByOne((x) => at.db.execute(SQL, [0, x]))],
  ['by name', oneByOne((x) => at.db.execute(SQL, { x, way: 0 }))],
  ['together', (values) => Promise.all(values.map((x) => at.db.execute(SQL, [0, x])))],
  ['in a batch', (values) => at.db.batch(values.map((x) => [SQL, [0, x]]))],
  ['in a batch, by name', (values) => at.db.batch(values.map((x) => [SQL, { ':x': x, way: 0 }]))],
  [
    'in a transaction',
    oneByOne((x) => at.db.transaction(async (tx) => void (await tx.execute(SQL, [0, x])))),
  ],
];

test.each(WAYS)('every value is read exactly as it was stored, %s', async (_, write) => {
  await at.db.execute('delete from t');
  await write(VALUES.map(([value]) => value));
  const rows = await at.db.query('select typeof(x) as type, x from t order by rowid');
  const expected = VALUES.map(([value, type, read = value]) => ({ type, x: read }));
  expect(rows.map(({ type, x }) => ({ type, x }))).toEqual(expected);
});

test.each(WAYS)('-0 is stored as 0 in a column of any type, %s', async (_, write) => {
  await at.db.executeMultiple(`create table typed (n integer, d decimal, r real);
    create table checked (n integer) strict;
    create trigger copy after insert on t begin
      insert into typed values (new.x, new.x, new.x); insert into checked values (new.x);
    end`);
  onTestFinished(() =>
    at.db.executeMultiple('drop trigger copy; drop table typed; drop table checked'),
  );
  // A batch binds the rows after its first one in another way.
  await write([Math.round(-0.2), -0, -0]);
  const rows = await at.db.query('select typeof(n) || typeof(d) as types, n, d, r from typed');
  expect(rows).toEqual(Array(3).fill({ types: 'integerinteger', n: 0, d: 0, r: 0 }));
});

const BUFFERS: readonly [kind: string, parameter: (bytes: Buffer<ArrayBuffer>) => InValue][] = [
  ['Buffer', (bytes) => bytes],
  ['ArrayBuffer', (bytes) => bytes.buffer],
  ['Float32Array', (bytes) => new Float32Array(bytes.buffer)],
];

test.each(BUFFERS)('a call copies its %s, which may be reused at once', async (_, parameter) => {
  await at.db.execute('delete from t');
  const bytes = Buffer.alloc(4);
  // More calls than a connection has in flight, so that some are queued.
  const ways = Array.from({ length: 600 }, (_, i) => i);
  const calls = ways.map((way) => {
    bytes.writeUInt32BE(way);
    const args = [way, parameter(bytes)];
    return way % 2 === 0 ? at.db.execute(SQL, args) : at.db.batch([[SQL, args]]);
  });
  await Promise.all(calls);
  expect(await at.db.query("select way from t where hex(x) <> printf('%08X', way)")).toEqual([]);
  expect(await at.db.first('select count(*) as n from t')).toEqual({ n: ways.length });
});
