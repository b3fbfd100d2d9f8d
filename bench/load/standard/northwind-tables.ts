import type { Dialect } from './driver.ts';
import {
  type Column,
  type Columns,
  integer,
  RandomColumns,
  statementsFor,
  type Table,
} from './generated-tables.ts';

// A shop with the tables and sizes of Drizzle's Northwind benchmark, filled with made-up words.

export const ROWS_IN = {
  customers: 10_000,
  employees: 200,
  suppliers: 1_000,
  products: 5_000,
  orders: 50_000,
} as const;

const LINES_MAX = 25;
/** The order that a row of `details` belongs to, from 0. */
const ORDER = `(i / ${LINES_MAX})`;
/** Most orders have a few lines, and one in twenty has 18 to 25. */
const LINES = `case
  when ${ORDER} % 101 < 61 then 1 + ${ORDER} % 4
  when ${ORDER} % 101 < 81 then 5 + ${ORDER} % 6
  when ${ORDER} % 101 < 96 then 11 + ${ORDER} % 7
  else 18 + ${ORDER} % 8 end`;

const random = new RandomColumns();
const id = integer('i + 1');

function hundredths(most: number): Column {
  return { type: 'double precision', value: `${random.between(0, most).value} / 100.0` };
}

function unixTime(): Column {
  return random.between(1_400_000_000, 1_700_000_000);
}

function address(): Columns {
  return {
    address: random.words(3),
    city: random.words(1),
    postal_code: random.words(1),
    region: random.words(1),
    country: random.words(1),
  };
}

function company(): Columns {
  return {
    id,
    name: random.words(3),
    contact_name: random.words(2),
    contact_title: random.words(3),
    ...address(),
    phone: random.words(2),
  };
}

export const NORTHWIND_TABLES: Readonly<Record<string, Table>> = {
  customers: {
    rows: ROWS_IN.customers,
    key: 'id',
    columns: { ...company(), fax: random.words(2) },
  },
  suppliers: { rows: ROWS_IN.suppliers, key: 'id', columns: company() },
  employees: {
    rows: ROWS_IN.employees,
    key: 'id',
    indexes: ['manager_id'],
    columns: {
      id,
      last_name: random.words(1),
      first_name: random.words(1),
      title: random.words(3),
      born_at: unixTime(),
      hired_at: unixTime(),
      ...address(),
      phone: random.words(2),
      extension: random.between(100, 9_999),
      notes: random.words(5),
      manager_id: integer('nullif(i / 4, 0)'),
    },
  },
  products: {
    rows: ROWS_IN.products,
    key: 'id',
    indexes: ['supplier_id'],
    columns: {
      id,
      name: random.words(3),
      unit: random.words(2),
      price: hundredths(30_000),
      in_stock: random.between(0, 125),
      on_order: integer(0),
      reorder_level: random.between(0, 30),
      discontinued: random.between(0, 1),
      supplier_id: random.between(1, ROWS_IN.suppliers),
    },
  },
  orders: {
    rows: ROWS_IN.orders,
    key: 'id',
    columns: {
      id,
      ordered_at: unixTime(),
      required_at: unixTime(),
      shipped_at: unixTime(),
      shipper: random.between(1, 3),
      freight: hundredths(100_000),
      ...address(),
      customer_id: random.between(1, ROWS_IN.customers),
      employee_id: random.between(1, ROWS_IN.employees),
    },
  },
  details: {
    rows: ROWS_IN.orders * LINES_MAX,
    where: `i % ${LINES_MAX} < ${LINES}`,
    indexes: ['order_id', 'product_id'],
    columns: {
      price: hundredths(30_000),
      quantity: random.between(1, 130),
      discount: hundredths(25),
      order_id: integer(`${ORDER} + 1`),
      product_id: random.between(1, ROWS_IN.products),
    },
  },
};

function fullTextIndex(dialect: Dialect, table: string): string[] {
  if (dialect === 'postgres')
    return [`create index on ${table} using gin (to_tsvector('simple', name))`];
  return [
    `create virtual table ${table}_search using fts5(name, content = ${table}, content_rowid = id)`,
    `insert into ${table}_search (rowid, name) select id, name from ${table}`,
  ];
}

export function northwindStatements(dialect: Dialect): string[] {
  return [
    ...statementsFor(dialect, NORTHWIND_TABLES),
    ...fullTextIndex(dialect, 'customers'),
    ...fullTextIndex(dialect, 'products'),
  ];
}
