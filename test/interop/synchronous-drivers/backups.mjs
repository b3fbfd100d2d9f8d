// node backups.mjs [ours]: prints the steps of backups with both drivers, and what the copies contain.
import { mkdtempSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';

const isOurs = process.argv[2] === 'ours';
const { backup, DatabaseSync } = await import(isOurs ? 'quorate/node-sqlite' : 'node:sqlite');
const { default: Database } = await import(isOurs ? 'quorate/better-sqlite3' : 'better-sqlite3');
const files = mkdtempSync(join(import.meta.dirname, 'backups-'));
// A database in memory has no table for markers, so both sides have the same number of pages.
const [better, node] = [new Database(':memory:'), new DatabaseSync(':memory:')];
for (const db of [better, node]) db.exec('CREATE TABLE t AS SELECT zeroblob(2000000) AS x');

async function print(name, copy) {
  const path = join(files, name);
  const steps = [];
  const result = await copy(path, (step) => steps.push(step)).catch(({ message }) => message);
  const isWritten = readdirSync(files).some((each) => each.startsWith(name));
  const row = isWritten && new Database(path).prepare('SELECT length(x) FROM t').get();
  console.log(JSON.stringify({ name, steps, result, row }));
}

const ANSWERS = { usual: [], paused: [0, 0, 1, 150.4], whole: [Infinity], wrong: [7, '1'] };
for (const [name, answers] of Object.entries(ANSWERS)) {
  await print(name, (path, note) =>
    better.backup(path, { progress: (step) => answers[note(step) - 1] }),
  );
}
for (const rate of [undefined, 163, 1000, 0]) {
  await print(`rate-${rate}.db`, async (path, progress) => backup(node, path, { rate, progress }));
}
