import { describe, expect, expectTypeOf, test } from 'vitest';
import { FakeCluster } from '../../../test/fakes/fake-cluster.ts';
import type { Value } from '../../common/base/index.ts';
import { sql } from '../../common/sql/index.ts';
import { DatabaseReader, type LocalQuery } from '../in-process/local-reader.ts';
import type {
  AnyDatabase,
  Args,
  Database,
  InValue,
  LocalReader,
  PlainRow,
  ResultSet,
  Row,
} from './index.ts';

interface User {
  name: string;
  length: number;
}

const STATEMENT = sql`select ${7} as x`;

describe('a statement of the template tag', () => {
  test('is accepted by every call that runs one, with or without a type for rows', async () => {
    const cluster = new FakeCluster();
    cluster.a.onRequest = (request, peer) => peer.rows(request.request, ['x'], [[7]]);
    const db = cluster.client.database('d');
    const rows = db.query(STATEMENT);
    const typed = db.query<{ x: number }>(STATEMENT);
    const first = db.first<{ x: number }>({ sql: 'select :x as x', args: { x: 7 } });
    expectTypeOf(rows).resolves.toEqualTypeOf<Row[]>();
    expectTypeOf(typed).resolves.toEqualTypeOf<{ x: number }[]>();
    expectTypeOf(first).resolves.toEqualTypeOf<{ x: number } | undefined>();
    expect(await cluster.clock.until(rows)).toEqual([{ x: 7 }]);
    expect(await cluster.clock.until(typed)).toEqual([{ x: 7 }]);
    expect(await cluster.clock.until(first)).toEqual({ x: 7 });
    expect(await cluster.clock.until(db.stream(STATEMENT).next())).toMatchObject({ done: false });
    expect(new Set(cluster.statements)).toEqual(new Set(['select ? as x', 'select :x as x']));
  });

  test('takes options, and the types of its rows follow them', async () => {
    const cluster = new FakeCluster();
    cluster.a.onRequest = (request, peer) => peer.rows(request.request, ['x'], [[7]]);
    const typed = (db: Database, local: LocalReader): void => {
      const call = { key: 'k', timeoutMs: 5 };
      const plain = { rows: 'plain' } as const;
      expectTypeOf(db.execute(STATEMENT, undefined, call)).resolves.toEqualTypeOf<ResultSet>();
      expectTypeOf(db.query<User>(STATEMENT, undefined, call)).resolves.toEqualTypeOf<User[]>();
      expectTypeOf(db.first(STATEMENT, undefined, call)).resolves.toEqualTypeOf<Row | undefined>();
      expectTypeOf(db.stream(STATEMENT, undefined, call)).toExtend<AsyncIterable<Row>>();
      expectTypeOf(db.query(STATEMENT, undefined, plain)).resolves.toEqualTypeOf<PlainRow[]>();
      expectTypeOf(db.query('', undefined, plain)).resolves.toEqualTypeOf<PlainRow[]>();
      expectTypeOf(local.all(STATEMENT, undefined, plain)).toEqualTypeOf<PlainRow[]>();
      expectTypeOf(local.get(STATEMENT, undefined, {})).toEqualTypeOf<Row | undefined>();
      // @ts-expect-error Options in the place of the parameters would be refused at run time.
      void db.execute(STATEMENT, call);
    };
    expect(typed).toBeTypeOf('function');
    const rows = cluster.client.database('d').query(STATEMENT, undefined, { integers: 'bigint' });
    expect(await cluster.clock.until(rows)).toEqual([{ x: 7n }]);
  });

  test('is accepted by local reads', () => {
    const seen: Pick<LocalQuery, 'sql' | 'parameters'>[] = [];
    const reader = new DatabaseReader(
      () => ({
        get state(): never {
          throw new Error('nobody asks for it');
        },
        query({ sql, parameters }) {
          seen.push({ sql, parameters });
          const rows: Value[][] = [[7]];
          return { columns: ['x'], columnTypes: [''], rows };
        },
        close: () => undefined,
      }),
      {},
    );
    expect(reader.all(STATEMENT)).toEqual([{ x: 7 }]);
    expect(reader.get<{ x: number }>(STATEMENT)?.x).toBe(7);
    const parameters = { kind: 'positional', values: [7] };
    expect(seen).toEqual(Array(2).fill({ sql: 'select ? as x', parameters }));
  });

  test('has its own arguments, and further ones are refused, not ignored', async () => {
    const db = new FakeCluster().client.database('d');
    // What callers without types may do.
    const rows: Promise<unknown> = Reflect.apply(db.query, db, [STATEMENT, [8]]);
    await expect(rows).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});

test('named arguments may have an interface type; values without names are refused', () => {
  expectTypeOf<User>().toExtend<Args>();
  expectTypeOf<Row>().toExtend<Args>();
  expectTypeOf<{ id: number; when: Date }>().toExtend<Args>();
  expectTypeOf<readonly InValue[]>().toExtend<Args>();
  expectTypeOf<undefined[]>().not.toExtend<Args>();
  expectTypeOf<object[]>().not.toExtend<Args>();
  expectTypeOf<number>().not.toExtend<Args>();
  expectTypeOf<Date>().not.toExtend<Args>();
  expectTypeOf<Map<string, number>>().not.toExtend<Args>();
  expectTypeOf<Uint8Array>().not.toExtend<Args>();
  expectTypeOf<ArrayBuffer>().not.toExtend<Args>();
  expectTypeOf<() => number>().not.toExtend<Args>();
});

test('the types of rows follow the option rows', () => {
  const typed = (db: Database, plain: Database<PlainRow>): void => {
    const call = { rows: 'plain', timeoutMs: 5 } as const;
    expectTypeOf(db.query('')).resolves.toEqualTypeOf<Row[]>();
    expectTypeOf(db.query('', [], { timeoutMs: 5 })).resolves.toEqualTypeOf<Row[]>();
    expectTypeOf(db.query('', [], call)).resolves.toEqualTypeOf<PlainRow[]>();
    expectTypeOf(db.query<User>('', [], call)).resolves.toEqualTypeOf<User[]>();
    expectTypeOf(db.execute('', [], call)).resolves.toEqualTypeOf<ResultSet<PlainRow>>();
    expectTypeOf(plain.first('')).resolves.toEqualTypeOf<PlainRow | undefined>();
    expectTypeOf(plain.prepare('').all()).resolves.toEqualTypeOf<PlainRow[]>();
    expectTypeOf(plain.batch([])).resolves.toEqualTypeOf<ResultSet<PlainRow>[]>();
    expectTypeOf(plain.transaction((tx) => tx.query(''))).resolves.toEqualTypeOf<PlainRow[]>();
    expectTypeOf(db).toExtend<AnyDatabase>();
  };
  expect(typed).toBeTypeOf('function');
});
