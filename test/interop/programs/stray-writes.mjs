// A transfer whose credit runs outside its transaction by mistake, with the manual's recipe for an ORM.
// Arguments: the address of a node, and `prisma`, `sequelize` or `mikroorm`.
import { deepStrictEqual, rejects } from 'node:assert';
import process from 'node:process';
import { connect, quorateErrorOf } from 'quorate';

const DEBIT = 'update account set balance = balance - 10 where id = 1';
const CREDIT = 'update account set balance = balance + 10 where id = 2';

const [address, name] = process.argv.slice(2);
const database = connect({ servers: [address], database: `stray-${name}` });

const ORMS = {
  async prisma() {
    const { prismaClient } = await import('quorate/prisma');
    const { PrismaClient } = await import('./generated/index.js');
    const options = { transactionOptions: { timeout: 5_000 } };
    const prisma = prismaClient(PrismaClient, { database }, options).$extends({});
    return {
      write: (sql) => prisma.$executeRawUnsafe(sql),
      // Prisma's own time limit ends the transaction first.
      transaction: (run) => prisma.$transaction((tx) => run((sql) => tx.$executeRawUnsafe(sql))),
    };
  },
  async sequelize() {
    const { sequelizeOptions } = await import('quorate/sequelize');
    const { Sequelize } = await import('sequelize');
    const db = new Sequelize({ ...sequelizeOptions({ database }), logging: false });
    return {
      write: (sql) => db.query(sql),
      transaction: (run) =>
        db.transaction((transaction) => run((sql) => db.query(sql, { transaction }))),
    };
  },
  async mikroorm() {
    const { QuorateDialect, watchTransactions } = await import('quorate/kysely');
    const { MikroORM, SqliteDriver } = await import('@mikro-orm/sql');
    const orm = await MikroORM.init({
      driver: SqliteDriver,
      dbName: 'app',
      entities: [],
      discovery: { warnWhenNoEntities: false },
      driverOptions: new QuorateDialect({ database }),
    });
    watchTransactions(orm.em.getConnection());
    return {
      write: (sql) => orm.em.fork().execute(sql),
      transaction: (run) => orm.em.fork().transactional((em) => run((sql) => em.execute(sql))),
    };
  },
};

/** Reads with the write lock, and so after every write that is still queued. */
async function balances() {
  const rows = await database.transaction((tx) =>
    tx.query('select balance from account order by id'),
  );
  return rows.map(({ balance }) => balance);
}

await database.executeMultiple(
  'create table account (id integer primary key, balance); insert into account values (1, 100), (2, 100)',
);
const { write, transaction } = await ORMS[name]();

const mistaken = transaction(async (inside) => {
  await inside(DEBIT);
  await write(CREDIT);
});
await rejects(mistaken, (error) => (quorateErrorOf(error) ?? error).code === 'TX_DEADLOCK');
deepStrictEqual(await balances(), [100, 100]);

let credit;
await transaction(async (inside) => {
  await inside(DEBIT);
  credit = Promise.resolve(write(CREDIT));
  await inside(DEBIT);
});
await credit;
deepStrictEqual(await balances(), [80, 110]);
await database.close();
