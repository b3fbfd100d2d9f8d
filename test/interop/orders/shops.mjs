// An order through each ORM, with the manual's options: read a price, insert a sale, insert two lines with its id, and
// update its total. `meanwhile` is awaited before the commit, and `afterCommit` in the ORM's hook, if it has one.
import { eq, sql } from 'drizzle-orm';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import createKnex from 'knex';
import { Kysely } from 'kysely';
import { drizzle } from '../../../dist/adapters/drizzle/index.js';
import { quorateClient } from '../../../dist/adapters/knex/index.js';
import { QuorateDialect } from '../../../dist/adapters/kysely/index.js';
import { PrismaQuorate } from '../../../dist/adapters/prisma/index.js';
import { sqlite3, watchTransactions } from '../../../dist/adapters/sqlite3/index.js';
import { isolateTransactions, typeormDriver } from '../../../dist/adapters/typeorm/index.js';

const twoLines = (sale, price) => [1, 2].map(() => ({ sale, price }));

export const SHOPS = {
  async drizzle(options) {
    const key = () => integer().primaryKey();
    const article = sqliteTable('article', { id: key(), price: integer() });
    const line = sqliteTable('line', { id: key(), sale: integer(), price: integer() });
    const created = text().default(sql`current_timestamp`);
    const sale = sqliteTable('sale', { id: key(), total: integer(), created });
    const { transaction, ...others } = options;
    const db = drizzle(others);
    const order = ({ meanwhile, afterCommit }) =>
      db
        .transaction(async (tx) => {
          const [{ price }] = await tx.select().from(article).where(eq(article.id, 1));
          const [{ id }] = await tx.insert(sale).values({ total: 0 }).returning();
          await tx.insert(line).values(twoLines(id, price));
          await tx
            .update(sale)
            .set({ total: 2 * price })
            .where(eq(sale.id, id));
          await meanwhile?.();
        }, transaction)
        .then(afterCommit);
    return { order, close: async () => db.$client.close() };
  },

  async knex(options) {
    const db = createKnex({ client: quorateClient(options) });
    const order = ({ meanwhile, afterCommit }) =>
      db
        .transaction(async (tx) => {
          const { price } = await tx('article').where({ id: 1 }).first();
          const [{ id }] = await tx('sale').insert({ total: 0 }, ['id']);
          await tx('line').insert(twoLines(id, price));
          await tx('sale')
            .where({ id })
            .update({ total: 2 * price });
          await meanwhile?.();
        })
        .then(afterCommit);
    return { order, close: () => db.destroy() };
  },

  async kysely(options) {
    const db = new Kysely({ dialect: new QuorateDialect(options) });
    const order = ({ meanwhile, afterCommit }) =>
      db
        .transaction()
        .execute(async (tx) => {
          const [{ price }] = await tx
            .selectFrom('article')
            .selectAll()
            .where('id', '=', 1)
            .execute();
          const [{ id }] = await tx
            .insertInto('sale')
            .values({ total: 0 })
            .returningAll()
            .execute();
          await tx.insertInto('line').values(twoLines(id, price)).execute();
          await tx
            .updateTable('sale')
            .set({ total: 2 * price })
            .where('id', '=', id)
            .execute();
          await meanwhile?.();
        })
        .then(afterCommit);
    return { order, close: () => db.destroy() };
  },

  async prisma(options, load) {
    const { PrismaClient } = load('./generated');
    const transactionOptions = { maxWait: 300_000, timeout: 300_000 };
    const db = watchTransactions(
      new PrismaClient({ adapter: new PrismaQuorate(options), transactionOptions }),
    );
    await db.$connect();
    const order = ({ meanwhile, afterCommit }) =>
      db
        .$transaction(async (tx) => {
          const { price } = await tx.article.findUnique({ where: { id: 1 } });
          const { id } = await tx.sale.create({ data: { total: 0 } });
          await tx.line.createMany({ data: twoLines(id, price) });
          await tx.sale.update({ where: { id }, data: { total: 2 * price } });
          await meanwhile?.();
        })
        .then(afterCommit);
    return { order, close: () => db.$disconnect() };
  },

  async sequelize({ database, transaction: { mode } }, load) {
    const { Sequelize, INTEGER } = load('sequelize');
    const db = watchTransactions(
      new Sequelize({
        dialect: 'sqlite',
        dialectModule: sqlite3({ database }),
        storage: 'quorate',
        transactionType: mode === 'concurrent' ? 'CONCURRENT' : 'IMMEDIATE',
        logging: false,
        define: { timestamps: false, freezeTableName: true },
      }),
    );
    const Article = db.define('article', { price: INTEGER });
    const Sale = db.define('sale', { total: INTEGER });
    const Line = db.define('line', { sale: INTEGER, price: INTEGER });
    const order = ({ meanwhile, afterCommit }) =>
      db.transaction(async (transaction) => {
        transaction.afterCommit(() => afterCommit?.());
        const { price } = await Article.findByPk(1, { transaction });
        const sale = await Sale.create({ total: 0 }, { transaction });
        await Line.bulkCreate(twoLines(sale.id, price), { transaction });
        await sale.update({ total: 2 * price }, { transaction });
        await meanwhile?.();
      });
    return { order, close: () => db.close() };
  },

  async typeorm(options, load) {
    const { DataSource, EntitySchema } = load('typeorm');
    const number = { type: Number };
    const id = { ...number, primary: true, generated: true };
    const entities = Object.entries({
      article: { id, price: number },
      sale: { id, total: number, created: { type: Date, createDate: true } },
      line: { id, sale: number, price: number },
    }).map(([name, columns]) => new EntitySchema({ name, columns }));
    const driver = typeormDriver(options);
    const db = isolateTransactions(
      new DataSource({ type: 'expo', database: 'app', driver, entities }),
    );
    await db.initialize();
    db.subscribers.push({
      afterTransactionCommit: ({ queryRunner }) => queryRunner.data.afterCommit?.(),
    });
    const order = ({ meanwhile, afterCommit }) =>
      db.transaction(async (manager) => {
        manager.queryRunner.data.afterCommit = afterCommit;
        const { price } = await manager.findOneBy('article', { id: 1 });
        const sale = await manager.save('sale', { total: 0 });
        await manager.save('line', twoLines(sale.id, price));
        await manager.update('sale', sale.id, { total: 2 * price });
        await meanwhile?.();
      });
    return { order, close: () => db.destroy() };
  },
};
