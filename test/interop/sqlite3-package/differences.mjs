// The differences that docs/reference/driver-differences.md lists, each with what the package and Quorate do.
import { deepStrictEqual } from 'node:assert';
import { DataTypes, Sequelize } from 'sequelize';
import { onBoth } from './compare.mjs';

const TABLE = 'CREATE TABLE t (id INTEGER PRIMARY KEY, x UNIQUE); INSERT INTO t VALUES (7, 1)';

/** Returns a case that runs `run(call, db)` on a database with the table `t`. A failed call returns its error code. */
const withCalls = (run) => async (module, storage) => {
  const db = new module.Database(storage);
  const call = (method, ...args) =>
    new Promise((resolve) => {
      db[method](...args, function (error, row) {
        resolve(error ? error.code : method === 'get' ? Object.values(row)[0] : this);
      });
    });
  await call('exec', TABLE);
  const seen = await run(call, db);
  await call('close');
  return seen;
};

const selected = (...args) => withCalls((call) => call('get', ...args));

const withSequelize = (run) => async (dialectModule, storage) => {
  const db = new Sequelize({ dialect: 'sqlite', storage, dialectModule, logging: false });
  const Shop = db.define('Shop', { name: { type: DataTypes.STRING, unique: true } });
  const Item = db.define('Item', {});
  Shop.hasMany(Item, { onDelete: 'CASCADE' });
  await db.sync();
  await Shop.bulkCreate([{ name: 'a', Items: [{}] }, { name: 'b' }], { include: [Item] });
  const seen = await run(Shop, Item);
  await db.close();
  return seen;
};

/** By name: the case, the result with the package, and the result with Quorate. */
const DIFFERENCES = {
  'foreign keys': [selected('PRAGMA foreign_keys'), 0, 1],
  'journal mode': [selected('PRAGMA journal_mode = MEMORY'), 'memory', 'wal'],
  'large result': [selected('SELECT 9007199254740993'), 9007199254740992, 9007199254740993n],
  'large parameter': [selected('SELECT CAST(? AS TEXT)', 2 ** 31), '2147483648.0', '2147483648'],
  'date parameter': [selected('SELECT typeof(?)', new Date(5)), 'real', 'integer'],
  'bigint parameter': [selected('SELECT ?', 5n), null, 5],
  'bigint beyond 64 bits': [selected('SELECT ?', 2n ** 64n), null, 'INTEGER_RANGE'],
  'symbol parameter': [selected('SELECT ?', Symbol('name')), null, 'INVALID_ARGUMENT'],
  'value after an array': [selected('SELECT ?2', ['a', 'b'], 'c'), 'b', 'INVALID_ARGUMENT'],
  'object parameter': [selected('SELECT ?', [{}]), '[object Object]', 'INVALID_ARGUMENT'],
  'ArrayBuffer parameter': [selected('SELECT typeof(?)', [new ArrayBuffer(1)]), 'text', 'blob'],
  'bare name': [selected('SELECT $a', { a: 1 }), 'SQLITE_RANGE', 1],
  'inherited name': [selected('SELECT $a', Object.create({ $a: 1 })), 1, 1],
  counters: [
    withCalls(async (call) => {
      const { lastID, changes } = await call('run', 'CREATE TABLE other (x)');
      return [lastID, changes];
    }),
    [7, 1],
    [0, 0],
  ],
  'ended transaction': [
    withCalls(async (call) => {
      await call('exec', 'BEGIN; INSERT OR ROLLBACK INTO t VALUES (8, 1)');
      return [
        await call('get', 'SELECT x FROM t'),
        (await call('exec', 'ROLLBACK')) === 'SQLITE_ERROR',
      ];
    }),
    [1, true],
    ['TX_ABORTED', false],
  ],
  'close with a statement': [
    withCalls(async (call, db) => {
      const statement = await call('prepare', 'SELECT 1');
      const closed = await call('close');
      await new Promise((resolve) => statement.finalize(resolve));
      return closed === db || closed;
    }),
    'SQLITE_BUSY',
    true,
  ],
  'id after a rollback': [
    withCalls(async (call) => {
      await call('exec', 'CREATE TABLE counted (id INTEGER PRIMARY KEY AUTOINCREMENT); BEGIN');
      const insert = async () => (await call('run', 'INSERT INTO counted DEFAULT VALUES')).lastID;
      const undone = await insert();
      await call('exec', 'ROLLBACK');
      return [undone, await insert()];
    }),
    [1, 1],
    [1, 1],
  ],
  'id after an upsert that updates': [
    withSequelize(async (Shop) => (await Shop.upsert({ name: 'b' }))[0].id),
    1,
    0,
  ],
  'rows that refer to a rebuilt table': [
    withSequelize(async (Shop, Item) => {
      await Shop.sync({ alter: true });
      return await Item.count();
    }),
    0,
    1,
  ],
};

/**
 * What remains with `driverDefaults`, and so under quorate/register. In each, one side fails or loses data, or no data is concerned.
 * All other cases must have the package's result.
 */
const REMAINING = {
  'journal mode': 'wal',
  'bigint parameter': 5,
  'bigint beyond 64 bits': 'INTEGER_RANGE',
  'symbol parameter': 'INVALID_ARGUMENT',
  'ArrayBuffer parameter': 'blob',
  'bare name': 1,
  'ended transaction': ['TX_ABORTED', false],
  'close with a statement': true,
};

for (const [index, [name, [run, theirs, ours]]] of Object.entries(DIFFERENCES).entries()) {
  deepStrictEqual({ name, ...(await onBoth(`difference-${index}`, run)) }, { name, theirs, ours });
  const exact = await onBoth(`remaining-${index}`, run, true);
  deepStrictEqual({ name, ...exact }, { name, theirs, ours: REMAINING[name] ?? theirs });
}
