import { type Random, randomBelow, SeededRandom } from '../../src/common/base/index.ts';
import type { Query } from './transfers.ts';

// A wholesaler's database with indexes, and the writing transactions of TPC-C in its proportions. Each transaction
// follows from its number, so every system does the same work.

export type FootprintWork = 'order entry' | 'small UPDATE';

/** Consecutive transactions, which run one at a time. */
export interface Transactions {
  readonly work: FootprintWork;
  /** Sets the size of all large tables. */
  readonly customers: number;
  readonly first: number;
  readonly count: number;
}

export interface SqlConnection {
  readonly query: Query;
  transaction(run: (query: Query) => Promise<void>): Promise<void>;
}

const REGIONS = 10;
const DEVICES = 50;
const PRODUCTS_PER_CUSTOMER = 3;
const PAYMENTS_PER_CUSTOMER = 3;
const LINES_PER_ORDER = 10;
const DELIVERED_AT_ONCE = 10;
const ROWS_PER_INSERT = 1_000;
const START_MS = Date.UTC(2026, 0, 1);
const SYLLABLES = [...'bdfgklmnprstvw'].flatMap((first) =>
  [...'aeiou'].map((last) => first + last),
);
const VOCABULARY = 4_000;

const SCHEMA = [
  'create table region (id integer primary key, orders integer, revenue bigint, name text)',
  'create table device (name text primary key, reports integer, seen bigint, details text)',
  'create table customer (id integer primary key, name text, balance bigint, history text)',
  'create table product (id integer primary key, available integer, sold integer, details text)',
  'create table purchase (id integer primary key, customer integer, placed bigint, state text)',
  `create table purchase_line (purchase integer, line integer, product integer, cents integer,
    shipped bigint, remark text, primary key (purchase, line))`,
  'create table payment (id text primary key, customer integer, cents integer, paid bigint, remark text)',
  'create index customer_by_name on customer (name)',
  'create index purchase_by_customer on purchase (customer, id)',
  'create index purchase_by_state on purchase (state, id)',
  'create index payment_by_customer on payment (customer, paid)',
];

/** Returns a number from 1 to `count`. A fifth of them get about half of all draws. */
function popular(random: Random, count: number): number {
  const rank = Math.floor(random.float() ** 2.3 * count);
  return 1 + ((rank * 7_919) % count);
}

/** Returns made-up words, of which some are frequent. */
function prose(random: Random, characters: number): string {
  let text = '';
  while (text.length < characters) {
    const word = popular(random, VOCABULARY);
    text += `${SYLLABLES[word % 70]}${SYLLABLES[word % 67]}${SYLLABLES[word % 61]} `;
  }
  return text.slice(0, characters);
}

function randomKey(random: Random): string {
  return Array.from({ length: 4 }, () => random.uint32().toString(16).padStart(8, '0')).join('-');
}

function* inserts(table: string, rows: number, row: (id: number) => string): Generator<string> {
  for (let done = 0; done < rows; done += ROWS_PER_INSERT) {
    const length = Math.min(ROWS_PER_INSERT, rows - done);
    yield `insert into ${table} values ${Array.from({ length }, (_, i) => `(${row(done + i + 1)})`)}`;
  }
}

