// Generated models and calls of Sequelize.
import { DataTypes, Op, QueryTypes, Sequelize, Transaction } from 'sequelize';
import { compare } from './compare.mjs';

const NAMES = ['Ada', 'Bo', "O'Neil; --", 'Zoë 🦆', '$1 ?', 'a"b`c', '', '007', 'Cy', 'Di'];
/** Keys of the times that Sequelize reads from the clock. */
const CLOCK = /^(?:created|updated|deleted)(?:At|_at)$/;

/** Types of columns, each with values for it. */
const TYPES = [
  [DataTypes.STRING, NAMES],
  [DataTypes.TEXT, ['two\nlines', 'x'.repeat(5000), '']],
  [DataTypes.INTEGER, [0, -1, 7, 2 ** 31]],
  [DataTypes.BIGINT, [1, 2 ** 53 - 1, '123456789012', 5n]],
  [DataTypes.FLOAT, [0.1, -2, 1e100, Number.NaN, Number.POSITIVE_INFINITY]],
  [DataTypes.DECIMAL(10, 2), ['1.50', 2, 19.99]],
  [DataTypes.BOOLEAN, [true, false]],
  [DataTypes.DATE, [new Date(0), new Date('2024-02-29T10:11:12.345Z')]],
  [DataTypes.DATEONLY, ['2024-02-29', '1999-12-31']],
  [DataTypes.JSON, [{ a: [1, "it's"] }, [], 'text', 5]],
  [DataTypes.BLOB, [Buffer.from([0, 255, 39]), Buffer.alloc(0)]],
  [DataTypes.ENUM('new', 'paid'), ['new', 'paid']],
  [DataTypes.UUID, ['1b671a64-40d5-491e-99b0-da01ff1f3341']],
];

/** Draws orders with lines and tags. Returns the models, and functions that draw their rows. */
function shopOf(db, { pick, flip, some, below }) {
  const options = () => {
    const timestamps = flip();
    return {
      timestamps,
      paranoid: timestamps && flip(),
      underscored: flip(),
      version: below(4) === 0,
    };
  };
  const columns = some(4, (_, i) => [`field${i}`, ...pick(TYPES)]);
  const key = { type: DataTypes.INTEGER, primaryKey: true, autoIncrement: true };
  const Order = db.define(
    'Order',
    {
      id: { ...key, field: pick(['id', 'order_no']) },
      customer: { type: DataTypes.STRING, unique: flip(), allowNull: flip() },
      total: { type: DataTypes.INTEGER, defaultValue: 0 },
      ...Object.fromEntries(columns.map(([name, type]) => [name, type])),
    },
    options(),
  );
  const indexes = flip() ? [{ fields: ['item'] }] : [];
  const Line = db.define('Line', { item: DataTypes.STRING }, { ...options(), indexes });
  const Tag = db.define('Tag', { name: { type: DataTypes.STRING, primaryKey: true } }, options());
  Order.hasMany(Line, { onDelete: pick(['CASCADE', 'SET NULL', 'RESTRICT']) });
  Line.belongsTo(Order);
  Order.belongsToMany(Tag, { through: 'OrderTags' });
  const orNull = (value) => (below(6) === 0 ? null : value);
  const order = () => ({
    customer: orNull(pick(NAMES) + pick(['', below(9)])),
    ...Object.fromEntries(columns.map(([name, , values]) => [name, orNull(pick(values))])),
  });
  const line = () => ({ item: pick(NAMES) });
  return { Order, Line, Tag, order, line, id: () => 1 + below(8) };
}

/** Steps on rows, by name. Each takes options of Sequelize, which may name a transaction. */
function rowSteps(db, { Order, Line, Tag, order, line, id }, { pick, some, flip }) {
  const withLines = () => ({ ...order(), Lines: some(2, line) });
  const found = async (o, run) => {
    const row = await Order.findByPk(id(), o);
    return row && (await run(row));
  };
  const table = Order.tableName;
  return {
    create: (o) => Order.create(order(), o),
    createWithId: (o) => Order.create({ ...order(), id: pick([0, id(), 20 + id()]) }, o),
    createWithLines: (o) => Order.create(withLines(), { ...o, include: [Line] }),
    createLine: (o) => Line.create({ ...line(), OrderId: id() }, o),
    bulkCreate: (o) => Order.bulkCreate(some(3, order), { ...o, validate: flip() }),
    bulkCreateWithLines: (o) => Order.bulkCreate(some(3, withLines), { ...o, include: [Line] }),
    bulkIgnore: (o) => Order.bulkCreate(some(3, order), { ...o, ignoreDuplicates: true }),
    // The ids that these two return for updated rows differ: see differences.mjs.
    bulkUpdate: async (o) => {
      const rows = some(3, () => ({ ...order(), id: id() }));
      return (await Order.bulkCreate(rows, { ...o, updateOnDuplicate: ['field0'] })).length;
    },
    upsert: async (o) => (await Order.upsert({ ...order(), id: id() }, o))[0].customer,
    findOrCreate: (o) => Tag.findOrCreate({ ...o, where: { name: pick(NAMES) } }),
    update: (o) => Order.update(order(), { ...o, where: { id: pick([id(), [id(), id()]]) } }),
    save: (o) => found(o, (row) => row.update(order(), o)),
    increment: (o) => found(o, async (row) => (await row.increment('total', o)).reload(o)),
    destroy: (o) => Order.destroy({ ...o, where: { id: id() }, force: flip() }),
    destroySome: (o) => Line.destroy({ ...o, where: { item: pick(NAMES) }, limit: 1 }),
    restore: (o) => Order.restore({ ...o, where: {} }),
    truncate: (o) => Line.truncate({ ...o, restartIdentity: flip(), force: true }),
    setTags: (o) =>
      found(o, async (row) =>
        row.setTags(await Tag.findAll({ ...o, order: ['name'], limit: id() }), o),
      ),
    findAll: (o) =>
      Order.findAll({
        ...o,
        include: [Line, Tag],
        order: ['id', [Line, 'id'], [Tag, 'name']],
        limit: 3,
        offset: id() - 1,
      }),
    findBy: (o) =>
      Order.findAll({ ...o, where: { field0: order().field0 }, raw: flip(), order: ['id'] }),
    findAndCount: (o) =>
      Line.findAndCountAll({
        ...o,
        where: { item: { [Op.like]: '%a%' } },
        include: [Order],
        order: ['id'],
      }),
    aggregate: async (o) => [
      await Order.sum('total', o),
      await Order.max('field0', o),
      await Line.count({ ...o, group: ['item'] }),
    ],
    bind: (o) =>
      db.query('SELECT $2 AS b, $1 AS a', {
        ...o,
        bind: [id(), pick(NAMES)],
        type: QueryTypes.SELECT,
      }),
    replacements: (o) =>
      db.query('SELECT :a AS a', { ...o, replacements: { a: pick(NAMES) }, plain: true }),
    rawInsert: (o) =>
      db.query('INSERT INTO Tags (name) VALUES ($name)', {
        ...o,
        bind: { name: pick(NAMES) },
        type: QueryTypes.INSERT,
      }),
    twoStatements: async (o) =>
      (await db.query(`UPDATE ${table} SET total = 5; DELETE FROM ${table}`, o))[0],
    invalid: (o) => db.query('SELECT * FROM missing', o),
  };
}

