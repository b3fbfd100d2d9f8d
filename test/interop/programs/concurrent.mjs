// Concurrent transactions with the manual's recipe for an ORM.
// Arguments: the address of a node, and `prisma`, `sequelize` or `typeorm`.
import { deepStrictEqual, ok, rejects } from 'node:assert';
import { randomUUID } from 'node:crypto';
import { subscribe } from 'node:diagnostics_channel';
import process from 'node:process';
import { connect, QuorateError, quorateErrorOf, retryTransaction } from 'quorate';

const COUNT = 4;
const CONCURRENT = { mode: 'concurrent' };
const [address, name] = process.argv.slice(2);
const database = connect({ servers: [address], database: `concurrent-${name}` });

/** Each returns `transaction`, and the calls outside of one. A callback gets the same calls inside it. */
const ORMS = {
  async prisma() {
    const { PrismaQuorate, watchTransactions } = await import('quorate/prisma');
    const { PrismaClient } = await import('./generated/index.js');
    const adapter = new PrismaQuorate({ database, transaction: CONCURRENT });
    const prisma = watchTransactions(new PrismaClient({ adapter }));
    const callsOn = (on) => ({
      insert: (id) => on.ticket.create({ data: { id, seat: 1 } }),
      upsert: (id) => on.ticket.upsert({ where: { id }, create: { id, seat: 2 }, update: {} }),
      balance: async () => (await on.account.findFirst()).balance,
      add: () => on.account.updateMany({ data: { balance: { increment: 1 } } }),
    });
    return {
      ...callsOn(prisma),
      batch: () => prisma.$transaction([prisma.account.findFirst(), callsOn(prisma).add()]),
      transaction: (run) =>
        prisma.$transaction((tx) => run(callsOn(tx)), { maxWait: 60_000, timeout: 60_000 }),
    };
  },
  async sequelize(driverDefaults = false) {
    const { sqlite3, watchTransactions } = await import('quorate/sqlite3');
    const { DataTypes, Sequelize } = await import('sequelize');
    const db = new Sequelize({
      dialect: 'sqlite',
      storage: 'quorate',
      dialectModule: sqlite3({ database, driverDefaults }),
      logging: false,
      define: { freezeTableName: true, timestamps: false },
      // Many applications widen the default like this, so that COMMIT is sent again after a conflict.
      retry: { max: 2, match: [/SQLITE_BUSY/] },
    });
    await rejects(db.transaction({ type: 'CONCURRENT' }), /watchTransactions/);
    await db.transaction(() => undefined);
    const retryable = new QuorateError('NOT_LEADER', 'the leader has changed', {
      outcome: 'rolled-back',
      retryable: true,
    });
    await rejects(
      retryTransaction(() =>
        db.transaction({ type: 'IMMEDIATE' }, () => Promise.reject(retryable)),
      ),
      /sequelizeOptions/,
    );
    watchTransactions(db);
    // Sequelize prints a warning after each failed commit.
    console.warn = () => undefined;
    const Ticket = db.define('ticket', {
      id: { type: DataTypes.UUID, primaryKey: true },
      seat: DataTypes.INTEGER,
    });
    const Account = db.define('account', { balance: DataTypes.INTEGER });
    await hiddenRowidsOfSequelize(db, Ticket);
    const callsOn = (transaction) => ({
      insert: (id) => Ticket.create({ id, seat: 1 }, { transaction }),
      upsert: (id) => Ticket.upsert({ id, seat: 2 }, { transaction }),
      balance: async () => (await Account.findOne({ transaction })).balance,
      add: () => Account.increment('balance', { where: {}, transaction }),
    });
    return {
      ...callsOn(undefined),
      transaction: async (run) => {
        let hasHookRun = false;
        const hooked = (tx) => {
          tx.afterCommit(() => {
            hasHookRun = true;
          });
          return run(callsOn(tx));
        };
        const [end] = await Promise.allSettled([db.transaction({ type: 'CONCURRENT' }, hooked)]);
        deepStrictEqual(hasHookRun, end.status === 'fulfilled');
        if (end.status === 'rejected') throw end.reason;
      },
    };
  },
  'sequelize-defaults': () => ORMS.sequelize(true),
  async typeorm() {
    await import('reflect-metadata');
    const { typeormDriver } = await import('quorate/typeorm');
    const { DataSource, EntitySchema } = await import('typeorm');
    const entity = (table, type, column) =>
      new EntitySchema({
        name: table,
        columns: { id: { type, primary: true }, [column]: { type: Number } },
      });
    const source = new DataSource({
      type: 'expo',
      database: 'app',
      driver: typeormDriver({ database, transaction: CONCURRENT }),
      entities: [entity('ticket', String, 'seat'), entity('account', Number, 'balance')],
    });
    await source.initialize();
    const callsOn = (manager) => ({
      insert: (id) => manager.save('ticket', { id, seat: 1 }),
      upsert: (id) => manager.upsert('ticket', { id, seat: 2 }, ['id']),
      balance: async () => (await manager.findOneBy('account', { id: 1 })).balance,
      add: () => manager.increment('account', { id: 1 }, 'balance', 1),
    });
    return {
      ...callsOn(source.manager),
      transaction: (run) => source.transaction((manager) => run(callsOn(manager))),
    };
  },
};

