// Writes to the pods until SIGTERM, and prints each acknowledged id. Then it prints what was lost or has failed.
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../../dist/index.js';

const [cert, key] = ['cluster.crt', 'cluster.key'].map((file) => readFileSync(file));
const servers = [0, 1, 2].map((i) => `quorate-${i}.quorate:9001`);
const db = connect({ servers, database: 'app', tls: { cert, key } });
const acknowledged = [];
const failures = [];
let isStopped = false;

process.on('SIGTERM', () => {
  isStopped = true;
});

await db.execute('CREATE TABLE item (id INTEGER PRIMARY KEY)');
for (let id = 1; !isStopped; id++) {
  try {
    await db.execute('INSERT INTO item VALUES (?)', [id]);
    acknowledged.push(id);
    console.log(`wrote ${id}`);
  } catch (error) {
    failures.push(error.code);
  }
  await sleep(50);
}
const stored = new Set((await db.query('SELECT id FROM item')).map(({ id }) => id));
const lost = acknowledged.filter((id) => !stored.has(id));
console.log(JSON.stringify({ acknowledged: acknowledged.length, lost, failures }));
await db.close();
