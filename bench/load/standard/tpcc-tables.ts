import type { Dialect } from './driver.ts';
import {
  type Column,
  type Columns,
  integer,
  RandomColumns,
  statementsFor,
  type Table,
  text,
} from './generated-tables.ts';

// The nine tables of TPC-C with their initial rows. Money is in cents, and rates are in hundredths of a percent.

export interface TpccSize {
  /** At least two. */
  readonly warehouses: number;
  /** Of each district, which starts with as many orders. A multiple of ten. */
  readonly customers: number;
  readonly items: number;
}

/** TPC-C fixes all but the number of warehouses. */
export const TPCC_SIZE: TpccSize = { warehouses: 3, customers: 3_000, items: 100_000 };
export const DISTRICTS = 10;
export const LAST_NAMES = 1_000;

const NAME_SYLLABLES = [
  'BAR',
  'OUGHT',
  'ABLE',
  'PRI',
  'PRES',
  'ESE',
  'ANTI',
  'CALLY',
  'ATION',
  'EING',
];
const DIGIT_UNITS = [100, 10, 1];
const LINES_MAX = 15;
const FIRST_PAYMENT = 1_000;
const LOADED_AT = "'2026-01-01T00:00:00.000Z'";

/** A last name has one syllable for each digit of its number. */
export function lastName(number: number): string {
  return DIGIT_UNITS.map((unit) => NAME_SYLLABLES[Math.floor(number / unit) % 10]).join('');
}

function lastNameColumn(number: string): Column {
  const cases = NAME_SYLLABLES.map((syllable, digit) => `when ${digit} then '${syllable}'`).join(
    ' ',
  );
  return text(
    DIGIT_UNITS.map((unit) => `case (${number}) / ${unit} % 10 ${cases} end`).join(' || '),
  );
}

/** Returns how many of a district's initial orders are already delivered. */
export function initiallyDelivered({ customers }: TpccSize): number {
  return (customers / 10) * 7;
}

/** Returns SQL for an item's initial stock, from 10 to 100. */
export function initialStock(item: string): string {
  return `(10 + (${item}) * 37 % 91)`;
}

function cents(amount: number): Column {
  return { type: 'bigint', value: String(amount) };
}

function address(random: RandomColumns, prefix: string): Columns {
  return {
    [`${prefix}_street_1`]: random.letters(10, 20),
    [`${prefix}_street_2`]: random.letters(10, 20),
    [`${prefix}_city`]: random.letters(10, 20),
    [`${prefix}_state`]: random.letters(2),
    [`${prefix}_zip`]: random.letters(9),
  };
}

/** The columns of the warehouse and the district, in a table with `rowsEach` rows for each district. */
function districtKey(prefix: string, rowsEach: number): Columns {
  return {
    [`${prefix}_w_id`]: integer(`i / ${rowsEach * DISTRICTS} + 1`),
    [`${prefix}_d_id`]: integer(`i / ${rowsEach} % ${DISTRICTS} + 1`),
  };
}

function companyTables(
  random: RandomColumns,
  { warehouses, customers }: TpccSize,
): Record<string, Table> {
  return {
    warehouse: {
      rows: warehouses,
      key: 'w_id',
      columns: {
        w_id: integer('i + 1'),
        w_name: random.letters(6, 10),
        ...address(random, 'w'),
        w_tax: random.between(0, 2_000),
        w_ytd: cents(DISTRICTS * customers * FIRST_PAYMENT),
      },
    },
    district: {
      rows: warehouses * DISTRICTS,
      key: 'd_w_id, d_id',
      columns: {
        d_w_id: integer(`i / ${DISTRICTS} + 1`),
        d_id: integer(`i % ${DISTRICTS} + 1`),
        d_name: random.letters(6, 10),
        ...address(random, 'd'),
        d_tax: random.between(0, 2_000),
        d_ytd: cents(customers * FIRST_PAYMENT),
        d_next_o_id: integer(customers + 1),
      },
    },
  };
}

