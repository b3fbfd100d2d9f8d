// A queue worker. Start as many as you like: each task is done by one worker, and its result is stored once.
import { setTimeout as sleep } from 'node:timers/promises';
import { db, node } from './node.mjs';

const TABLES = `
  CREATE TABLE IF NOT EXISTS task (id INTEGER PRIMARY KEY, text TEXT NOT NULL, done INTEGER NOT NULL DEFAULT 0);
  CREATE INDEX IF NOT EXISTS task_to_do ON task (id) WHERE NOT done;
  CREATE TABLE IF NOT EXISTS result (task INTEGER NOT NULL, text TEXT NOT NULL, worker TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS progress (time TEXT NOT NULL, done INTEGER NOT NULL);
`;
// This write is safe to retry, which matters because the leader can fail while it runs.
await db.executeMultiple(TABLES).catch(() => db.executeMultiple(TABLES));

// Every ten seconds, one of the workers records the progress.
db.once('progress', { every: '10s' }, async (lock, time) => {
  await lock.execute('INSERT INTO progress SELECT ?, count(*) FROM task WHERE done', [time]);
});

console.log(`worker ${node.address} is ready`);

const news = db.changes({ tables: ['task'] });
for (;;) {
  const tasks = await db.query('SELECT id FROM task WHERE NOT done ORDER BY id LIMIT 10');
  // Each worker picks a random task, so that two workers rarely compete for the same one.
  const task = tasks[Math.floor(Math.random() * tasks.length)];
  if (task === undefined) await news.next();
  else await work(task.id);
}

async function work(id) {
  try {
    await db.lock(`task ${id}`, { timeoutMs: 300 }, async (lock) => {
      const task = await db.first('SELECT text FROM task WHERE id = ? AND NOT done', [id]);
      if (task === undefined) return;
      const text = await shout(task.text, lock.signal);
      // Both statements commit atomically, and only if the lock is still held.
      await lock.batch([
        ['INSERT INTO result VALUES (?, ?, ?)', [id, text, node.address]],
        ['UPDATE task SET done = 1 WHERE id = ?', [id]],
      ]);
    });
  } catch (error) {
    if (error.code === 'CLOSED') throw error;
    // Another worker has the task, or there was briefly no leader. The task is still in the table.
    console.log(`task ${id}: ${error.code}`);
  }
}

/** Stands in for work that takes a while. */
async function shout(text, signal) {
  await sleep(20 + 80 * Math.random(), undefined, { signal });
  return `${text.toUpperCase()}!`;
}
