import type { Database } from '../../client/index.ts';
import { ProgressLine } from '../terminal/progress-line.ts';
import type { Ledger } from './ledger.ts';

export const ORDERS = 100_000;
const ROWS_PER_BATCH = 250;

/** The demo's schema, which exercises a foreign key, an index, a trigger and full-text search. */
export const SCHEMA = `
CREATE TABLE customers (id INTEGER PRIMARY KEY, name TEXT NOT NULL, orders INTEGER NOT NULL DEFAULT 0);
CREATE TABLE orders (
  id INTEGER PRIMARY KEY,
  customer INTEGER NOT NULL REFERENCES customers (id),
  item TEXT NOT NULL,
  cents INTEGER NOT NULL CHECK (cents >= 0)
) STRICT;
CREATE INDEX orders_by_customer ON orders (customer, cents DESC);
CREATE VIRTUAL TABLE items USING fts5 (item, content = 'orders', content_rowid = 'id');
CREATE TRIGGER order_inserted AFTER INSERT ON orders BEGIN
  INSERT INTO items (rowid, item) VALUES (new.id, new.item);
  UPDATE customers SET orders = orders + 1 WHERE id = new.customer;
END;
CREATE TABLE events (id INTEGER PRIMARY KEY, client INTEGER NOT NULL, note TEXT NOT NULL);
INSERT INTO customers (id, name)
  WITH RECURSIVE n (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < 1000)
  SELECT id, 'customer ' || id FROM n;
`;

const INSERT_ORDERS = `
INSERT INTO orders (id, customer, item, cents)
  WITH RECURSIVE n (id) AS (SELECT ?1 UNION ALL SELECT id + 1 FROM n WHERE id < ?2)
  SELECT id, 1 + abs(random()) % 1000,
    ('["red","green","blue","white","black"]' ->> (id % 5)) || ' ' || ('["lamp","chair","table","shelf"]' ->> (id % 4)),
    abs(random()) % 100000 FROM n`;

/** The demo's queries by title. They use joins, window functions, FTS5, JSON and aggregates. */
export const QUERIES: Readonly<Record<string, string>> = {
  'orders and their value': 'SELECT count(*) AS orders, sum(cents) / 100 AS total FROM orders',
  'customers with the most orders':
    'SELECT name, orders FROM customers ORDER BY orders DESC, id LIMIT 3',
  'customers whose trigger-maintained count is wrong': `SELECT count(*) AS wrong FROM customers c
    WHERE orders <> (SELECT count(*) FROM orders o WHERE o.customer = c.id)`,
  'second-largest order of three customers': `WITH ranked AS (
      SELECT customer, item, cents, row_number() OVER (PARTITION BY customer ORDER BY cents DESC, id) AS rank FROM orders)
    SELECT name, item, cents FROM ranked JOIN customers c ON c.id = customer WHERE rank = 2 ORDER BY c.id LIMIT 3`,
  'full text: red lamps': "SELECT count(*) AS orders FROM items WHERE items MATCH 'red lamp'",
  'items as JSON':
    'SELECT json_group_object(item, n) AS items FROM (SELECT item, count(*) AS n FROM orders GROUP BY item LIMIT 3)',
  'foreign key violations': 'SELECT count(*) AS broken FROM pragma_foreign_key_check',
};

/** Fills the demo's table `orders` in batches, through all clients concurrently. */
export async function loadOrders(clients: readonly Database[], ledger: Ledger): Promise<void> {
  const line = new ProgressLine();
  let next = 1;
  const work = async (client: Database): Promise<void> => {
    while (next <= ORDERS) {
      const first = next;
      const last = first + ROWS_PER_BATCH - 1;
      next = last + 1;
      const ids = Array.from({ length: ROWS_PER_BATCH }, (_, i) => first + i);
      await ledger.write(ids, () => client.execute(INSERT_ORDERS, [first, last]));
      line.show(() => `   ${first} of ${ORDERS} orders`);
    }
  };
  await Promise.all(clients.map(work));
  line.clear();
}

/** Every client inserts single rows with new ids until `stop` is aborted. */
export async function writeEvents(
  clients: readonly Database[],
  stop: AbortSignal,
  ledger: Ledger,
): Promise<void> {
  let next = 1;
  const work = async (client: Database, number: number): Promise<void> => {
    while (!stop.aborted) {
      const id = next++;
      const row = [id, number, `event ${id} of client ${number}`];
      const sql = 'INSERT INTO events (id, client, note) VALUES (?, ?, ?)';
      await ledger.write([id], () => client.execute(sql, row));
    }
  };
  await Promise.all(clients.map(work));
}
