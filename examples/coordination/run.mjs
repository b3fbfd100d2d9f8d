// Three workers in three processes. The leader is killed every few seconds, and the results are checked at the end.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { connect } from 'quorate';
import { freePorts } from '../free-ports.mjs';

const seconds = Number(process.argv[2] ?? 30);
const root = mkdtempSync(join(tmpdir(), 'quorate-queue-'));
const queue = fileURLToPath(new URL('queue.mjs', import.meta.url));
const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
const workers = new Map();
const ready = new Set();
let isOver = false;
process.on('exit', () => {
  for (const worker of workers.values()) worker.kill('SIGKILL');
});

function start(address) {
  if (isOver) return;
  const number = addresses.indexOf(address);
  const env = { ...process.env, ADDRESS: address, DATA: join(root, `${number}`) };
  env.PEERS = addresses.join();
  const worker = spawn(process.execPath, [queue], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  worker.stdout.on('data', (text) => {
    if (String(text).includes('is ready')) ready.add(address);
    if (process.env.VERBOSE) process.stdout.write(text);
  });
  workers.set(address, worker);
  // Restart a worker whenever it exits, as systemd or Kubernetes would.
  worker.once('exit', () => setTimeout(start, 1_000, address));
}

for (const address of addresses) start(address);
const db = connect({ servers: addresses, database: 'app' });
const count = async (sql) => Number((await db.first(`SELECT count(*) AS n FROM ${sql}`))?.n);
const until = async (what, reached) => {
  while (!(await reached().catch(() => false))) await sleep(200);
  console.log(what);
};
await until('the workers are there', async () => (await count('task')) === 0);
await until('all three vote', async () => {
  const members = await db.cluster.members();
  return members.filter(({ role }) => role === 'voter').length === 3;
});

// A listener that receives every change, and resumes automatically when its node is killed.
let told = 0;
const listening = (async () => {
  for await (const { index } of db.changes({ tables: ['result'], after: 0 })) told = index;
})().catch(({ code }) => code === 'CLOSED' || Promise.reject(new Error(code)));

const end = Date.now() + seconds * 1_000;
let kills = 0;
const killing = (async () => {
  while (Date.now() < end) {
    await sleep(2_000 + 4_000 * Math.random());
    const leader = await db.cluster.leader().catch(() => undefined);
    if (leader === undefined) continue;
    ready.delete(leader.address);
    workers.get(leader.address).kill('SIGKILL');
    kills++;
    // Never kill two of the three nodes, or the cluster would lose its majority and stop.
    while (ready.size < 3) await sleep(100);
  }
})();

let tasks = 0;
while (Date.now() < end) {
  tasks++;
  // With the idempotency key, the write can be retried until it succeeds, and takes effect only once.
  const add = () => db.execute('INSERT INTO task (text) VALUES (?)', [text], { key: text });
  const text = `task ${tasks}`;
  while (!(await add().catch(() => false)));
  await sleep(50);
}
await killing;
await until('every task is done', async () => (await count('task WHERE NOT done')) === 0);

const last = await db.execute("INSERT INTO result VALUES (0, 'the last', '')");
while (told < last.index) await sleep(50);
const notes = await count('progress');
const times = await count('(SELECT DISTINCT time FROM progress)');
const found = {
  tasks: await count('task'),
  results: await count('result WHERE task > 0'),
  different: await count('(SELECT DISTINCT task FROM result WHERE task > 0)'),
};
console.log(`${kills} leaders killed, ${tasks} tasks added: ${JSON.stringify(found)}`);
console.log(`progress was noted ${notes} times, for ${times} different ones`);
await db.close();
await listening;
isOver = true;
for (const worker of workers.values()) {
  if (worker.kill('SIGKILL')) await once(worker, 'exit');
}
rmSync(root, { recursive: true });
const isRight = Object.values(found).every((n) => n === tasks) && notes === times;
console.log(isRight ? 'each task was done once' : 'WRONG');
process.exitCode = isRight ? 0 : 1;
