// Each ORM on an engine of engines.mjs: on PostgreSQL if that has a `url`, and otherwise with the manual's set-up.
// `transaction` gives its callback the same calls with each ORM, and `alone` has them without a transaction.
// `build` makes the object that `save` takes, and `tx` is the ORM's own object.
import pg from 'pg';

const NOW = 'select current_timestamp as now';

export const ORMS = {
  async drizzle({ url, config, mode }) {
    const { eq, sql } = await import('drizzle-orm');
    const { drizzle } = await import(url ? 'drizzle-orm/node-postgres' : 'quorate/drizzle');
    const core = await import(url ? 'drizzle-orm/pg-core' : 'drizzle-orm/sqlite-core');
    const { integer, text, serial = integer, pgTable: table = core.sqliteTable } = core;
    const account = table('account', { id: integer().primaryKey(), balance: integer() });
    const note = table('note', { id: serial().primaryKey(), text: text(), account: integer() });
    const db = drizzle(url ?? config);
    const callsOn = (tx) => ({
      tx,
      add: (id, amount) =>
        tx
          .update(account)
          .set({ balance: sql`balance + ${amount}` })
          .where(eq(account.id, id)),
      remove: (id) => tx.delete(account).where(eq(account.id, id)),
      save: (body) => tx.insert(note).values(body).returning(),
      now: () => tx[url ? 'execute' : 'all'](sql.raw(NOW)),
    });
    return {
      alone: callsOn(db),
      transaction: (run) => db.transaction((tx) => run(callsOn(tx)), mode && { mode }),
    };
  },

  async knex({ url, config, mode }) {
    const { default: knex } = await import('knex');
    const { quorateClient } = await import('quorate/knex');
    const db = knex(url ? { client: 'pg', connection: url } : { client: quorateClient(config) });
    const callsOn = (tx) => ({
      tx,
      add: (id, amount) => tx('account').where({ id }).increment('balance', amount),
      remove: (id) => tx('account').where({ id }).delete(),
      save: (body) => tx('note').insert(body).returning('id'),
      now: () => tx.raw(NOW),
    });
    return {
      alone: callsOn(db),
      transaction: (run) => db.transaction((tx) => run(callsOn(tx)), { mode }),
    };
  },

  async kysely({ url, config, mode }) {
    const { Kysely, PostgresDialect, sql } = await import('kysely');
    const { QuorateDialect } = await import('quorate/kysely');
    const dialect = url
      ? new PostgresDialect({ pool: new pg.Pool({ connectionString: url }) })
      : new QuorateDialect({ ...config, transaction: { mode } });
    const db = new Kysely({ dialect });
    const callsOn = (tx) => ({
      tx,
      add: (id, amount) =>
        tx
          .updateTable('account')
          .set({ balance: sql`balance + ${amount}` })
          .where('id', '=', id)
          .execute(),
      remove: (id) => tx.deleteFrom('account').where('id', '=', id).execute(),
      save: (body) => tx.insertInto('note').values(body).returning('id').execute(),
      now: () => sql.raw(NOW).execute(tx),
    });
    return {
      alone: callsOn(db),
      transaction: (run) => db.transaction().execute((tx) => run(callsOn(tx))),
    };
  },

  async mikroorm({ url, config, mode }) {
    const { EntitySchema, MikroORM, raw, SqliteDriver } = await import('@mikro-orm/sql');
    const { PostgreSqlDriver } = await import('@mikro-orm/postgresql');
    const { mikroOrmDriver } = await import('quorate/kysely');
    const entity = (name, properties) =>
      new EntitySchema({
        name,
        properties: { id: { type: 'number', primary: true }, ...properties },
      });
    const Account = entity('account', { balance: { type: 'number' } });
    const Note = entity('note', {
      text: { type: 'string' },
      account: { type: 'number', nullable: true },
    });
    const connection = url
      ? { driver: PostgreSqlDriver, clientUrl: url }
      : {
          driver: mikroOrmDriver(SqliteDriver, { ...config, transaction: { mode } }),
          dbName: 'app',
        };
    const { em } = await MikroORM.init({ ...connection, entities: [Account, Note] });
    const callsOn = (tx) => ({
      add: (id, amount) =>
        tx.nativeUpdate(Account, { id }, { balance: raw('balance + ?', [amount]) }),
      remove: (id) => tx.nativeDelete(Account, { id }),
      save: (body) => tx.persist(tx.create(Note, body)).flush(),
      now: () => tx.execute(NOW),
    });
    return {
      em,
      Account,
      Note,
      alone: callsOn(em.fork()),
      transaction: (run) => em.fork().transactional((tx) => run(callsOn(tx))),
    };
  },

  async prisma({ url, config, mode }) {
    const { PrismaPg } = await import('@prisma/adapter-pg');
    const { prismaClient } = await import('quorate/prisma');
    const { PrismaClient } = await import(`./${url ? 'postgresql' : 'sqlite'}/generated/index.js`);
    const options = { transactionOptions: { maxWait: 60_000, timeout: 60_000 } };
    const db = url
      ? new PrismaClient({ ...options, adapter: new PrismaPg({ connectionString: url }) })
      : prismaClient(PrismaClient, { ...config, transaction: { mode } }, options);
    const callsOn = (tx) => ({
      tx,
      add: (id, increment) =>
        tx.account.update({ where: { id }, data: { balance: { increment } } }),
      remove: (id) => tx.account.delete({ where: { id } }),
      save: (data) => tx.note.create({ data }),
      now: () => tx.$queryRawUnsafe(NOW),
    });
    return { alone: callsOn(db), transaction: (run) => db.$transaction((tx) => run(callsOn(tx))) };
  },

  async sequelize({ url, config, mode }, namespace = undefined) {
    const { DataTypes, Sequelize } = await import('sequelize');
    const { sequelizeOptions } = await import('quorate/sequelize');
    if (namespace) Sequelize.useCLS(namespace);
    const common = { logging: false, define: { freezeTableName: true, timestamps: false } };
    const transactionType = mode === 'concurrent' ? 'CONCURRENT' : 'IMMEDIATE';
    const db = url
      ? new Sequelize(url, common)
      : new Sequelize({ ...common, ...sequelizeOptions(config), transactionType });
    const Account = db.define('account', { balance: DataTypes.INTEGER });
    const Note = db.define('note', { text: DataTypes.TEXT, account: DataTypes.INTEGER });
    const callsOn = (options) => ({
      tx: options.transaction ?? db,
      add: (id, by) => Account.increment('balance', { by, where: { id }, ...options }),
      remove: (id) => Account.build({ id }, { isNewRecord: false }).destroy(options),
      save: (note) => note.save(options),
      now: () => db.query(NOW, options),
    });
    const { pool, connections } = db.connectionManager;
    return {
      db,
      namespace,
      alone: callsOn({}),
      build: (body) => Note.build(body),
      transaction: (run) =>
        db.transaction((transaction) => run(callsOn(namespace ? {} : { transaction }))),
      keptConnections: () =>
        url ? pool.using : Object.keys(connections).filter((name) => name !== 'default').length,
    };
  },

  async 'sequelize-cls'(engine) {
    const { default: cls } = await import('cls-hooked');
    return await ORMS.sequelize(engine, cls.createNamespace(engine.mode ?? 'postgres'));
  },

  async typeorm({ url, config, mode }) {
    const { DataSource, EntitySchema } = await import('typeorm');
    const { typeormDriver } = await import('quorate/typeorm');
    const key = { type: Number, primary: true };
    const text = { type: String };
    const email = { ...text, unique: true };
    const plan = { ...text, default: 'free' };
    const entities = [
      { name: 'account', columns: { id: key, balance: { type: Number } } },
      {
        name: 'note',
        columns: {
          id: { ...key, generated: true },
          text,
          account: { type: Number, nullable: true },
        },
        relations: {
          lines: { type: 'one-to-many', target: 'line', inverseSide: 'of', cascade: true },
        },
      },
      {
        name: 'line',
        columns: { note: key, position: key, text },
        relations: { of: { type: 'many-to-one', target: 'note', joinColumn: { name: 'note' } } },
      },
      { name: 'member', columns: { id: { ...key, generated: true }, email, plan } },
      {
        name: 'ticket',
        columns: { id: { type: 'uuid', primary: true, generated: 'uuid' }, email, plan },
      },
      {
        name: 'lazyNote',
        tableName: 'note',
        columns: { id: key },
        relations: {
          owner: {
            type: 'many-to-one',
            target: 'account',
            joinColumn: { name: 'account' },
            lazy: true,
          },
        },
      },
    ].map((options) => new EntitySchema(options));
    const db = url
      ? new DataSource({ type: 'postgres', url, entities })
      : new DataSource({
          type: 'expo',
          database: 'app',
          driver: typeormDriver({ ...config, transaction: { mode } }),
          entities,
        });
    await db.initialize();
    const callsOn = (manager) => ({
      tx: manager,
      add: (id, amount) => manager.increment('account', { id }, 'balance', amount),
      remove: (id) => manager.remove('account', { id }),
      save: (body) => manager.save('note', body),
      now: () => manager.query(NOW),
    });
    return {
      db,
      alone: callsOn(db.manager),
      transaction: (run) => db.transaction((manager) => run(callsOn(manager))),
    };
  },
};
