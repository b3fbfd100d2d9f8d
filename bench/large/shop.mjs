// The application of the benchmark: a shop's customers and orders, with the indexes that its developers would declare.
import { randomInt } from 'node:crypto';

export const SCHEMA = `
  CREATE TABLE customers (id INTEGER PRIMARY KEY, email TEXT NOT NULL UNIQUE, name TEXT NOT NULL, created_at INTEGER NOT NULL);
  CREATE TABLE orders (
    id INTEGER PRIMARY KEY,
    customer_id INTEGER NOT NULL REFERENCES customers,
    reference TEXT NOT NULL,
    status TEXT NOT NULL,
    total_cents INTEGER NOT NULL,
    created_at INTEGER NOT NULL,
    address TEXT NOT NULL,
    items TEXT NOT NULL
  );
  CREATE INDEX orders_customer ON orders (customer_id);
  CREATE INDEX orders_status ON orders (status, created_at)`;

const BATCH_CUSTOMERS = 2_000;
const BATCH_ORDERS = 20_000;
const ITEMS_PER_ORDER = 5;

const below = (limit) => `abs(random() % (${limit}))`;
const NUMBERS = 'WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < ?1)';
const ITEM =
  '{"sku":"SKU-%05d","title":"Cotton shirt, regular fit","quantity":1,"price_cents":%d,"tax_rate":0.19,"warehouse":"central"}';
const forEachItem = (sql) => Array(ITEMS_PER_ORDER).fill(sql).join();

const ADD_CUSTOMERS = `${NUMBERS}
  INSERT INTO customers (email, name, created_at)
  SELECT lower(hex(randomblob(8))) || '@example.org', 'Customer ' || ${below(1e6)}, unixepoch() FROM s`;
/** One order in ten comes from any customer, and the others from those of the same batch. */
const ADD_ORDERS = `${NUMBERS}
  INSERT INTO orders (customer_id, reference, status, total_cents, created_at, address, items)
  SELECT (SELECT max(id) FROM customers) - ${below(`iif(i % 10, ${BATCH_CUSTOMERS}, (SELECT max(id) FROM customers))`)},
    hex(randomblob(6)), iif(i % 50, 'delivered', 'open'), ${below(50_000)}, unixepoch(),
    printf('%d Station Road, %05d Springfield', ${below(200)}, ${below(1e5)}),
    printf('[${forEachItem(ITEM)}]', ${forEachItem(`${below(1e5)}, ${below(1e4)}`)})
  FROM s`;

/** Adds about 16 MB in one transaction, as a bulk load would. */
export function addBatch(db, options) {
  const statements = [
    [ADD_CUSTOMERS, [BATCH_CUSTOMERS]],
    [ADD_ORDERS, [BATCH_ORDERS]],
  ];
  return db.batch(statements, 'write', options);
}

export async function sizeBytes(db) {
  return (await db.first('PRAGMA page_count')).page_count * 4096;
}

/** Returns calls that read and change an order with a random key. Each throws if that order is missing. */
export async function randomCalls(db) {
  const { orders } = await db.first('SELECT max(id) AS orders FROM orders');
  return {
    async read() {
      const id = randomInt(1, orders + 1);
      const sql =
        'SELECT o.*, c.email FROM orders o JOIN customers c ON c.id = customer_id WHERE o.id = ?';
      if ((await db.first(sql, [id])) === undefined) throw new Error(`order ${id} is missing`);
    },
    async write(rows = 1) {
      const ids = new Set(Array.from({ length: rows }, () => randomInt(1, orders + 1)));
      const sql = `UPDATE orders SET total_cents = total_cents + 1, status = 'returned' WHERE id IN (${[...ids].fill('?')})`;
      const { rowsAffected } = await db.execute(sql, [...ids]);
      if (rowsAffected !== ids.size) throw new Error(`one of the orders ${[...ids]} is missing`);
    },
  };
}
