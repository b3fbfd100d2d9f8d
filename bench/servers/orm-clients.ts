import { createRequire } from 'node:module';
import process from 'node:process';
import type { Knex } from 'knex';
import type { Database } from 'quorate';
import { ORM_WORKS, type OrmWork } from '../load/orms.ts';
import { anyArticle } from '../load/overlapping.ts';
import { entryOf } from './build.ts';
import { DRIZZLE, install } from './peer-packages.ts';

// An order as each ORM writes it: read an article, insert the order, insert two lines with its id, and update the order.

/** Where an ORM sends its SQL: to a database of the build `module`, or else to the PostgreSQL of the PG* variables. */
export type OrmTarget =
  | {
      readonly module: string;
      readonly database: Database;
      readonly isConcurrent: boolean;
      readonly isRemote: boolean;
    }
  | 'postgres';

type Order = (customer: number) => Promise<unknown>;
type Open = (target: OrmTarget, lines: string, load: NodeJS.Require) => Promise<Order>;

const POOL_SIZE = 16;
const RETRIES = 3;
/** Builds without `retryTransaction` never take the write lock for a last attempt, and so need more of them. */
const ATTEMPTS = 20;

function twoLines(booking: number, price: number): { booking: number; price: number }[] {
  return [1, 2].map(() => ({ booking, price }));
}

function modeOf(target: OrmTarget): { readonly mode: 'concurrent' } | undefined {
  return target !== 'postgres' && target.isConcurrent ? { mode: 'concurrent' } : undefined;
}

const throughDrizzle: Open = async (target, lines, load) => {
  const isPostgres = target === 'postgres';
  const { eq, sql }: typeof import('drizzle-orm') = isPostgres
    ? load('drizzle-orm')
    : await import('drizzle-orm');
  // For these tables, the builders of PostgreSQL have the same shape as those of SQLite.
  const pg = isPostgres && load('drizzle-orm/pg-core');
  const { sqliteTable, integer, text }: typeof import('drizzle-orm/sqlite-core') = pg
    ? { ...pg, sqliteTable: pg.pgTable }
    : await import('drizzle-orm/sqlite-core');
  const generated: typeof integer = pg ? pg.serial : integer;
  const article = sqliteTable('article', { id: integer(), price: integer().notNull() });
  const line = sqliteTable(lines, {
    id: generated().primaryKey(),
    booking: integer(),
    price: integer(),
  });
  const booking = sqliteTable('booking', {
    id: generated().primaryKey(),
    customer: integer(),
    total: integer(),
    created: text().default(sql`current_timestamp`),
  });
  const db: import('quorate/drizzle').QuorateDrizzle = isPostgres
    ? load('drizzle-orm/node-postgres').drizzle({ connection: { max: POOL_SIZE } })
    : (await import(entryOf(target, 'drizzle'))).drizzle({ database: target.database });
  const mode = modeOf(target);
  return (customer) =>
    db.transaction(
      async (tx) => {
        const [{ price }] = await tx.select().from(article).where(eq(article.id, anyArticle()));
        const [{ id }] = await tx.insert(booking).values({ customer, total: 0 }).returning();
        await tx.insert(line).values(twoLines(id, price));
        await tx
          .update(booking)
          .set({ total: 2 * price })
          .where(eq(booking.id, id));
      },
      mode && { ...mode, retries: RETRIES },
    );
};

const throughKnex: Open = async (target, lines, load) => {
  const db: Knex =
    target === 'postgres'
      ? load('knex')({ client: 'pg', connection: {}, pool: { max: POOL_SIZE } })
      : (await import('knex')).default({
          client: (await import(entryOf(target, 'knex'))).quorateClient({
            database: target.database,
          }),
        });
  return (customer) =>
    db.transaction(async (tx) => {
      const { price } = await tx('article').where({ id: anyArticle() }).first();
      const [{ id }] = await tx('booking').insert({ customer, total: 0 }, ['id']);
      await tx(lines).insert(twoLines(id, price));
      await tx('booking')
        .where({ id })
        .update({ total: 2 * price });
    }, modeOf(target));
};

/** The parts of TypeORM's EntityManager that are used here. */
interface EntityManager {
  findOneBy(entity: string, where: object): Promise<{ price: number }>;
  save(entity: string, values: object): Promise<{ id: number }>;
  update(entity: string, id: number, values: object): Promise<unknown>;
}

