import type { RowQuery, Value } from './driver.ts';
import { DISTRICTS } from './tpcc-tables.ts';

// The statements of TPC-C's five transactions. Their inputs are drawn beforehand, so a retry does the same work.

export interface Transaction {
  readonly query: RowQuery;
  /** Ends a SELECT whose row is written back. Without FOR UPDATE, PostgreSQL's default isolation would lose updates. */
  readonly forUpdate: string;
}

export type DistrictKey = readonly [warehouse: number, district: number];

/** A customer, by id or by last name. */
export interface Customer {
  readonly district: DistrictKey;
  readonly idOrName: Value;
}

export interface OrderLine {
  readonly item: number;
  readonly warehouse: number;
  readonly quantity: number;
}

/** Rolls back an order. TPC-C asks for that in one order of a hundred. */
export class UnknownItem extends Error {}

const THE_DISTRICT = 'd_w_id = ? and d_id = ?';
const THE_CUSTOMER = 'c_w_id = ? and c_d_id = ? and c_id = ?';
const THE_ORDER = 'o_w_id = ? and o_d_id = ? and o_id = ?';
const ITS_LINES = 'ol_w_id = ? and ol_d_id = ? and ol_o_id = ?';
const THE_STOCK = 's_w_id = ? and s_i_id = ?';

function now(): string {
  return new Date().toISOString();
}

/** Of several customers with the same last name, TPC-C takes the middle one. */
async function keyOf(query: RowQuery, { district, idOrName }: Customer): Promise<Value[]> {
  if (typeof idOrName === 'number') return [...district, idOrName];
  const namesakes = await query(
    'select c_id from customer where c_w_id = ? and c_d_id = ? and c_last = ? order by c_first',
    [...district, idOrName],
  );
  return [...district, namesakes[Math.ceil(namesakes.length / 2) - 1].c_id];
}

export async function newOrder(
  { query, forUpdate }: Transaction,
  district: DistrictKey,
  customer: number,
  lines: readonly OrderLine[],
): Promise<void> {
  const [home, districtId] = district;
  await query(
    `select c_discount, c_last, c_credit, w_tax from customer, warehouse where ${THE_CUSTOMER} and w_id = c_w_id`,
    [...district, customer],
  );
  const [{ d_next_o_id: id }] = await query(
    `select d_next_o_id, d_tax from district where ${THE_DISTRICT}${forUpdate}`,
    district,
  );
  await query(`update district set d_next_o_id = ? where ${THE_DISTRICT}`, [
    Number(id) + 1,
    ...district,
  ]);
  const order = [...district, id];
  const isAllLocal = lines.every(({ warehouse }) => warehouse === home);
  const header = [...order, customer, now(), lines.length, Number(isAllLocal)];
  await query('insert into customer_order values (?, ?, ?, ?, ?, null, ?, ?)', header);
  await query('insert into new_order values (?, ?, ?)', order);
  for (const [i, { item, warehouse, quantity }] of lines.entries()) {
    const [found] = await query('select i_price, i_name, i_data from catalog_item where i_id = ?', [
      item,
    ]);
    if (found === undefined) throw new UnknownItem();
    const [stock] = await query(
      `select s_quantity, s_data, s_dist_${districtId} as note from stock where ${THE_STOCK}${forUpdate}`,
      [warehouse, item],
    );
    const left = Number(stock.s_quantity) - quantity;
    await query(
      `update stock set s_quantity = ?, s_ytd = s_ytd + ?, s_order_cnt = s_order_cnt + 1,
        s_remote_cnt = s_remote_cnt + ? where ${THE_STOCK}`,
      [left >= 10 ? left : left + 91, quantity, Number(warehouse !== home), warehouse, item],
    );
    const amount = quantity * Number(found.i_price);
    const line = [...order, i + 1, item, warehouse, quantity, amount, stock.note];
    await query('insert into order_line values (?, ?, ?, ?, ?, ?, null, ?, ?, ?)', line);
  }
}