function customerTables(
  random: RandomColumns,
  { warehouses, customers }: TpccSize,
): Record<string, Table> {
  const rows = warehouses * DISTRICTS * customers;
  const number = `i % ${customers}`;
  const skewedName = `((${random.between(0, 255).value} | ${random.between(0, LAST_NAMES - 1).value}) + 100) % ${LAST_NAMES}`;
  return {
    customer: {
      rows,
      key: 'c_w_id, c_d_id, c_id',
      indexes: ['c_w_id, c_d_id, c_last, c_first'],
      columns: {
        ...districtKey('c', customers),
        c_id: integer(`${number} + 1`),
        c_first: random.letters(8, 16),
        c_middle: text("'OE'"),
        c_last: lastNameColumn(
          `case when ${number} < ${LAST_NAMES} then ${number} else ${skewedName} end`,
        ),
        ...address(random, 'c'),
        c_phone: random.letters(16),
        c_since: text(LOADED_AT),
        c_credit: text(`case ${random.between(1, 10).value} when 1 then 'BC' else 'GC' end`),
        c_credit_lim: cents(5_000_000),
        c_discount: random.between(0, 5_000),
        c_balance: cents(-FIRST_PAYMENT),
        c_ytd_payment: cents(FIRST_PAYMENT),
        c_payment_cnt: integer(1),
        c_delivery_cnt: integer(0),
        c_data: random.letters(300, 500),
      },
    },
    history: {
      rows,
      columns: {
        ...districtKey('h_c', customers),
        h_c_id: integer(`${number} + 1`),
        ...districtKey('h', customers),
        h_date: text(LOADED_AT),
        h_amount: integer(FIRST_PAYMENT),
        h_data: random.letters(12, 24),
      },
    },
  };
}

function orderTables(random: RandomColumns, size: TpccSize): Record<string, Table> {
  const { warehouses, customers, items } = size;
  const rows = warehouses * DISTRICTS * customers;
  const idOf = (order: string): Column => integer(`${order} % ${customers} + 1`);
  const linesOf = (order: string): string => `5 + ${order} * 7 % 11`;
  const isDelivered = (order: string): string =>
    `${order} % ${customers} < ${initiallyDelivered(size)}`;
  const orderOfLine = `i / ${LINES_MAX}`;
  const lineKey = districtKey('ol', customers * LINES_MAX);
  return {
    customer_order: {
      rows,
      key: 'o_w_id, o_d_id, o_id',
      indexes: ['o_w_id, o_d_id, o_c_id, o_id'],
      columns: {
        ...districtKey('o', customers),
        o_id: idOf('i'),
        // Multiplying by a prime shuffles the customers, and leaves each with one order.
        o_c_id: idOf('i * 7919'),
        o_entry_d: text(LOADED_AT),
        o_carrier_id: integer(
          `case when ${isDelivered('i')} then ${random.between(1, 10).value} end`,
        ),
        o_ol_cnt: integer(linesOf('i')),
        o_all_local: integer(1),
      },
    },
    new_order: {
      rows,
      where: `not (${isDelivered('i')})`,
      key: 'no_w_id, no_d_id, no_o_id',
      columns: { ...districtKey('no', customers), no_o_id: idOf('i') },
    },
    order_line: {
      rows: rows * LINES_MAX,
      where: `i % ${LINES_MAX} < ${linesOf(orderOfLine)}`,
      key: 'ol_w_id, ol_d_id, ol_o_id, ol_number',
      columns: {
        ...lineKey,
        ol_o_id: idOf(orderOfLine),
        ol_number: integer(`i % ${LINES_MAX} + 1`),
        ol_i_id: random.between(1, items),
        ol_supply_w_id: lineKey.ol_w_id,
        ol_delivery_d: text(`case when ${isDelivered(orderOfLine)} then ${LOADED_AT} end`),
        ol_quantity: integer(5),
        ol_amount: integer(
          `case when ${isDelivered(orderOfLine)} then 0 else ${random.between(1, 999_999).value} end`,
        ),
        ol_dist_info: random.letters(24),
      },
    },
  };
}

function itemTables(random: RandomColumns, { warehouses, items }: TpccSize): Record<string, Table> {
  const item = `i % ${items} + 1`;
  const districtNotes = Array.from({ length: DISTRICTS }, (_, i) => [
    `s_dist_${i + 1}`,
    random.letters(24),
  ]);
  return {
    // Every server of the bench already has a table `item`.
    catalog_item: {
      rows: items,
      key: 'i_id',
      columns: {
        i_id: integer(item),
        i_im_id: random.between(1, 10_000),
        i_name: random.letters(14, 24),
        i_price: random.between(100, 10_000),
        i_data: random.letters(26, 50),
      },
    },
    stock: {
      rows: warehouses * items,
      key: 's_w_id, s_i_id',
      columns: {
        s_w_id: integer(`i / ${items} + 1`),
        s_i_id: integer(item),
        s_quantity: integer(initialStock(item)),
        ...Object.fromEntries(districtNotes),
        s_ytd: integer(0),
        s_order_cnt: integer(0),
        s_remote_cnt: integer(0),
        s_data: random.letters(26, 50),
      },
    },
  };
}

export function tpccStatements(dialect: Dialect, size: TpccSize): string[] {
  const random = new RandomColumns();
  const groups = [companyTables, customerTables, orderTables, itemTables];
  return groups.flatMap((tablesOf) => [...statementsFor(dialect, tablesOf(random, size))]);
}