const throughTypeorm: Open = async (target, lines, load) => {
  const { DataSource, EntitySchema } = load('typeorm');
  const number = { type: Number };
  const id = { ...number, primary: true, generated: true };
  const created = { type: String, default: (): string => 'current_timestamp' };
  const entities = Object.entries({
    article: { id, price: number },
    booking: { id, customer: number, total: number, created },
    [lines]: { id, booking: number, price: number },
  }).map(([name, columns]) => new EntitySchema({ name, columns }));
  const adapter = target !== 'postgres' && (await import(entryOf(target, 'typeorm')));
  const source = new DataSource(
    target === 'postgres'
      ? { type: 'postgres', poolSize: POOL_SIZE, entities }
      : {
          type: 'expo',
          database: 'bench',
          driver: adapter.typeormDriver({ database: target.database, transaction: modeOf(target) }),
          entities,
        },
  );
  if (adapter) adapter.isolateTransactions(source);
  await source.initialize();
  return (customer) =>
    source.transaction(async (manager: EntityManager) => {
      const { price } = await manager.findOneBy('article', { id: anyArticle() });
      const saved = await manager.save('booking', { customer, total: 0 });
      await manager.save(lines, twoLines(saved.id, price));
      await manager.update('booking', saved.id, { total: 2 * price });
    });
};

const throughSequelize: Open = async (target, lines, load) => {
  const { Sequelize, INTEGER } = load('sequelize');
  const { PGHOST, PGPORT, PGUSER, PGPASSWORD, PGDATABASE } = process.env;
  const adapter = target !== 'postgres' && (await import(entryOf(target, 'sqlite3')));
  const db = new Sequelize({
    logging: false,
    define: { timestamps: false, freezeTableName: true },
    ...(target === 'postgres'
      ? {
          dialect: 'postgres',
          host: PGHOST,
          port: PGPORT,
          username: PGUSER,
          password: PGPASSWORD,
          database: PGDATABASE,
          pool: { max: POOL_SIZE },
        }
      : {
          dialect: 'sqlite',
          storage: 'bench',
          transactionType: target.isConcurrent ? 'CONCURRENT' : 'IMMEDIATE',
          dialectModule: adapter.sqlite3({ database: target.database }),
        }),
  });
  if (modeOf(target) !== undefined) adapter.watchTransactions(db);
  const Article = db.define('article', { price: INTEGER });
  const Booking = db.define('booking', { customer: INTEGER, total: INTEGER });
  const Line = db.define(lines, { booking: INTEGER, price: INTEGER });
  return (customer) =>
    db.transaction(async (transaction: unknown) => {
      const { price } = await Article.findByPk(anyArticle(), { transaction });
      const booking = await Booking.create({ customer, total: 0 }, { transaction });
      await Line.bulkCreate(twoLines(booking.id, price), { transaction });
      await booking.update({ total: 2 * price }, { transaction });
    });
};

const OPENERS = {
  drizzle: throughDrizzle,
  knex: throughKnex,
  typeorm: throughTypeorm,
  sequelize: throughSequelize,
} as const;

/** Installs the ORMs beside PostgreSQL's client, where they look for it, and returns the directory. */
export function installOrms(): Promise<string> {
  return install('typeorm', '1.1.4', ['sequelize@6.37.8', 'knex@3.3.0', DRIZZLE, 'pg@8.23.1']);
}

const opened = new Map<string, Order>();

/** Returns the operation of a work. Like an application, it runs a transaction again after a conflict. */
export async function ormWork(
  work: OrmWork,
  target: OrmTarget,
): Promise<(customer: number) => Promise<void>> {
  const [orm, lines] = ORM_WORKS[work];
  const key = `${work} ${modeOf(target)?.mode} ${target !== 'postgres' && target.isRemote}`;
  const order =
    opened.get(key) ??
    (await OPENERS[orm](target, lines, createRequire(`${await installOrms()}/`)));
  opened.set(key, order);
  const quorate: typeof import('quorate') | undefined =
    target === 'postgres' ? undefined : await import(target.module);
  // Drizzle has the option `retries`.
  if (quorate?.retryTransaction !== undefined && orm !== 'drizzle') {
    return async (customer) => {
      await quorate.retryTransaction(() => order(customer), { retries: RETRIES });
    };
  }
  return async (customer) => {
    for (let attempt = 1; ; attempt++) {
      try {
        await order(customer);
        return;
      } catch (error) {
        if (attempt === ATTEMPTS || quorate?.quorateErrorOf(error)?.retryable !== true) throw error;
      }
    }
  };
}
