// The load of rolling-restart.test.ts. As a program, it is an application that contains its node:
//   node restart-load.mjs NAME OPTIONS_AS_JSON
// It writes until SIGTERM, closes the node with its writes still running, and prints its ledger. After SIGUSR2 it
// stops writing and prints the ledger, but its node keeps running.
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { startNode } from '../../../dist/index.js';

export const INSERT = 'INSERT INTO entry VALUES (?, ?)';

/** Each way to write stores the parts 1 and 2 of an entry, or neither. */
const WAYS = {
  single: (db, id) => db.execute('INSERT INTO entry VALUES (?1, 1), (?1, 2)', [id]),
  batch: (db, id) => db.batch([1, 2].map((part) => ({ sql: INSERT, args: [id, part] }))),
  transaction: (db, id) =>
    db.transaction(async (tx) => {
      await tx.execute(INSERT, [id, 1]);
      await sleep(2);
      await tx.execute(INSERT, [id, 2]);
    }),
  async connection(db, id) {
    const connection = await db.connection().catch((error) => {
      throw Object.assign(error, { isBeforeCommit: true });
    });
    try {
      await connection.execute('BEGIN IMMEDIATE');
      for (const part of [1, 2]) await connection.execute(INSERT, [id, part]);
    } catch (error) {
      await connection.close();
      throw Object.assign(error, { isBeforeCommit: error.outcome !== 'unknown' });
    }
    await connection.execute('COMMIT').finally(() => connection.close());
  },
};

/** Writes in every way at once until `isOver()`. Enters each write's outcome in `ledger`, under the write's id. */
export async function writeUntil(db, name, ledger, isOver) {
  const loops = Object.entries(WAYS).map(async ([way, write]) => {
    for (let number = 0; !isOver(); number++) {
      const id = `${name} ${way} ${number}`;
      ledger[id] = await write(db, id).then(() => 'committed', outcomeOf);
      await sleep(ledger[id] === 'committed' ? 1 : 10);
    }
  });
  await Promise.all(loops);
}

function outcomeOf({ code, message, outcome, isBeforeCommit }) {
  if (outcome === 'rolled-back' || isBeforeCommit === true) return 'rolled-back';
  return `${outcome} ${code}: ${message}`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [name, options] = process.argv.slice(2);
  const node = await startNode(JSON.parse(options));
  await node.ready();
  const db = node.database('app');
  await db.execute('CREATE TABLE IF NOT EXISTS entry (id TEXT, part INTEGER)');
  const ledger = {};
  let isOver = false;
  process.once('SIGTERM', async () => {
    await node.close();
    isOver = true;
  });
  process.once('SIGUSR2', () => {
    isOver = true;
  });
  console.error('serves');
  await writeUntil(db, name, ledger, () => isOver);
  console.log(JSON.stringify(ledger));
}
