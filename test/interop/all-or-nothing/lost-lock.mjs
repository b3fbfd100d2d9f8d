// The holder of a lock writes through an ORM before and after it loses the lock, while other requests use the same ORM.
// Arguments: the ORM, and the address of a node.
import { deepStrictEqual, rejects } from 'node:assert';
import process from 'node:process';
import { connect, quorateErrorOf } from 'quorate';
import { tables } from './engines.mjs';
import { ORMS } from './orms.mjs';

const [name, address] = process.argv.slice(2);
const database = connect({ servers: [address], database: `lost-lock-${name}` });
await database.executeMultiple(tables('integer primary key'));
await database.execute('insert into account values (1, 0), (2, 0)');
const { alone, transaction } = await ORMS[name]({ config: { database } });

const outcomeOf = async (write) => {
  try {
    await write();
    return 'committed';
  } catch (error) {
    return quorateErrorOf(error)?.code ?? String(error);
  }
};
const writeTwice = async (account) => [
  await outcomeOf(() => alone.add(account, 1)),
  await outcomeOf(() => transaction(({ add }) => add(account, 1))),
];

let isOver = false;
const ofOthers = [];
const others = Array.from({ length: 3 }, async () => {
  while (!isOver) ofOthers.push(...(await writeTwice(2)));
});
const ofHolder = [];
const held = database.lock('report', {}, async () => {
  ofHolder.push(...(await writeTwice(1)));
  await database.execute('delete from __quorate_lock');
  for (let round = 0; round < 10; round++) ofHolder.push(...(await writeTwice(1)));
});
await rejects(held, { code: 'LOCK_LOST' });
isOver = true;
await Promise.all(others);

deepStrictEqual(ofHolder, ['committed', 'committed', ...Array(20).fill('LOCK_LOST')]);
deepStrictEqual(new Set(ofOthers), new Set(['committed']));
const accounts = await database.query('select balance from account order by id');
deepStrictEqual(
  accounts.map(({ balance }) => balance),
  [2, ofOthers.length],
);
process.exit();
