// Migrations of TypeORM that build a table anew, to which rows of another refer, and concurrent requests.
// Arguments: the address of a node, and `default`, or `explicit` to call `isolateTransactions` as well.
import 'reflect-metadata';
import { deepStrictEqual, rejects } from 'node:assert';
import process from 'node:process';
import { connect } from 'quorate';
import { isolateTransactions, typeormDriver } from 'quorate/typeorm';
import { DataSource, EntitySchema, TableColumn } from 'typeorm';

const [address, isolation] = process.argv.slice(2);
const database = connect({ servers: [address], database: `typeorm-${isolation}` });

const id = { type: Number, primary: true, generated: true };
const shopWith = (name) => new EntitySchema({ name: 'Shop', columns: { id, name } });
const Item = new EntitySchema({
  name: 'Item',
  columns: { id },
  relations: { shop: { type: 'many-to-one', target: 'Shop', onDelete: 'CASCADE' } },
});

class NameMayBeMissing1700000000000 {
  async up(runner) {
    const name = new TableColumn({ name: 'name', type: 'varchar', isNullable: true });
    await runner.changeColumn('shop', 'name', name);
  }
}

async function withTables(Shop, options, work) {
  const source = new DataSource({
    type: 'expo',
    database: 'typeorm',
    driver: typeormDriver({ database }),
    entities: [Shop, Item],
    ...options,
  });
  if (isolation === 'explicit') isolateTransactions(source);
  await source.initialize();
  await work(source);
  const items = await source.getRepository('Item').find({ relations: { shop: true } });
  deepStrictEqual(
    items.map((item) => item.shop?.name),
    ['Ada', 'Ada'],
  );
  await source.destroy();
}

await withTables(shopWith({ type: String }), { synchronize: true }, async (source) => {
  const shop = await source.getRepository('Shop').save({ name: 'Ada' });
  await source.getRepository('Item').save([{ shop }, { shop }]);
});
const migrations = [NameMayBeMissing1700000000000];
const optional = shopWith({ type: String, nullable: true });
await withTables(optional, { migrations }, async (source) => {
  deepStrictEqual((await source.runMigrations()).length, 1);
  await source.getRepository('Shop').save({ name: null });
});
const unique = shopWith({ type: String, nullable: true, unique: true });
await withTables(unique, { synchronize: true }, async () => undefined);
await withTables(unique, {}, concurrentRequests);
await withTables(unique, {}, writesOutsideTransaction);
await withTables(unique, {}, subscribersOutsideTransaction);
await withTables(unique, {}, connectionState);
deepStrictEqual((await database.execute("DELETE FROM shop WHERE name = 'open'")).rowsAffected, 0);
await database.close();

async function writesOutsideTransaction(source) {
  const shops = source.getRepository('Shop');
  const before = await shops.count();
  const runner = source.createQueryRunner();
  for (const [owner, method] of [
    [source, 'insert'],
    [source, 'save'],
    [runner.manager, 'insert'],
  ]) {
    const mistaken = owner.transaction(async (manager) => {
      await manager.insert('Shop', { name: 'inside' });
      await shops[method]({ name: 'outside' });
    });
    await rejects(mistaken, { code: 'TX_DEADLOCK' });
  }
  await runner.release();
  deepStrictEqual(await shops.count(), before);
}

/** The subscriber runs once for each shop. None of its writes may commit without the `save()`. */
async function subscribersOutsideTransaction(source) {
  const [shops, items] = ['Shop', 'Item'].map((name) => source.getRepository(name));
  const counts = () =>
    source.transaction(async (manager) => [
      await manager.count('Shop'),
      await manager.count('Item'),
    ]);
  const before = await counts();
  const rows = () => [{ name: 'first' }, { name: 'second' }];
  const mistakes = [
    ['afterInsert', () => items.save({}), () => shops.save(rows())],
    [
      'beforeInsert',
      () => items.insert({}),
      () => source.transaction((manager) => manager.save('Shop', rows())),
    ],
  ];
  for (const [event, write, save] of mistakes) {
    source.subscribers.push({ listenTo: () => 'Shop', [event]: write });
    await rejects(save, { code: 'TX_DEADLOCK', message: /event\.manager/ });
    source.subscribers.pop();
    deepStrictEqual(await counts(), before);
  }
}

async function concurrentRequests(source) {
  const shops = source.getRepository('Shop');
  const runner = source.createQueryRunner();
  await runner.startTransaction();
  await runner.manager.save('Shop', { name: 'undone' });
  const otherRequest = shops.insert({ name: 'kept' });
  const seen = await shops.countBy({ name: 'undone' });
  await runner.rollbackTransaction();
  await runner.release();
  await otherRequest;
  deepStrictEqual({ kept: await shops.countBy({ name: 'kept' }), seen }, { kept: 1, seen: 0 });

  const names = ['0', '1', '2', '3', '4', '5'];
  const request = (name) =>
    source.transaction(name < '3' ? 'SERIALIZABLE' : 'READ UNCOMMITTED', async (manager) => {
      await manager.transaction((nested) => nested.save('Shop', { name }));
      if (name % 2 === 1) throw new Error('odd');
      return name;
    });
  const results = await Promise.all(
    names.map((name) => request(name).catch(({ message }) => message)),
  );
  deepStrictEqual(results, ['0', 'odd', '2', 'odd', '4', 'odd']);
  deepStrictEqual(
    await Promise.all(names.map((name) => shops.countBy({ name }))),
    [1, 0, 1, 0, 1, 0],
  );
}

/** Leaves a transaction for `destroy()` to roll back. */
async function connectionState(source) {
  await rejects(source.query('BEGIN'), { code: 'TRANSACTION_OPEN' });
  await rejects(source.query('PRAGMA foreign_keys = OFF'), {
    code: 'SESSION_STATE',
    message: /through one QueryRunner/,
  });
  const runner = source.createQueryRunner();
  await runner.startTransaction();
  await runner.manager.save('Shop', { name: 'open' });
}
