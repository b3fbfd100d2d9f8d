import { describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import type { Args, BatchStatement } from '../types/index.ts';
import { rowFactory } from './results.ts';
import { toParameters, toStatement } from './values.ts';

/** What callers without types may pass. */
function untyped(args: unknown): Args {
  return args as Args;
}

class Point {
  x = 1;
}

const NO_ARGUMENTS: [what: string, args: unknown][] = [
  ['a number', 7],
  ['a text', 'x'],
  ['a bigint', 7n],
  ['true', true],
  ['null', null],
  ['a Date', new Date(0)],
  ['a Map', new Map([['a', 1]])],
  ['a Set', new Set([1])],
  ['a blob', new Uint8Array([1])],
  ['an instance', new Point()],
  ['a function', () => 1],
];

describe('arguments that are neither an array nor an object of names', () => {
  test.each(NO_ARGUMENTS)('%s is refused with advice', (_, args) => {
    expect(() => toParameters(untyped(args))).toThrow(
      expect.objectContaining({
        code: 'INVALID_ARGUMENT',
        message: expect.stringMatching(/pass an array .* or a plain object/),
      }),
    );
  });

  test.each(NO_ARGUMENTS)('%s never reaches the server', async (_, args) => {
    const cluster = new FakeCluster();
    const db = cluster.client.database('d');
    const refused = { code: 'INVALID_ARGUMENT' };
    const text = 'update p set a = ?';
    const pair: BatchStatement = [text, untyped(args)];
    await expect(db.execute(text, untyped(args))).rejects.toMatchObject(refused);
    await expect(db.execute({ sql: text, args: untyped(args) })).rejects.toMatchObject(refused);
    await expect(db.query(text, untyped(args))).rejects.toMatchObject(refused);
    await expect(db.batch([pair])).rejects.toMatchObject(refused);
    await expect(db.prepare(text).first(untyped(args))).rejects.toMatchObject(refused);
    expect(cluster.statements).toEqual([]);
  });
});

const INSERT = 'insert into p (a, b) values (:a, :b)';

const MISSING: [sql: string, args: Args | undefined, missing: string][] = [
  ['select ?, ?', [1], 'parameter 2 '],
  ['select ?', undefined, 'parameter 1 '],
  ['select ?', {}, 'parameter 1 '],
  ['select ?3', [1, 2], 'parameter ?3 '],
  [INSERT, [1], 'parameter :b '],
  [INSERT, { a: 1, bb: 2 }, 'parameter :b '],
  // A name without prefix is that of the first of them.
  ['select :a, @a', { a: 1 }, 'parameter @a '],
  ['select :a, @a', { ':a': 1, a: 1 }, 'parameter @a '],
];

describe('a parameter without a value', () => {
  test.each(MISSING)('%s with %j is refused by its name', async (text, args, missing) => {
    for (const speaks of ['extension', 'failure'] as const) {
      const cluster = new FakeCluster({ speaks });
      const db = cluster.client.database('d');
      const refused = { code: 'PARAMETERS', message: expect.stringContaining(missing) };
      for (const each of [db, db.session()]) {
        await expect(each.execute(text, args)).rejects.toMatchObject(refused);
        await expect(each.query({ sql: text, args })).rejects.toMatchObject(refused);
        await expect(each.first(text, args)).rejects.toMatchObject(refused);
        await expect(each.prepare(text).all(args)).rejects.toMatchObject(refused);
        expect(() => each.stream(text, args)).toThrow(expect.objectContaining(refused));
        const batch = each.batch(['select 1', [text, args]]);
        await expect(batch).rejects.toMatchObject({ ...refused, statementIndex: 1 });
      }
      expect(cluster.statements).toEqual([]);
    }
  });

  test('is refused in a transaction, which continues', async () => {
    const cluster = new FakeCluster();
    const transaction = await cluster.clock.until(cluster.client.database('d').transaction());
    const refused = { code: 'PARAMETERS', message: expect.stringContaining(':b') };
    await expect(transaction.execute(INSERT, { a: 1 })).rejects.toMatchObject(refused);
    await expect(transaction.batch([[INSERT, { a: 1 }]])).rejects.toMatchObject(refused);
    expect(transaction.closed).toBe(false);
    await cluster.clock.until(transaction.execute(INSERT, { a: 1, b: null }));
    expect(cluster.statements).toEqual(['begin immediate', INSERT]);
  });

  test('is refused in a text of several statements, which takes no values', async () => {
    const cluster = new FakeCluster();
    const db = cluster.client.database('d');
    const refused = { code: 'PARAMETERS', message: expect.stringContaining(':b') };
    await expect(db.executeMultiple(`select 1; select ':a', :b`)).rejects.toMatchObject(refused);
    expect(cluster.statements).toEqual([]);
  });
});

test.each<[string, Args]>([
  ['select ?3', [1, 2, 3]],
  ['select ?2, ?1, ?2', [1, 2]],
  ['select :a, @b, $c, :a', { a: 1, '@b': 2, c: null }],
  ['select ?2', { 2: 1 }],
  // EXPLAIN does not run the statement.
  [' explain query plan select * from t where id = ?', []],
  // Only the server knows how many parameters the statement takes.
  ['select ?', [1, 2]],
])('%s runs with %j', async (text, args) => {
  const cluster = new FakeCluster();
  await cluster.clock.until(cluster.client.database('d').execute(text, args));
  expect(cluster.statements).toEqual([text]);
});

test('objects of names may lack a prototype, or be a row of another result', () => {
  const named = { kind: 'named', values: [['a', 1]] };
  expect(toParameters({ a: 1 })).toEqual(named);
  expect(toParameters(Object.assign(Object.create(null), { a: 1 }))).toEqual(named);
  expect(toParameters(rowFactory(['a'], 'indexed')([1]))).toEqual(named);
  expect(toParameters(rowFactory(['a', 'a'], 'indexed')([1, 2]))).toEqual(named);
});

test.each([
  [[1, undefined], 'parameter 2 is undefined'],
  // biome-ignore lint/suspicious/noSparseArray: that is what is tested
  [[1, , 3], 'parameter 2 is undefined'],
  [{ a: 1, name: undefined }, 'parameter "name" is undefined'],
  [[{}], 'parameter 1 is of type Object'],
  [{ when: new Date(Number.NaN) }, 'parameter "when" is an invalid Date'],
  [[Number.NaN], 'parameter 1 is NaN'],
])('%j: the message names the parameter', (args, message) => {
  expect(() => toParameters(untyped(args))).toThrow(message);
});

describe('an array for $N', () => {
  test.each(['$2, $1', '$10, $9', '$1, $3, $2', '$2, ?, $1', '$2::int, $1::text'])(
    'is refused for %s',
    (places) => {
      expect(() => toStatement(`select ${places}`, places.split(','))).toThrow(
        expect.objectContaining({
          code: 'PARAMETERS',
          message: expect.stringContaining('write ?N'),
        }),
      );
    },
  );

  test.each([
    '$1, $2, $1',
    '$9, $10',
    '$0, $1',
    '?2, ?1',
    '$b, $a',
    '$2nd, $1st',
    "'$3', a$3, /* $3 */ $1, $2",
  ])('is accepted for %s', (places) => {
    expect(toStatement(`select ${places}`, [1, 2]).parameters.values).toEqual([1, 2]);
  });

  test.each<[string, number[]]>([
    ['select $2, $1', [5, 5]],
    ['select $1, $3, $2', [1, 5, 5]],
    ['select $1, $2, $1::int', [1, 2, 1]],
    ['explain select $2, $1', []],
    ['explain query plan select $2, $1', [1, 2]],
  ])('is accepted where the order makes no difference: %s with %j', (text, values) => {
    expect(toStatement(text, values).parameters.values).toEqual(values);
  });
});
