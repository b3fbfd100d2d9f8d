import type { SQL } from 'drizzle-orm';
import type { BaseSQLiteDatabase, SQLiteColumn, SQLiteTable } from 'drizzle-orm/sqlite-core';
import type { Driver, Value } from './driver.ts';
import { NORTHWIND_TABLES } from './northwind-tables.ts';

// The shop's queries in Drizzle. Its builders for PostgreSQL have the same shape as those for SQLite, whose types are used.

type Orm = typeof import('drizzle-orm');
type Tables = Record<string, SQLiteTable & Record<string, SQLiteColumn>>;

export type Placeholders = Record<string, Value>;

export interface Preparable {
  /** With a name, PostgreSQL prepares the statement once for each connection. */
  prepare(name: string): { execute(placeholders: Placeholders): PromiseLike<unknown> };
}

interface ShopDatabase extends Pick<BaseSQLiteDatabase<'async', unknown>, 'select'> {
  readonly query: Record<string, Record<'findFirst' | 'findMany', (config: object) => Preparable>>;
}

function tablesOf({ dialect, require }: Driver): Tables {
  const isPostgres = dialect === 'postgres';
  const core = require(isPostgres ? 'drizzle-orm/pg-core' : 'drizzle-orm/sqlite-core');
  const table = isPostgres ? core.pgTable : core.sqliteTable;
  const double = isPostgres ? core.doublePrecision : core.real;
  const tables: Tables = {};
  for (const [name, { columns }] of Object.entries(NORTHWIND_TABLES)) {
    const builders = Object.entries(columns).map(([column, { type }]) => [
      column,
      type === 'double precision' ? double() : core[type](),
    ]);
    tables[name] = table(name, Object.fromEntries(builders));
  }
  return tables;
}

function relationsOf({ relations }: Orm, tables: Tables): object {
  const { details, employees, orders, products, suppliers } = tables;
  return {
    ofEmployees: relations(employees, ({ one }) => ({
      manager: one(employees, { fields: [employees.manager_id], references: [employees.id] }),
    })),
    ofProducts: relations(products, ({ one }) => ({
      supplier: one(suppliers, { fields: [products.supplier_id], references: [suppliers.id] }),
    })),
    ofDetails: relations(details, ({ one }) => ({
      order: one(orders, { fields: [details.order_id], references: [orders.id] }),
      product: one(products, { fields: [details.product_id], references: [products.id] }),
    })),
    ofOrders: relations(orders, ({ many }) => ({ details: many(details) })),
  };
}

/** Builds queries with the placeholders `id`, `prefix`, or `limit` and `offset`. */
export class NorthwindQueries {
  readonly #isPostgres: boolean;
  readonly #orm: Orm;
  readonly #tables: Tables;
  readonly #db: ShopDatabase;

  constructor(driver: Driver) {
    this.#isPostgres = driver.dialect === 'postgres';
    this.#orm = driver.require('drizzle-orm');
    this.#tables = tablesOf(driver);
    const schema = { ...this.#tables, ...relationsOf(this.#orm, this.#tables) };
    const { module, options } = driver.drizzle;
    this.#db = driver.require(module).drizzle({ ...options, schema });
  }

  row(table: string): Preparable {
    return this.#db.query[table].findFirst({ where: this.#hasId(table) });
  }

  rowWith(table: string, related: object): Preparable {
    return this.#db.query[table].findMany({ where: this.#hasId(table), with: related });
  }

  page(table: string): Preparable {
    const { sql } = this.#orm;
    return this.#db.query[table].findMany({
      orderBy: this.#tables[table].id,
      limit: sql.placeholder('limit'),
      offset: sql.placeholder('offset'),
    });
  }

  search(table: string): Preparable {
    const { sql } = this.#orm;
    const prefix = sql.placeholder('prefix');
    const where = this.#isPostgres
      ? sql`to_tsvector('simple', name) @@ to_tsquery('simple', ${prefix} || ':*')`
      : sql`id in (select rowid from ${sql.identifier(`${table}_search`)}(${prefix} || '*'))`;
    return this.#db.query[table].findMany({ where });
  }

  orderTotals(of: 'row' | 'page'): Preparable {
    const { count, eq, sql } = this.#orm;
    const { details, orders } = this.#tables;
    const totals = this.#db
      .select({
        id: orders.id,
        shippedAt: orders.shipped_at,
        address: orders.address,
        city: orders.city,
        country: orders.country,
        products: count(details.product_id),
        quantity: sql`sum(${details.quantity})`.mapWith(Number),
        price: sql`sum(${details.quantity} * ${details.price})`.mapWith(Number),
      })
      .from(orders)
      .leftJoin(details, eq(details.order_id, orders.id))
      .groupBy(orders.id)
      .orderBy(orders.id);
    if (of === 'row') return totals.where(this.#hasId('orders'));
    return totals.limit(sql.placeholder('limit')).offset(sql.placeholder('offset'));
  }

  #hasId(table: string): SQL {
    const { eq, sql } = this.#orm;
    return eq(this.#tables[table].id, sql.placeholder('id'));
  }
}