/** Steps on the schema. Only `Lines` is rebuilt: with the package, that deletes the rows that refer to a table. */
function schemaSteps(db, { Line }, { pick }) {
  const schema = db.getQueryInterface();
  const note = () => pick(['note', 'remark']);
  const table = () => pick(['Orders', 'Lines', 'OrderTags']);
  const done = () => 'done';
  return {
    describe: () => schema.describeTable(table()),
    indexes: () => schema.showIndex(table()),
    references: () => schema.getForeignKeyReferencesForTable(table()),
    tables: () => schema.showAllTables(),
    addColumn: () =>
      schema
        .addColumn('Lines', note(), { type: DataTypes.STRING, defaultValue: 'none' })
        .then(done),
    removeColumn: () => schema.removeColumn('Lines', note()).then(done),
    renameColumn: async () => {
      await schema.addColumn('Lines', 'draft', DataTypes.STRING);
      await schema.renameColumn('Lines', 'draft', note());
    },
    changeColumn: () => schema.changeColumn('Lines', 'item', { type: DataTypes.TEXT }).then(done),
    addIndex: () => schema.addIndex('Orders', ['total', 'customer']).then(done),
    removeIndex: () => schema.removeIndex('Orders', ['total', 'customer']).then(done),
    addConstraint: () =>
      schema
        .addConstraint('Lines', { type: 'check', fields: ['id'], where: { id: { [Op.gt]: 0 } } })
        .then(done),
    alter: () => Line.sync({ alter: true }).then(done),
    syncAgain: () => db.sync({ force: pick([false, false, true]) }).then(done),
    dropAll: () =>
      schema
        .dropAllTables()
        .then(() => db.sync())
        .then(done),
  };
}

/** Runs a step, and returns its result or error as plain data. */
async function outcomeOf(run) {
  const plain = (key, value) => {
    if (CLOCK.test(key)) return value !== null;
    const isLost =
      typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value));
    return isLost ? `${typeof value} ${value}` : value;
  };
  try {
    return JSON.parse(JSON.stringify({ result: await run() }, plain));
  } catch ({ name, message, fields, parent }) {
    return { error: name, message, fields, code: parent?.code };
  }
}

await compare('sequelize', async (dialectModule, storage, choices) => {
  const { pick, some, flip } = choices;
  const db = new Sequelize({ dialect: 'sqlite', storage, dialectModule, logging: false });
  const shop = shopOf(db, choices);
  const rows = Object.entries(rowSteps(db, shop, choices));
  const schema = Object.entries(schemaSteps(db, shop, choices));
  const transcript = [];
  const note = async (step, run) => transcript.push({ step, outcome: await outcomeOf(run) });
  const inTransaction = (outer) => {
    const options = outer
      ? { transaction: outer }
      : { type: pick(Object.values(Transaction.TYPES)) };
    return db.transaction(options, async (transaction) => {
      for (const [name, step] of some(4, () => pick(rows)))
        await note(name, () => step({ transaction }));
      if (!outer && flip()) await note('savepoint', () => inTransaction(transaction));
      if (flip() && flip()) throw new Error('undone');
    });
  };
  await db.query('PRAGMA synchronous = OFF');
  await db.sync();
  for (let i = 0; i < 40; i++) {
    const [name, step] = pick(
      pick([rows, rows, rows, rows, schema, [['transaction', () => inTransaction()]]]),
    );
    await note(name, () => step({}));
  }
  for (const table of [
    'sqlite_master',
    'sqlite_sequence',
    'Orders',
    'Lines',
    'Tags',
    'OrderTags',
  ]) {
    const columns = table === 'sqlite_master' ? 'name, sql' : '*';
    await note(table, () =>
      db.query(`SELECT ${columns} FROM ${table} ORDER BY 1, rowid`, {
        type: QueryTypes.SELECT,
      }),
    );
  }
  await db.close();
  return transcript;
});
