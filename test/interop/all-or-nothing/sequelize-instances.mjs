// What becomes of Sequelize's instances in retries, rollbacks and upserts, in the form of situations.mjs.
import { deepStrictEqual, rejects } from 'node:assert';
import { DataTypes } from 'sequelize';
import { fail, twice } from './situations.mjs';

const managed = ({ db, retry }) => ({
  retry,
  transaction: (run) => db.transaction((transaction) => run({ transaction })),
});

const KEYS = {
  serial: { type: DataTypes.INTEGER, autoIncrement: true },
  uuid: { type: DataTypes.UUID, defaultValue: DataTypes.UUIDV4 },
  renamed: { type: DataTypes.INTEGER, autoIncrement: true, field: 'number' },
};

/** Runs `insert` on a table with the members a, b and c, for each kind of key. Returns whose row each instance's key finds. */
async function ownersAfter({ db }, insert) {
  const owners = {};
  for (const [name, key] of Object.entries(KEYS)) {
    const Member = db.define(`member_${name}`, {
      id: { ...key, primaryKey: true },
      email: { type: DataTypes.TEXT, unique: true },
      plan: DataTypes.TEXT,
    });
    for (const inTransaction of [false, true]) {
      await Member.sync({ force: true });
      await Member.bulkCreate([...'abc'].map((email) => ({ email })));
      const run = (transaction) => insert(Member, { transaction });
      const members = await (inTransaction ? db.transaction(run) : run());
      const rows = await Promise.all(members.map(({ id }) => Member.findByPk(id)));
      owners[`${name} ${inTransaction}`] = rows.map((row) => (row === null ? 'no row' : row.email));
    }
  }
  return owners;
}

const withEmails = (...emails) => emails.map((email) => ({ email, plan: 'paid' }));

export const COMPARED = {
  'an upsert updates a row, and another inserts one': (orm) =>
    ownersAfter(orm, async (Member, options) => {
      const [old] = await Member.upsert({ email: 'b' }, options);
      const [fresh] = await Member.upsert({ email: 'd' }, options);
      return [old, fresh];
    }),

  'bulkCreate updates some rows': (orm) =>
    ownersAfter(orm, (Member, options) =>
      Member.bulkCreate(withEmails('c', 'd', 'a'), {
        ...options,
        updateOnDuplicate: ['plan'],
        hooks: false,
      }),
    ),

  async "the application's own retry saves an instance again"({ db, build }) {
    const note = await build({ text: 'old' }).save();
    const save = (transaction) => note.update({ text: 'new' }, { transaction });
    await rejects(db.transaction((transaction) => save(transaction).then(fail)));
    await db.transaction(save);
  },

  async 'an instance from bulkCreate is saved after its rollback'({ db, build }) {
    const transaction = await db.transaction();
    const [note] = await db.models.note.bulkCreate([{ text: 'undone' }], { transaction });
    await transaction.rollback();
    await build({ text: 'other' }).save();
    await note.set({ text: 'mine' }).save();
  },
};

/** Sequelize gets these wrong on PostgreSQL too, so they check their own results. */
export const WITHOUT_TRACE = {
  async 'bulkCreate and create skip some rows'(orm) {
    const owners = await ownersAfter(orm, async (Member, more) => {
      const options = { ...more, ignoreDuplicates: true };
      const members = await Member.bulkCreate(withEmails('c', null, 'd', 'a', 'd'), options);
      return [...members, await Member.create({ email: 'b' }, options)];
    });
    for (const each of Object.values(owners))
      deepStrictEqual(each, ['c', null, 'd', 'a', 'd', 'b']);
  },

  async 'only some rows of bulkCreate bring an id'({ db }) {
    const Note = db.models.note;
    const notes = await Note.bulkCreate(
      [{ id: 50 }, {}, { id: 7 }].map((key) => ({ ...key, text: '' })),
    );
    deepStrictEqual(
      notes.map(({ id }) => id),
      [50, 51, 7],
    );
    await Note.truncate();
  },

  async 'a retry repeats each kind of change'(orm) {
    const Order = orm.db.define('purchase', {
      status: DataTypes.TEXT,
      visits: DataTypes.INTEGER,
      details: DataTypes.JSON,
    });
    await Order.sync();
    const initial = () => ({ status: 'open', visits: 0, details: { gift: false } });
    const changes = [
      [{ status: 'paid' }, (order, options) => order.set({ status: 'paid' }).save(options)],
      [{ visits: 1 }, (order, options) => order.set({ visits: order.visits + 1 }).save(options)],
      [
        { details: { gift: true } },
        (order, options) => order.set('details.gift', true).save(options),
      ],
      [
        { visits: 1, status: 'seen' },
        async (order, options) => {
          await Order.update({ visits: 1 }, { ...options, where: { id: order.id ?? 0 } });
          if (!order.isNewRecord) await order.reload(options);
          await order.set({ status: 'seen', visits: 1 }).save(options);
        },
      ],
    ];
    for (const [changed, change] of changes) {
      for (const order of [await Order.create(initial()), Order.build(initial())]) {
        await twice(
          managed(orm),
          (options) => change(order, options),
          () => Order.create(initial()),
        );
        const { id, ...stored } = (await Order.findByPk(order.id)).toJSON();
        deepStrictEqual(stored, { ...initial(), ...changed });
      }
    }
    // A change from before the transaction is saved by its retry too.
    const order = (await Order.create(initial())).set({ status: 'paid' });
    await twice(managed(orm), (options) => order.save(options));
    deepStrictEqual((await order.reload()).status, 'paid');
  },
};