/** A hidden row id conflicts only if Sequelize returns it as a number, and is that of the row otherwise. */
async function hiddenRowidsOfSequelize(db, Ticket) {
  const insert = (id) => `insert into ticket values ('${id}', 0)`;
  const overtaken = (work) =>
    db.transaction({ type: 'CONCURRENT' }).then(async (transaction) => {
      const result = await work(transaction);
      await database.execute(insert(randomUUID()));
      await transaction.commit();
      return result;
    });
  const [, metadata] = await overtaken(async (transaction) => {
    await Ticket.bulkCreate([{ id: 'bulk' }], { transaction });
    return await db.query(insert('raw'), { transaction });
  });
  deepStrictEqual(metadata.lastID, 3);
  const typed = overtaken(async (transaction) => {
    deepStrictEqual(await db.query(insert('typed'), { transaction, type: 'INSERT' }), [4, 1]);
  });
  await rejects(typed, /another row id/);
  // The model that Sequelize makes for a join table has no generated id either.
  Ticket.belongsToMany(Ticket, { as: 'partner', through: 'pair' });
  await db.models.pair.sync();
  const [bulk, raw] = await Ticket.findAll({ where: { id: ['bulk', 'raw'] }, order: ['id'] });
  const pairing = await db.transaction({ type: 'CONCURRENT' });
  await bulk.addPartner(raw, { transaction: pairing });
  await raw.addPartner(bulk);
  await pairing.commit();
  await database.execute('delete from ticket');
}

await database.executeMultiple(`create table ticket (id text primary key, seat integer);
  create table account (id integer primary key, balance integer); insert into account values (1, 0)`);
const orm = await ORMS[name]();
const locks = [];
subscribe('quorate:statement', ({ lockReason }) => lockReason && locks.push(lockReason));

/** Runs transactions of which none commits before all have done their `work`. Returns the errors. */
async function overlapping(work) {
  let runs = 0;
  let meet;
  const met = new Promise((resolve) => {
    meet = resolve;
  });
  const run = async (calls) => {
    await work(calls);
    if (++runs === COUNT) meet();
    await met;
  };
  const ends = await Promise.allSettled(Array.from({ length: COUNT }, () => orm.transaction(run)));
  deepStrictEqual(runs, COUNT);
  return ends.flatMap(({ reason }) => reason ?? []);
}

const none = await overlapping(async ({ insert, upsert, add }) => {
  await insert(randomUUID());
  await upsert(randomUUID());
  await add();
});
deepStrictEqual(none, []);
deepStrictEqual((await database.query('select id from ticket')).length, 2 * COUNT);
deepStrictEqual(await orm.balance(), COUNT);

const conflicts = await overlapping(async ({ balance, add }) => {
  await balance();
  await add();
});
deepStrictEqual(conflicts.length, COUNT - 1);
for (const error of conflicts) {
  const { extendedCode, outcome, retryable } = quorateErrorOf(error) ?? {};
  ok(extendedCode === 'SQLITE_BUSY_SNAPSHOT' && outcome === 'rolled-back' && retryable, error);
}

const mistaken = orm.transaction(async ({ add }) => {
  await add();
  await orm.add();
});
await rejects(mistaken, (error) => quorateErrorOf(error)?.code === 'TX_STRAY_WRITE');
deepStrictEqual([await orm.balance(), locks], [COUNT + 1, []]);

if (orm.batch !== undefined) {
  await Promise.all(Array.from({ length: 8 }, () => retryTransaction(orm.batch)));
  deepStrictEqual(await orm.balance(), COUNT + 9);
}
await database.close();