export async function payment(
  { query, forUpdate }: Transaction,
  district: DistrictKey,
  customer: Customer,
  amount: number,
): Promise<void> {
  const [home] = district;
  await query('update warehouse set w_ytd = w_ytd + ? where w_id = ?', [amount, home]);
  const [{ w_name: warehouseName }] = await query(
    'select w_name, w_street_1, w_street_2, w_city, w_state, w_zip from warehouse where w_id = ?',
    [home],
  );
  await query(`update district set d_ytd = d_ytd + ? where ${THE_DISTRICT}`, [amount, ...district]);
  const [{ d_name: districtName }] = await query(
    `select d_name, d_street_1, d_street_2, d_city, d_state, d_zip from district where ${THE_DISTRICT}`,
    district,
  );
  const key = await keyOf(query, customer);
  const [account] = await query(
    `select c_first, c_middle, c_last, c_street_1, c_street_2, c_city, c_state, c_zip, c_phone, c_since,
      c_credit, c_credit_lim, c_discount, c_balance from customer where ${THE_CUSTOMER}${forUpdate}`,
    key,
  );
  await query(
    `update customer set c_balance = ?, c_ytd_payment = c_ytd_payment + ?, c_payment_cnt = c_payment_cnt + 1
      where ${THE_CUSTOMER}`,
    [Number(account.c_balance) - amount, amount, ...key],
  );
  if (account.c_credit === 'BC') {
    const [{ c_data: earlier }] = await query(
      `select c_data from customer where ${THE_CUSTOMER}`,
      key,
    );
    const notes = [...key, ...district, amount, earlier].join(' ').slice(0, 500);
    await query(`update customer set c_data = ? where ${THE_CUSTOMER}`, [notes, ...key]);
  }
  const entry = [...key, ...district, now(), amount, `${warehouseName}    ${districtName}`];
  await query('insert into history values (?, ?, ?, ?, ?, ?, ?, ?)', entry);
}

/** Throws if it sees a part of an order or of its delivery. */
export async function orderStatus({ query }: Transaction, customer: Customer): Promise<void> {
  const key = await keyOf(query, customer);
  await query(
    `select c_balance, c_first, c_middle, c_last from customer where ${THE_CUSTOMER}`,
    key,
  );
  const [order] = await query(
    `select o_id, o_entry_d, o_carrier_id, o_ol_cnt from customer_order
      where o_w_id = ? and o_d_id = ? and o_c_id = ? order by o_id desc limit 1`,
    key,
  );
  const lines = await query(
    `select ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_delivery_d from order_line where ${ITS_LINES}`,
    [...customer.district, order.o_id],
  );
  const isOpen = order.o_carrier_id === null;
  if (lines.filter((line) => (line.ol_delivery_d === null) === isOpen).length !== order.o_ol_cnt)
    throw new Error(`Order-Status read lines that do not match order ${order.o_id}`);
}

/** Delivers the oldest open order of each district. */
export async function delivery(
  { query, forUpdate }: Transaction,
  home: number,
  carrier: number,
): Promise<void> {
  for (let district = 1; district <= DISTRICTS; district++) {
    const [oldest] = await query(
      `select no_o_id from new_order where no_w_id = ? and no_d_id = ? order by no_o_id limit 1${forUpdate}`,
      [home, district],
    );
    if (oldest === undefined) continue;
    const order = [home, district, oldest.no_o_id];
    await query('delete from new_order where no_w_id = ? and no_d_id = ? and no_o_id = ?', order);
    const [{ o_c_id: customer }] = await query(
      `select o_c_id from customer_order where ${THE_ORDER}`,
      order,
    );
    await query(`update customer_order set o_carrier_id = ? where ${THE_ORDER}`, [
      carrier,
      ...order,
    ]);
    await query(`update order_line set ol_delivery_d = ? where ${ITS_LINES}`, [now(), ...order]);
    const [{ amount }] = await query(
      `select sum(ol_amount) as amount from order_line where ${ITS_LINES}`,
      order,
    );
    await query(
      `update customer set c_balance = c_balance + ?, c_delivery_cnt = c_delivery_cnt + 1 where ${THE_CUSTOMER}`,
      [amount, home, district, customer],
    );
  }
}

/** Counts the items of the last twenty orders whose stock is low. */
export async function stockLevel(
  { query }: Transaction,
  district: DistrictKey,
  threshold: number,
): Promise<void> {
  const [{ d_next_o_id: next }] = await query(
    `select d_next_o_id from district where ${THE_DISTRICT}`,
    district,
  );
  await query(
    `select count(distinct s_i_id) as low from order_line, stock
      where ol_w_id = ? and ol_d_id = ? and ol_o_id >= ? and ol_o_id < ?
        and s_w_id = ol_w_id and s_i_id = ol_i_id and s_quantity < ?`,
    [...district, Number(next) - 20, next, threshold],
  );
}
