import type { SqlDriverAdapter, SqlDriverAdapterFactory } from '@prisma/driver-adapter-utils';
import { expect, test } from 'vitest';
import { PrismaQuorate, type PrismaQuorateOptions } from '../../../dist/adapters/prisma/index.js';
import type { Database } from '../../../dist/index.js';
import { nodeForFile } from '../../../test/support/adapters/test-node.ts';
import { QuorateError, quorateErrorOf } from '../../common/base/public.ts';
import { prismaError } from './prisma-errors.ts';
import { COLUMN_TYPES } from './prisma-types.ts';

const { node } = await nodeForFile();
let database: Database;
let number = 0;

/** Returns Prisma's adapter for a new database. */
function open(options: Partial<PrismaQuorateOptions> = {}): Promise<SqlDriverAdapter> {
  database = node.database(`prisma-${++number}`);
  const factory: SqlDriverAdapterFactory = new PrismaQuorate({ database, ...options });
  return factory.connect();
}

const query = (sql: string) => ({ sql, args: [], argTypes: [] });

const TABLES = `
  create table User (id integer primary key, email text not null unique, name text, flag boolean, unique (name, flag));
  create table Post (owner integer not null references User on delete restrict)`;

test('an error without a code in Prisma reports the outcome of a write in `meta`', () => {
  const error = new QuorateError('OUTCOME_UNKNOWN', 'no answer', { outcome: 'unknown' });
  expect(prismaError(error, false)).toMatchObject({
    code: 'OUTCOME_UNKNOWN',
    meta: { outcome: 'unknown', retryable: false },
  });
});

test('quorateErrorOf finds the outcome in what Prisma passes on', () => {
  const unknown = new QuorateError('OUTCOME_UNKNOWN', 'no answer', { outcome: 'unknown' });
  const { meta } = Object(prismaError(unknown, false));
  expect(quorateErrorOf({ meta: { ...meta } })?.outcome).toBe('unknown');
  const lost = new QuorateError('TX_ABORTED', 'lost', { outcome: 'rolled-back', retryable: true });
  expect(quorateErrorOf({ meta: { driverAdapterError: prismaError(lost, true) } })).toBe(lost);
});

test("a fraction in an integer column is cut off, as by Prisma's own adapter", async () => {
  const adapter = await open();
  await adapter.executeScript(`create table Item (cents bigint, stock integer, weight real);
    insert into Item values (11.5, -2.5, 0.5)`);
  const { rows } = await adapter.queryRaw(query('select * from Item'));
  expect(rows).toEqual([[11, -2, 0.5]]);
});

test('values have the types that Prisma expects', async () => {
  const adapter = await open();
  await adapter.executeScript(
    'create table t (i integer, b bigint, d datetime, f boolean, j jsonb, n decimal, x blob)',
  );
  const typed = [
    ['int', '7'],
    ['bigint', '9007199254740993'],
    ['datetime', '1970-01-01T00:00:00.000Z'],
    ['boolean', true],
    ['json', '{"a":1}'],
    ['decimal', '1.5'],
    ['bytes', 'AQI='],
  ] as const;
  const insert = {
    sql: 'insert into t values (?, ?, ?, ?, ?, ?, ?)',
    args: typed.map(([, value]) => value),
    argTypes: typed.map(([scalarType]) => ({ scalarType, arity: 'scalar' as const })),
  };
  expect(await adapter.executeRaw(insert)).toBe(1);
  const { columnNames, columnTypes, rows } = await adapter.queryRaw(
    query('select *, 1 + 1 from t'),
  );
  expect(columnNames.map((name, index) => [name, columnTypes[index], rows[0][index]])).toEqual([
    ['i', 0, 7],
    ['b', 1, '9007199254740993'],
    ['d', 10, '1970-01-01T00:00:00.000+00:00'],
    ['f', 5, 1],
    ['j', 11, '{"a":1}'],
    ['n', 4, 1.5],
    ['x', 13, new Uint8Array([1, 2])],
    ['1 + 1', 128, 2],
  ]);
});

test('dates of CURRENT_TIMESTAMP and of numbers are in UTC', async () => {
  const adapter = await open({ timestampFormat: 'unixepoch-ms' });
  await adapter.executeScript('create table t (d datetime)');
  await adapter.executeScript("insert into t values ('2026-12-20 09:00:00'), (5)");
  const { rows } = await adapter.queryRaw(query('select d from t'));
  expect(rows).toEqual([['2026-12-20T09:00:00Z'], ['1970-01-01T00:00:00.005Z']]);
  await adapter.executeRaw({
    sql: 'update t set d = ?',
    args: [new Date(9)],
    argTypes: [{ scalarType: 'datetime', arity: 'scalar' }],
  });
  expect(await database.first('select d from t')).toEqual({ d: 9 });
});

