import process from 'node:process';
import { startNode } from 'quorate';

const { ADDRESS = '127.0.0.1:9001', PEERS, DATA = 'data' } = process.env;
const node = await startNode({ dir: DATA, address: ADDRESS, peers: PEERS?.split(',') });
await node.ready();
const db = node.database('shop');
await db.execute(
  'create table if not exists item (name text primary key, stock integer not null check (stock >= 0))',
);
await db.execute('insert into item (name, stock) values (?, ?) on conflict do nothing', [
  'lamp',
  10,
]);

const take = (name, count) =>
  db.transaction(async (tx) => {
    const { rowsAffected } = await tx.execute('update item set stock = stock - ? where name = ?', [
      count,
      name,
    ]);
    if (rowsAffected === 0) throw new Error(`there is no ${name}`);
    return (await tx.first('select stock from item where name = ?', [name])).stock;
  });

console.log(`${await take('lamp', 3)} lamps are left`);
try {
  await take('lamp', 100);
} catch (error) {
  if (error.extendedCode !== 'SQLITE_CONSTRAINT_CHECK') throw error;
  console.log('there are not so many');
}
for await (const { name, stock } of db.stream('select name, stock from item')) {
  console.log(`${name}: ${stock}`);
}
await node.close();
