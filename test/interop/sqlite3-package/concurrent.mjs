// Concurrent transactions of Sequelize. Arguments: the address of a node, the directory of Quorate's build.
import { strictEqual } from 'node:assert';
import process from 'node:process';
import { DataTypes, Sequelize, Transaction } from 'sequelize';

const [address, build] = process.argv.slice(2);
const { connect } = await import(`${build}/index.js`);
const { sqlite3 } = await import(`${build}/adapters/sqlite3/index.js`);

const [CALLERS, ROUNDS] = [16, 7];
const database = connect({ servers: [address], database: 'concurrent' });

function open(options) {
  const dialectModule = sqlite3({ database });
  const db = new Sequelize({
    dialect: 'sqlite',
    storage: 'quorate',
    dialectModule,
    logging: false,
    ...options,
  });
  return { db, Counter: db.define('Counter', { n: DataTypes.INTEGER }) };
}

// With the manual's recipe, none of the transactions that read and then write fails.
const recipe = open({ transactionType: Transaction.TYPES.IMMEDIATE });
await recipe.db.sync();
const counter = await recipe.Counter.create({ n: 0 });
const caller = async () => {
  for (let i = 0; i < ROUNDS; i++) {
    await recipe.db.transaction(async (transaction) => {
      const row = await recipe.Counter.findOne({ transaction });
      await row.update({ n: row.n + 1 }, { transaction });
    });
  }
};
await Promise.all(Array.from({ length: CALLERS }, caller));
strictEqual((await counter.reload()).n, CALLERS * ROUNDS);

// A deferred transaction that only reads blocks no writer, whether by default or by choice.
for (const [{ db, Counter }, options] of [
  [open({}), {}],
  [recipe, { type: Transaction.TYPES.DEFERRED }],
]) {
  await db.transaction(options, async (transaction) => {
    const before = await Counter.count({ transaction });
    await Counter.create({ n: 0 });
    strictEqual(await Counter.count({ transaction }), before);
  });
  await db.close();
}
await database.close();
