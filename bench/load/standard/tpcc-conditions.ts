import { DISTRICTS, initiallyDelivered, initialStock, type TpccSize } from './tpcc-tables.ts';

const ITS_ORDERS = 'customer_order where o_w_id = d_w_id and o_d_id = d_id';
const ITS_NEW_ORDERS = 'new_order where no_w_id = d_w_id and no_d_id = d_id';
const IS_ITS_LINE = 'ol_w_id = o_w_id and ol_d_id = o_d_id and ol_o_id = o_id';

/**
 * Returns queries for the rows that break TPC-C's twelve consistency conditions, which are numbered, and two of our own.
 * `acknowledged` is the number of orders and payments since the tables were filled.
 */
export function tpccViolations(size: TpccSize, acknowledged: number): Record<string, string> {
  const initialRows = size.warehouses * DISTRICTS * size.customers;
  return {
    "warehouses' totals (1, 8)": `select w_id from warehouse
      where w_ytd <> (select sum(d_ytd) from district where d_w_id = w_id)
        or w_ytd <> (select sum(h_amount) from history where h_w_id = w_id)`,
    'order ids (2, 3)': `select d_w_id, d_id from district
      where d_next_o_id <> (select max(o_id) + 1 from ${ITS_ORDERS})
        or d_next_o_id <> (select max(no_o_id) + 1 from ${ITS_NEW_ORDERS})
        or d_next_o_id <> (select min(no_o_id) + count(*) from ${ITS_NEW_ORDERS})`,
    "districts' lines (4)": `select d_w_id, d_id from district
      where (select sum(o_ol_cnt) from ${ITS_ORDERS})
        <> (select count(*) from order_line where ol_w_id = d_w_id and ol_d_id = d_id)`,
    'open orders (5)': `select o_w_id, o_d_id, o_id from customer_order
      where (o_carrier_id is null)
        <> exists (select 1 from new_order where no_w_id = o_w_id and no_d_id = o_d_id and no_o_id = o_id)`,
    "orders' lines (6, 7)": `select o_w_id, o_d_id, o_id from customer_order
      where o_ol_cnt <> (select count(*) from order_line
        where ${IS_ITS_LINE} and (ol_delivery_d is null) = (o_carrier_id is null))`,
    "districts' totals (9)": `select d_w_id, d_id, d_ytd from district
      except select h_w_id, h_d_id, sum(h_amount) from history group by 1, 2`,
    // Given the twelfth condition, this is the tenth.
    "customers' payments (10)": `select c_w_id, c_d_id, c_id, c_ytd_payment from customer
      except select h_c_w_id, h_c_d_id, h_c_id, sum(h_amount) from history group by 1, 2, 3`,
    // Without the customers' counts, this condition would hold only until the first delivery.
    'deliveries (11)': `select d_w_id, d_id from district
      where (select count(*) from ${ITS_ORDERS}) - (select count(*) from ${ITS_NEW_ORDERS})
        <> ${initiallyDelivered(size)} + (select sum(c_delivery_cnt) from customer where c_w_id = d_w_id and c_d_id = d_id)`,
    "customers' balances (12)": `select c_w_id, c_d_id, c_id, c_balance + c_ytd_payment from customer
      except select o_w_id, o_d_id, o_c_id, sum((select coalesce(sum(ol_amount), 0) from order_line
        where ${IS_ITS_LINE} and ol_delivery_d is not null)) from customer_order group by 1, 2, 3`,
    // Stock is refilled by 91 at a time.
    'no lost update of stock': `select s_w_id, s_i_id from stock
      where (s_quantity + s_ytd - ${initialStock('s_i_id')}) % 91 <> 0`,
    'acknowledged orders and payments': `select 1
      where (select count(*) from customer_order) + (select count(*) from history) <> ${2 * initialRows + acknowledged}`,
  };
}
