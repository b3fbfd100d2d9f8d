// What becomes of Sequelize's instances in retries, rollbacks and upserts, in the form of situations.mjs.
import { deepStrictEqual, rejects } from 'node:assert';
import { inspect } from 'node:util';
import { DataTypes, literal } from 'sequelize';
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

/** Ways in which a table that has the code 'old' skips a row, and hides which one it was from a repeated INSERT. */
const SKIPPING = [
  { skipped: null },
  { skipped: 'old', raise: 'ABORT' },
  { skipped: 'old', raise: 'ROLLBACK' },
];

/** Runs `check` for each of `SKIPPING`, with and without a transaction, on new tables of parcels and their items. */
async function withParcels({ db }, key, check) {
  const Parcel = db.define('parcel', {
    id: { ...key, primaryKey: true },
    code: { type: DataTypes.TEXT, unique: true, allowNull: false },
  });
  const Item = db.define('item', { name: DataTypes.TEXT });
  Parcel.hasMany(Item);
  Item.belongsTo(Parcel);
  for (const { skipped, raise } of SKIPPING) {
    for (const inTransaction of [false, true]) {
      await Item.drop();
      await Parcel.sync({ force: true });
      await Item.sync();
      await Parcel.create({ code: 'old' });
      if (raise) {
        await db.query(`CREATE TRIGGER append_only BEFORE UPDATE ON parcel
          BEGIN SELECT RAISE(${raise}, 'append-only'); END`);
      }
      const run = (transaction) => check({ Parcel, Item, skipped }, { transaction });
      await (inTransaction ? db.transaction(run) : run());
    }
  }
}

const parcelOf = (code) => ({ code, items: [{ name: code }] });

export const COMPARED = {
  async 'upserts keep the types of keys'({ db }) {
    const keys = [
      [DataTypes.BOOLEAN, true, false],
      [DataTypes.DATE, new Date('2026-03-01T10:00:00.123Z'), new Date(0)],
      [DataTypes.DATEONLY, '2026-03-01', '2020-01-01'],
      [DataTypes.BIGINT, '9007199254740993', '7'],
    ];
    const seen = [];
    for (const [type, id, otherId] of keys) {
      const Setting = db.define('setting', {
        id: { type, primaryKey: true },
        name: { type: DataTypes.TEXT, unique: true },
        value: DataTypes.TEXT,
      });
      await Setting.sync({ force: true });
      const row = { id, name: 'a', value: 'b' };
      const settings = [
        (await Setting.upsert(row))[0],
        ...(await Setting.bulkCreate([{ ...row, id: otherId }], { updateOnDuplicate: ['value'] })),
      ];
      seen.push(settings.map((each) => [typeof each.id, inspect(each.id)]));
    }
    return seen;
  },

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

  'stored rows keep their UUIDs and children beside a skipped row': (orm) =>
    withParcels(orm, KEYS.uuid, async ({ Parcel, Item, skipped }, options) => {
      const id = crypto.randomUUID();
      const rows = [{ ...parcelOf('a'), id }, { code: skipped }, parcelOf('b')];
      const [a, , b] = await Parcel.bulkCreate(rows, {
        ...options,
        ignoreDuplicates: true,
        include: [Item],
      });
      const items = await Item.findAll({ ...options, include: [Parcel], order: ['name'] });
      deepStrictEqual(
        items.map(({ parcel }) => [parcel?.code, parcel?.id]),
        [
          ['a', id],
          ['b', b.id],
        ],
      );
      deepStrictEqual(a.id, id);
    }),

  'included rows are not stored without a key that they need': (orm) =>
    withParcels(orm, KEYS.serial, async ({ Parcel, Item, skipped }, more) => {
      const options = { ...more, ignoreDuplicates: true };
      const rows = [{ code: skipped }, parcelOf('a')];
      await rejects(Parcel.bulkCreate(rows, { ...options, include: [Item] }), /findOrCreate/);
      const items = [skipped, 'b'].map((code) => ({ parcel: { code } }));
      const include = [{ model: Parcel, ignoreDuplicates: true }];
      await rejects(Item.bulkCreate(items, { ...more, include }), /findOrCreate/);
      deepStrictEqual(await Item.count(more), 0);

      const plain = await Parcel.bulkCreate([{ code: skipped }, { code: 'c' }], options);
      deepStrictEqual([plain[0].id, plain[1].id], [undefined, undefined]);
      await Parcel.bulkCreate([parcelOf('d')], { ...options, include: [Item] });
      const [a] = await Parcel.findOrCreate({ ...more, where: { code: 'a' } });
      await a.createItem({ name: 'a' }, more);
      const stored = await Item.findAll({ ...more, include: [Parcel], order: ['name'] });
      deepStrictEqual(
        stored.map(({ parcel }) => parcel.code),
        ['a', 'd'],
      );
    }),

  async 'a key that SQL computes is never one of the repeated INSERT'({ db }) {
    const Token = db.define('token', {
      id: { type: DataTypes.TEXT, primaryKey: true },
      name: { type: DataTypes.TEXT, unique: true },
    });
    await Token.sync();
    const rows = ['a', null, 'a'].map((name) => ({ id: literal('hex(randomblob(8))'), name }));
    for (const { id } of await Token.bulkCreate(rows, { ignoreDuplicates: true }))
      deepStrictEqual(id === undefined || (await Token.count({ where: { id } })) === 1, true);
  },

  async "a key's column is spelt in capitals"({ db }) {
    await db.query('CREATE TABLE legacy (ID INTEGER PRIMARY KEY, name TEXT UNIQUE, plan TEXT)');
    const Legacy = db.define('legacy', {
      name: { type: DataTypes.TEXT, unique: true },
      plan: DataTypes.TEXT,
    });
    for (const values of [{ id: -1, name: 'a' }, { name: 'a' }]) {
      const [row] = await Legacy.upsert(values);
      deepStrictEqual((await row.update({ plan: 'paid' })).id, -1);
    }
  },

  async 'rows of an FTS5 table get their rowids'({ db }) {
    await db.query('CREATE VIRTUAL TABLE search USING fts5 (body)');
    const Search = db.define('search', {
      rowid: { ...KEYS.serial, primaryKey: true },
      body: DataTypes.TEXT,
    });
    const options = { ignoreDuplicates: true };
    const rowids = async (...given) => {
      const rows = given.map((rowid) => ({ rowid, body: 'text' }));
      return (await Search.bulkCreate(rows, options)).map(({ rowid }) => rowid);
    };
    deepStrictEqual(await rowids(null, null), [1, 2]);
    deepStrictEqual(await rowids(9, 7), [9, 7]);
    deepStrictEqual(await rowids(20, null, null), [20, 21, 22]);
    deepStrictEqual(await rowids(null, 30), [undefined, 30]);
    deepStrictEqual((await Search.create({ body: 'text' }, options)).rowid, 31);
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
