// One instance of an application with a node in its process, and twelve clients that run pipelined transactions.
// Each takes the next number of a counter, and reports to the parent process how it has ended.
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { QuorateError, startNode } from '../../../dist/index.js';

const { name, ...options } = JSON.parse(process.argv[2]);
const node = await startNode({ ...options, log() {} });
await node.ready();
const db = node.database('app', { pipelined: true });
const UNDO = new Error('undo');
let count = 0;
let isOver = false;

async function take(tx, token, seen) {
  seen.n = (await tx.first('SELECT n FROM counter')).n;
  await tx.execute('UPDATE counter SET n = ?', [seen.n + 1]);
  await tx.execute('INSERT INTO item VALUES (?, ?)', [seen.n + 1, token]);
  seen.before = (await tx.first('SELECT token FROM item WHERE n = ?', [seen.n]))?.token;
  const dice = Math.random();
  if (dice < 0.02) await sleep(12);
  else if (dice < 0.04)
    await tx.execute('INSERT INTO item VALUES (1, NULL)').catch(unlessConstraint);
  else if (dice < 0.1) throw UNDO;
}

function unlessConstraint(error) {
  if (error.code !== 'SQLITE_CONSTRAINT') throw error;
}

async function client() {
  while (!isOver) {
    const token = `${name}-${++count}`;
    const seen = {};
    try {
      await db.transaction((tx) => take(tx, token, seen));
      process.send({ token, outcome: 'committed', ...seen });
    } catch (error) {
      if (error === UNDO) process.send({ token, outcome: 'undone', ...seen });
      else if (error instanceof QuorateError)
        process.send({ token, outcome: error.outcome ?? 'rolled-back', code: error.code });
      else throw error;
    }
    await sleep(Math.random() * 40);
  }
}

process.on('disconnect', () => process.exit(0));
process.on('message', async (message) => {
  if (message === 'stop') isOver = true;
  else {
    await Promise.all(Array.from({ length: 12 }, client));
    process.send('stopped');
  }
});
process.send('ready');
