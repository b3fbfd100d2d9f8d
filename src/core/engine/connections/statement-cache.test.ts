import { expect, test } from 'vitest';
import { EnginePair } from '../../../../test/support/engine-pair.ts';
import { THRESHOLDS } from '../../../common/base/index.ts';
import type { Statement } from '../statements/statement.ts';
import type { Connection } from './connection.ts';

const BUDGET_BYTES = THRESHOLDS.cachedStatementBytes.value;

/** Runs a query, and returns the statement that has served it. */
function use(connection: Connection, sql: string): Statement | undefined {
  const statement = connection.prepare(sql);
  statement?.step();
  statement?.release();
  return statement;
}

const inList = (length: number): string => `select 1 in (${Array(length).fill('?')})`;
const texts = (count: number): string[] => Array.from({ length: count }, (_, n) => `select ${n}`);

/** Runs each query twice in turn, and returns how many were compiled only once. */
function keptOf(connection: Connection, queries: readonly string[]): number {
  const first = queries.map((sql) => use(connection, sql));
  return queries.filter((sql, at) => use(connection, sql) === first[at]).length;
}

test('hundreds of statements stay compiled, also one for each length of an IN list', () => {
  const k = new EnginePair();
  const queries = [...texts(500), ...Array.from({ length: 100 }, (_, n) => inList(n + 1))];
  expect(keptOf(k.writer, queries)).toBe(queries.length);
  k.end();
});

test('a repeated statement outlasts any number of those with values in their SQL', () => {
  const k = new EnginePair();
  const repeated = use(k.writer, 'select ?');
  const once = use(k.writer, 'select -1');
  const before = k.engine.usedBytes;
  texts(5_000).forEach((sql, n) => {
    use(k.writer, sql);
    if (n % 200 === 0) expect(use(k.writer, 'select ?') === repeated).toBe(true);
  });
  expect(use(k.writer, 'select -1') === once).toBe(false);
  expect(k.engine.usedBytes - before).toBeLessThan(BUDGET_BYTES);
  k.end();
});

test('a few huge statements are bounded by their size', () => {
  const k = new EnginePair();
  const before = k.engine.usedBytes;
  for (let n = 0; n < 20; n++) use(k.writer, `select ${n}, '${'x'.repeat(1_000_000)}'`);
  expect(k.engine.usedBytes - before).toBeLessThan(4 * BUDGET_BYTES);
  k.end();
});

test('connections share the budget, keep 64 statements beyond it, and return it when they close', () => {
  const k = new EnginePair();
  const [greedy, other] = [k.open(), k.open()];
  for (const sql of texts(5_000)) use(greedy, sql);
  expect(keptOf(other, texts(64))).toBe(64);
  expect(keptOf(other, texts(200))).toBe(0);
  greedy.close();
  expect(keptOf(other, texts(200))).toBe(200);
  k.end();
});

test('a statement that is in use survives the loss of its place in the cache', () => {
  const k = new EnginePair({ cacheBytes: 100_000 });
  use(k.writer, 'values (1), (2)');
  const running = k.writer.prepare('values (1), (2)');
  running?.step();
  for (const sql of texts(100)) use(k.writer, sql);
  expect([running?.step(), running?.value(0)]).toEqual([true, 2]);
  running?.release();
  expect(use(k.writer, 'values (1), (2)') === running).toBe(true);
  k.end();
});