/** Yields the statements that create and fill the tables, for SQLite and PostgreSQL alike. */
export function* orderEntryTables(customers: number): Generator<string> {
  const random = new SeededRandom(0);
  const text = (characters: number): string => `'${prose(random, characters)}'`;
  const upTo = (count: number): number => 1 + randomBelow(random, count);
  const isOpen = (purchase: number): boolean => purchase > 0.7 * customers;
  const products = PRODUCTS_PER_CUSTOMER * customers;
  yield* SCHEMA;
  yield* inserts('region', REGIONS, (id) => `${id}, 0, 0, ${text(60)}`);
  yield* inserts('device', DEVICES, (id) => `'device-${id}', 0, ${START_MS}, ${text(120)}`);
  yield* inserts('customer', customers, (id) => `${id}, ${text(16)}, -1000, ${text(550)}`);
  yield* inserts('product', products, (id) => `${id}, ${upTo(99)}, ${upTo(300)}, ${text(300)}`);
  yield* inserts('purchase', customers, (id) => {
    return `${id}, ${upTo(customers)}, ${START_MS - id}, '${isOpen(id) ? 'open' : 'shipped'}'`;
  });
  yield* inserts('purchase_line', LINES_PER_ORDER * customers, (id) => {
    const purchase = Math.ceil(id / LINES_PER_ORDER);
    const shipped = isOpen(purchase) ? 'null' : START_MS - id;
    return `${purchase}, ${(id - 1) % LINES_PER_ORDER}, ${upTo(products)}, ${upTo(9_999)}, ${shipped}, ${text(24)}`;
  });
  yield* inserts('payment', PAYMENTS_PER_CUSTOMER * customers, (id) => {
    return `'${randomKey(random)}', ${upTo(customers)}, ${upTo(500_000)}, ${START_MS - id}, ${text(40)}`;
  });
}

interface Inputs {
  readonly random: Random;
  readonly number: number;
  readonly customers: number;
  readonly now: number;
}

async function placeOrder(query: Query, { random, number, customers, now }: Inputs): Promise<void> {
  const id = customers + number;
  const products = Array.from({ length: 5 + randomBelow(random, 11) }, () =>
    popular(random, PRODUCTS_PER_CUSTOMER * customers),
  );
  await query('update region set orders = orders + 1 where id = ?', [popular(random, REGIONS)]);
  await query("insert into purchase values (?, ?, ?, 'open')", [
    id,
    popular(random, customers),
    now,
  ]);
  await query(
    `update product set available = (available + 95) % 100, sold = sold + 5 where id in (${products.map(() => '?')})`,
    products,
  );
  await query(
    `insert into purchase_line values ${products.map(() => '(?, ?, ?, ?, null, ?)')}`,
    products.flatMap((product, i) => [
      id,
      i,
      product,
      randomBelow(random, 9_999),
      prose(random, 24),
    ]),
  );
}

async function pay(query: Query, { random, customers, now }: Inputs): Promise<void> {
  const [region, customer] = [popular(random, REGIONS), popular(random, customers)];
  const cents = randomBelow(random, 500_000);
  await query('update region set revenue = revenue + ? where id = ?', [cents, region]);
  await query('update customer set balance = balance - ? where id = ?', [cents, customer]);
  const payment = [randomKey(random), customer, cents, now, prose(random, 40)];
  await query('insert into payment values (?, ?, ?, ?, ?)', payment);
}

async function deliver(query: Query, { now }: Inputs): Promise<void> {
  const due = `from purchase where state = 'open' order by id limit ${DELIVERED_AT_ONCE}`;
  await query(`update purchase_line set shipped = ? where purchase in (select id ${due})`, [now]);
  await query(
    `update customer set balance = balance + 5000 where id in (select customer ${due})`,
    [],
  );
  await query(`update purchase set state = 'shipped' where id in (select id ${due})`, []);
}

export async function runTransactions(
  connection: SqlConnection,
  { work, customers, first, count }: Transactions,
): Promise<void> {
  for (let number = first; number < first + count; number++) {
    const random = new SeededRandom(number);
    const now = START_MS + 20 * number + randomBelow(random, 20);
    if (work === 'small UPDATE') {
      const sql = 'update device set reports = reports + 1, seen = ? where name = ?';
      await connection.query(sql, [now, `device-${1 + (number % DEVICES)}`]);
      continue;
    }
    const percent = randomBelow(random, 100);
    const run = percent < 49 ? placeOrder : percent < 96 ? pay : deliver;
    await connection.transaction((query) => run(query, { random, number, customers, now }));
  }
}
