// The reads of a shop, as each ORM writes them: a row by key, rows with their relations, sums, a page and two searches.
// The caller supplies the driver.
import { count, eq, like, relations, sql, sum } from 'drizzle-orm';
import { integer, real, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import { Kysely, sql as kyselySql } from 'kysely';
import { jsonArrayFrom, jsonObjectFrom } from 'kysely/helpers/sqlite';

const PAGE = 50;
const series = (rows) =>
  `with recursive s(i) as (select 1 union all select i + 1 from s limit ${rows})`;

export const schemaOf = (sales) => `
  create table supplier (id integer primary key, name text, city text);
  create table product (id integer primary key, name text, price real, discontinued integer, supplier_id integer);
  create table sale (id integer primary key, address text, city text, freight real);
  create table line (id integer primary key, quantity integer, sale_id integer, product_id integer);
  create index line_by_sale on line (sale_id);
  ${series(sales)} insert into supplier select i, 'Supplier ' || i, 'Town ' || (i % 70) from s;
  ${series(sales)} insert into product
    select i, 'Product w' || (10 + i % 90) || i, i % 300 + 0.5, i % 9 = 0, 1 + i * 7 % ${sales} from s;
  ${series(sales)} insert into sale select i, i || ' Market Street', 'Town ' || (i % 70), i % 40 + 0.25 from s;
  insert into line (quantity, sale_id, product_id)
    select k.id, sale.id, 1 + sale.id * k.id * 13 % ${sales} from sale join sale as k on k.id <= 1 + sale.id % 12;
  create virtual table product_text using fts5 (name, content = product, content_rowid = id);
  insert into product_text (product_text) values ('rebuild')`;

export const PARTIAL_INDEX =
  'create index on_offer on product (supplier_id) where discontinued = 0';

const offsetOf = (n) => (n % 4) * PAGE;
const wordOf = (n) => `w${10 + (n % 90)}`;
const SEARCH = 'select * from product where id in (select rowid from product_text(?))';

export function throughDrizzle(open) {
  const table = (name, columns) => sqliteTable(name, { id: integer().primaryKey(), ...columns });
  const supplier = table('supplier', { name: text(), city: text() });
  const product = table('product', {
    name: text(),
    price: real(),
    discontinued: integer(),
    supplier_id: integer(),
  });
  const sale = table('sale', { address: text(), city: text(), freight: real() });
  const line = table('line', { quantity: integer(), sale_id: integer(), product_id: integer() });
  const key = (column, parent) => ({ fields: [column], references: [parent.id] });
  const db = open({
    supplier,
    product,
    sale,
    line,
    ofProduct: relations(product, ({ one }) => ({
      supplier: one(supplier, key(product.supplier_id, supplier)),
    })),
    ofSale: relations(sale, ({ many }) => ({ lines: many(line) })),
    ofLine: relations(line, ({ one }) => ({
      sale: one(sale, key(line.sale_id, sale)),
      product: one(product, key(line.product_id, product)),
    })),
  });
  return {
    supplier: (id) => db.query.supplier.findFirst({ where: eq(supplier.id, id) }),
    product: (id) =>
      db.query.product.findFirst({ where: eq(product.id, id), with: { supplier: true } }),
    sale: (id) =>
      db.query.sale.findFirst({
        where: eq(sale.id, id),
        with: { lines: { with: { product: true } } },
      }),
    sums: (id) =>
      db
        .select({ lines: count(), units: sum(line.quantity) })
        .from(line)
        .where(eq(line.sale_id, id)),
    page: (n) =>
      db.query.product.findMany({
        where: eq(product.discontinued, 0),
        orderBy: product.id,
        limit: PAGE,
        offset: offsetOf(n),
      }),
    search: (n) =>
      db
        .select()
        .from(product)
        .where(sql`id in (select rowid from product_text(${`${wordOf(n)}*`}))`),
    like: (n) =>
      db
        .select()
        .from(product)
        .where(like(product.name, `%${wordOf(n)}%`))
        .limit(10),
  };
}

export function throughKysely(dialect) {
  const db = new Kysely({ dialect });
  const all = (table) => db.selectFrom(table).selectAll();
  const parent = (table, columns) => (builder) =>
    jsonObjectFrom(
      builder.selectFrom(table).select(columns).whereRef(`${table}.id`, '=', `${table}_id`),
    ).as(table);
  const lines = (builder) =>
    jsonArrayFrom(
      builder
        .selectFrom('line')
        .select(['id', 'quantity'])
        .select(parent('product', ['id', 'name', 'price']))
        .whereRef('sale_id', '=', 'sale.id'),
    ).as('lines');
  return {
    supplier: (id) => all('supplier').where('id', '=', id).limit(1).execute(),
    product: (id) =>
      all('product')
        .select(parent('supplier', ['id', 'name', 'city']))
        .where('id', '=', id)
        .execute(),
    sale: (id) => all('sale').select(lines).where('id', '=', id).execute(),
    sums: (id) =>
      db
        .selectFrom('line')
        .select([db.fn.countAll().as('lines'), db.fn.sum('quantity').as('units')])
        .where('sale_id', '=', id)
        .execute(),
    page: (n) =>
      all('product')
        .where('discontinued', '=', 0)
        .orderBy('id')
        .limit(PAGE)
        .offset(offsetOf(n))
        .execute(),
    search: (n) =>
      all('product')
        .where('id', 'in', kyselySql`(select rowid from product_text(${`${wordOf(n)}*`}))`)
        .execute(),
    like: (n) =>
      all('product')
        .where('name', 'like', `%${wordOf(n)}%`)
        .limit(10)
        .execute(),
  };
}

export function throughPrisma(db) {
  return {
    supplier: (id) => db.supplier.findUnique({ where: { id } }),
    product: (id) => db.product.findUnique({ where: { id }, include: { supplier: true } }),
    sale: (id) =>
      db.sale.findUnique({ where: { id }, include: { lines: { include: { product: true } } } }),
    sums: (id) =>
      db.line.aggregate({ where: { sale_id: id }, _count: true, _sum: { quantity: true } }),
    page: (n) =>
      db.product.findMany({
        where: { discontinued: 0 },
        orderBy: { id: 'asc' },
        take: PAGE,
        skip: offsetOf(n),
      }),
    search: (n) => db.$queryRawUnsafe(SEARCH, `${wordOf(n)}*`),
    like: (n) => db.product.findMany({ where: { name: { contains: wordOf(n) } }, take: 10 }),
  };
}

export async function throughTypeorm({ DataSource, EntitySchema, Like }, options) {
  const [number, float, string] = [{ type: Number }, { type: 'real' }, { type: String }];
  const entity = (name, columns, related) =>
    new EntitySchema({
      name,
      columns: { id: { ...number, primary: true }, ...columns },
      relations: related,
    });
  const parent = (target) => ({
    type: 'many-to-one',
    target,
    joinColumn: { name: `${target}_id` },
  });
  const entities = [
    entity('supplier', { name: string, city: string }),
    entity(
      'product',
      { name: string, price: float, discontinued: number },
      { supplier: parent('supplier') },
    ),
    entity(
      'sale',
      { address: string, city: string, freight: float },
      { lines: { type: 'one-to-many', target: 'line', inverseSide: 'sale' } },
    ),
    entity(
      'line',
      { quantity: number, sale_id: number },
      { sale: parent('sale'), product: parent('product') },
    ),
  ];
  const { manager } = await new DataSource({ ...options, entities }).initialize();
  return {
    supplier: (id) => manager.findOneBy('supplier', { id }),
    product: (id) => manager.findOne('product', { where: { id }, relations: { supplier: true } }),
    sale: (id) =>
      manager.findOne('sale', { where: { id }, relations: { lines: { product: true } } }),
    sums: (id) => manager.sum('line', 'quantity', { sale_id: id }),
    page: (n) =>
      manager.find('product', {
        where: { discontinued: 0 },
        order: { id: 'asc' },
        take: PAGE,
        skip: offsetOf(n),
      }),
    search: (n) => manager.query(SEARCH, [`${wordOf(n)}*`]),
    like: (n) => manager.find('product', { where: { name: Like(`%${wordOf(n)}%`) }, take: 10 }),
  };
}

/** The shop in SQL, as for better-sqlite3. `prepare` returns a function that takes a statement's parameters. */
export function throughSql(prepare) {
  const request = (text, argsOf = (id) => [id]) => {
    const all = prepare(text);
    return async (n) => all(...argsOf(n));
  };
  return {
    supplier: request('select * from supplier where id = ? limit ?', (id) => [id, 1]),
    product: request(
      'select p.*, s.name as supplier, s.city from product p join supplier s on s.id = supplier_id where p.id = ?',
    ),
    sale: request(`select *, (select json_group_array(json_object('quantity', quantity, 'name', name, 'price', price))
      from line join product on product.id = product_id where sale_id = sale.id) as lines from sale where id = ?`),
    sums: request('select count(*) as lines, sum(quantity) as units from line where sale_id = ?'),
    page: request(
      'select * from product where discontinued = ? order by id limit ? offset ?',
      (n) => [0, PAGE, offsetOf(n)],
    ),
    search: request(SEARCH, (n) => [`${wordOf(n)}*`]),
    like: request('select * from product where name like ? limit 10', (n) => [`%${wordOf(n)}%`]),
  };
}
