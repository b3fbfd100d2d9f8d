// Measures what others notice while a cluster of three processes creates an index on a large table, with default
// settings: `node bench/large-index.mjs --mb 1024` after `npm run build`. Prints the duration of each step, the peak
// memory of each process, elections, and the longest waits of small reads and writes.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { connect } from 'quorate';
import { freeAddress } from '../test/support/launch/free-port.js';
import { startNode } from './servers/command-node.mjs';

const { values } = parseArgs({
  options: {
    mb: { type: 'string', default: '1024' },
    dir: { type: 'string', default: tmpdir() },
    sql: { type: 'string', default: 'CREATE INDEX t_mail ON t (mail)' },
  },
});
const HOUR = { timeoutMs: 3_600_000 };
const dir = mkdtempSync(join(values.dir, 'quorate-bench-large-'));
const servers = await Promise.all([freeAddress(), freeAddress(), freeAddress()]);
const nodes = [];
const elections = () => logged(/this node is leader/).length;
for (const [i, address] of servers.entries()) nodes.push(await start(i, address));
const db = connect({ servers, database: 'app' });
const other = connect({ servers, database: 'other' });
try {
  await db.execute('CREATE TABLE t (id INTEGER PRIMARY KEY, mail TEXT NOT NULL, body BLOB)');
  for (const each of [db, other]) await each.execute('CREATE TABLE small (id INTEGER PRIMARY KEY)');
  const began = performance.now();
  while ((await pages()) < Number(values.mb) * 256) {
    await db.execute(
      "WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 20000) INSERT INTO t (mail, body) SELECT printf('%s%08d@mail.example', hex(randomblob(20)), i), randomblob(900) FROM s",
      [],
      HOUR,
    );
  }
  console.log(`filled: ${mib((await pages()) * 4096)} in ${seconds(performance.now() - began)}`);
  await measure('nothing else, 10 s', () => new Promise((done) => setTimeout(done, 10_000)));
  await measure(values.sql, () => db.execute(values.sql, [], HOUR));
  console.log(`then: ${mib((await pages()) * 4096)}`);
} finally {
  await Promise.all([db.close(), other.close()]);
  await Promise.all(nodes.map((node) => node.kill()));
  for (const line of logged(/ (warn|error) /i)) console.log(line);
  rmSync(dir, { recursive: true, force: true });
}

async function pages() {
  return (await db.first('PRAGMA page_count')).page_count;
}

/** Runs `work`, and at the same time small calls, one after another of each kind. */
async function measure(name, work) {
  const before = elections();
  let isOver = false;
  const repeat = async (call) => {
    const found = { count: 0, longest: 0, failed: {} };
    while (!isOver) {
      const from = performance.now();
      try {
        await call();
        found.count++;
      } catch (error) {
        found.failed[error.code] = (found.failed[error.code] ?? 0) + 1;
      }
      found.longest = Math.max(found.longest, performance.now() - from);
      await new Promise((done) => setTimeout(done, 10));
    }
    return found;
  };
  const calls = {
    'read, linearizable': () => db.first('SELECT mail FROM t WHERE id = 77', [], HOUR),
    'read of another database': () => other.first('SELECT count(*) FROM small', [], HOUR),
    'write to another database': () => other.execute('INSERT INTO small DEFAULT VALUES', [], HOUR),
    'write to the same database': () => db.execute('INSERT INTO small DEFAULT VALUES', [], HOUR),
  };
  const from = performance.now();
  const running = Object.entries(calls).map(async ([what, call]) => [what, await repeat(call)]);
  let error;
  await work().catch((reason) => {
    error = reason;
  });
  const took = performance.now() - from;
  isOver = true;
  console.log(
    `${name}: ${error ?? 'done'} after ${seconds(took)}, ${elections() - before} elections`,
  );
  for (const [what, { count, longest, failed }] of await Promise.all(running)) {
    const failures = Object.keys(failed).length > 0 ? `, failed: ${JSON.stringify(failed)}` : '';
    console.log(`  ${what}: ${count}, the longest ${seconds(longest)}${failures}`);
  }
  console.log(`  peak memory: ${nodes.map((node) => node.megabytes('VmHWM')).join(', ')} MB`);
}

function start(i, address) {
  // The nodes start one after another, so the first cannot wait for the others.
  const peers = servers.slice(0, i + 1).join();
  return startNode('--dir', join(dir, String(i)), '--address', address, '--peers', peers);
}

/** Returns the lines with a pattern that the nodes have printed. */
function logged(pattern) {
  return nodes.flatMap((node) => node.log().split('\n')).filter((line) => pattern.test(line));
}

function mib(bytes) {
  return `${Math.round(bytes / 2 ** 20)} MiB`;
}

function seconds(ms) {
  return `${(ms / 1000).toFixed(ms < 1000 ? 3 : 1)} s`;
}