test.each([
  [
    "insert into User (email) values ('a')",
    { kind: 'UniqueConstraintViolation', constraint: { fields: ['email'] }, table: 'User' },
  ],
  [
    "insert into User (email, name, flag) values ('b', 'Ada', 1)",
    { kind: 'UniqueConstraintViolation', constraint: { fields: ['name', 'flag'] } },
  ],
  [
    'insert into User (email) values (null)',
    { kind: 'NullConstraintViolation', constraint: { fields: ['email'] } },
  ],
  ['insert into Post values (9)', { kind: 'ForeignKeyConstraintViolation' }],
  ['delete from User', { kind: 'ForeignKeyConstraintViolation' }],
  ['select * from nowhere', { kind: 'TableDoesNotExist', table: 'nowhere' }],
  ['select age from User', { kind: 'ColumnNotFound', column: 'age' }],
  ['selec', { kind: 'sqlite', extendedCode: 1 }],
])('%s fails with the error that Prisma knows', async (sql, cause) => {
  const adapter = await open();
  await adapter.executeScript(
    `${TABLES}; insert into User values (1, 'a', 'Ada', 1); insert into Post values (1)`,
  );
  const failing = adapter.executeRaw(query(sql));
  await expect(failing).rejects.toMatchObject({ name: 'DriverAdapterError', cause });
});

test('transactions, savepoints, and open transactions when Prisma disconnects', async () => {
  const adapter = await open();
  await adapter.executeScript(TABLES);
  const add = (email: string) => query(`insert into User (email) values ('${email}')`);
  const first = await adapter.startTransaction('SERIALIZABLE');
  await first.executeRaw(add('a'));
  await first.createSavepoint?.('one');
  await first.executeRaw(add('b'));
  await first.rollbackToSavepoint?.('one');
  await first.releaseSavepoint?.('one');
  await first.commit();
  const late = first.executeRaw(add('c'));
  await expect(late).rejects.toMatchObject({ cause: { kind: 'TransactionAlreadyClosed' } });
  const second = await adapter.startTransaction();
  await second.executeRaw(add('d'));
  await adapter.dispose();
  expect(await database.query('select email from User')).toEqual([{ email: 'a' }]);
  const unknown = adapter.startTransaction('NONE' as 'SERIALIZABLE');
  await expect(unknown).rejects.toMatchObject({ cause: { kind: 'InvalidIsolationLevel' } });
});

test('a commit that violates a deferred constraint frees the write lock', async () => {
  const adapter = await open();
  await adapter.executeScript(
    `${TABLES}; create table Later (owner references User deferrable initially deferred)`,
  );
  const tx = await adapter.startTransaction();
  await tx.executeRaw(query('insert into Later values (9)'));
  await expect(tx.commit()).rejects.toThrow('FOREIGN KEY');
  await expect(tx.queryRaw(query('select 1'))).rejects.toMatchObject({
    cause: { kind: 'TransactionAlreadyClosed' },
  });
});

test('an expression is a 64-bit integer if any of its values needs that', async () => {
  const adapter = await open();
  const sql = 'values (1, 1.5), (null, 2), (9007199254740993, 9007199254740993)';
  const { columnTypes } = await adapter.queryRaw(query(sql));
  expect(columnTypes).toEqual([COLUMN_TYPES.int64, COLUMN_TYPES.unknownNumber]);
});

test.each([false, true])(
  'a whole Decimal is not divided as an integer, settleOutcomes %s',
  async (settleOutcomes) => {
    const adapter = await open({ settleOutcomes });
    await adapter.executeScript(
      'create table t (d decimal, i integer, flag); insert into t values (7, 7, 0)',
    );
    const argTypes = (['decimal', 'int', 'boolean'] as const).map((scalarType) => ({
      scalarType,
      arity: 'scalar' as const,
    }));
    const divide = {
      sql: 'update t set d = d / ?, i = i / ?, flag = ?',
      args: ['2', 2, true],
      argTypes,
    };
    await adapter.executeRaw(divide);
    const tx = await adapter.startTransaction();
    await tx.executeRaw({ ...divide, sql: 'insert into t values (7 / ?, 7 / ?, ?)' });
    await tx.commit();
    const stored = await database.query('select d, i, typeof(flag) as flag from t');
    expect(stored).toEqual(Array(2).fill({ d: 3.5, i: 3, flag: 'integer' }));
  },
);
