import loadSqlite from '@sqlite.org/sqlite-wasm';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { SeededRandom } from '../../../src/common/base/index.ts';
import { type ResultRow, type RowQuery, type SqlDriver, transactionOn } from './driver.ts';
import { Tpcc } from './tpcc.ts';
import { tpccViolations } from './tpcc-conditions.ts';
import { tpccStatements } from './tpcc-tables.ts';

const SIZE = { warehouses: 2, customers: 30, items: 200 };
const DECKS = 10;

const db = new (await loadSqlite()).oo1.DB(':memory:');
const query: RowQuery = async (sql, values) =>
  db.selectObjects(sql, values.length > 0 ? [...values] : undefined) as ResultRow[];
const driver: SqlDriver = {
  dialect: 'sqlite',
  query,
  transaction: (_, run) => transactionOn(query, 'begin', run),
};
const tpcc = new Tpcc(driver, new SeededRandom(1), SIZE);

function broken(): string[] {
  const violations = Object.entries(tpccViolations(SIZE, tpcc.acknowledged));
  return violations.filter(([, sql]) => db.selectArrays(sql).length > 0).map(([name]) => name);
}

beforeAll(async () => {
  for (const sql of tpccStatements('sqlite', SIZE)) db.exec(sql);
  for (let i = 0; i < 23 * DECKS; i++) await tpcc.operate(i);
});

afterAll(() => db.close());

test('the mix keeps all consistency conditions on plain SQLite', () => {
  expect(broken()).toEqual([]);
  const counts = 'select sum(c_payment_cnt - 1), sum(c_delivery_cnt) from customer';
  expect(db.selectArray(counts)).toEqual([10 * DECKS, 10 * DECKS]);
});

test.each([
  ["warehouses' totals (1, 8)", 'update warehouse set w_ytd = w_ytd + 1'],
  ['order ids (2, 3)', 'update district set d_next_o_id = d_next_o_id + 1'],
  ["districts' lines (4)", 'delete from order_line'],
  ['open orders (5)', 'update customer_order set o_carrier_id = null'],
  ["orders' lines (6, 7)", 'update order_line set ol_delivery_d = null'],
  ["districts' totals (9)", 'update history set h_d_id = 2'],
  ["customers' payments (10)", 'update history set h_c_id = 2'],
  ['deliveries (11)', 'update customer set c_delivery_cnt = c_delivery_cnt + 1'],
  ["customers' balances (12)", 'update customer set c_balance = c_balance + 1'],
  ['no lost update of stock', 'update stock set s_ytd = s_ytd + 1'],
  ['acknowledged orders and payments', 'delete from history'],
])('the condition "%s" finds one wrong row', (condition, damage) => {
  onTestFinished(() => void db.exec('rollback'));
  db.exec(`begin; ${damage} where rowid = 1`);
  expect(broken()).toContain(condition);
});
