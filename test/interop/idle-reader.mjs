// Runs a long query, waits until an idle reader thread would have ended, and then runs one on a new database. Prints the
// results. Arguments: a data directory, an address and the time to wait in ms.
import process from 'node:process';
import { setTimeout } from 'node:timers/promises';
import { startNode } from '../../dist/app/quorate.js';

const LONG_QUERY = `WITH RECURSIVE c (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 500000)
                    SELECT sum(v) AS sum FROM c, t`;

const [dir, address, waitMs] = process.argv.slice(2);
const node = await startNode({ dir, address });
await node.ready();

async function printSum(database, value) {
  const db = node.database(database);
  await db.execute('CREATE TABLE t (v)');
  await db.execute('INSERT INTO t VALUES (?)', [value]);
  const { sum } = await db.first(LONG_QUERY);
  console.log(`${database}: ${sum}`);
}

await printSum('before', 1);
await setTimeout(Number(waitMs));
await printSum('after', 2);
await node.close();
