// An application with an embedded node, which troubles the process that they share. Prints what the node then does.
import { execFileSync } from 'node:child_process';
import { closeSync, openSync, read, writeSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout } from 'node:timers/promises';
import { startNode } from '../../../dist/app/quorate.js';

/** Its result is so large that only a reader thread runs it. */
const LONG_QUERY =
  'WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 20000) SELECT i FROM s';
const [trouble, directory, address] = process.argv.slice(2);
const warnings = [];
const log = ({ level, message }) => level === 'warn' && warnings.push(message);
const inline = { threads: false, memoryBytes: 32 * 2 ** 20, electionTimeoutMs: 20_000 };
const options = { dir: join(directory, 'data'), address, log, ...(trouble === 'inline' && inline) };
const node = await startNode(options);
const db = node.database('app', { timeoutMs: 40_000 });
const outcomeOf = (call) =>
  call.then(
    () => 'done',
    ({ message }) => message,
  );
/** Eight of these fill a segment of the log, so that the node needs new files. */
const write = (options) => db.execute('INSERT INTO t VALUES (randomblob(1000000))', [], options);
await db.execute('CREATE TABLE t (a)');

const held = [];
function takeAll() {
  try {
    for (;;) held.push(openSync('/dev/null'));
  } catch {
    // All are taken.
  }
}

const TROUBLES = {
  async descriptors() {
    takeAll();
    const taking = setInterval(takeAll, 5);
    await outcomeOf(db.query(LONG_QUERY, [], { timeoutMs: 1_000 }));
    for (let i = 0; i < 40 && warnings.every((text) => !text.includes('short of')); i++)
      await outcomeOf(write({ timeoutMs: 300 }));
    // Measuring the memory needs a descriptor, and the node does that every 10 s.
    takeAll();
    await node.measurements();
    await setTimeout(11_000);
    clearInterval(taking);
    for (const descriptor of held) closeSync(descriptor);
    return [await outcomeOf(write()), await outcomeOf(db.query(LONG_QUERY)), ...warnings];
  },
  /** The first rows leave the memory, and are not read from the page file before the descriptors are gone. */
  async inline() {
    for (let i = 0; i < 35; i++) await write();
    // Files that the node is about to close must not leave a descriptor free.
    setInterval(takeAll, 1);
    await setTimeout(500);
    const sql = 'SELECT length(hex(a)) FROM t WHERE rowid = 1';
    return [await outcomeOf(db.query(sql, [], { timeoutMs: 10_000 }))];
  },
  /** Reads of an empty pipe take all threads of the pool at once, and keep them until the node has closed. */
  async pool() {
    execFileSync('mkfifo', [join(directory, 'pipe')]);
    const pipe = openSync(join(directory, 'pipe'), 'r+');
    for (let i = 0; i < 8; i++) read(pipe, Buffer.alloc(1), 0, 1, null, () => undefined);
    let outcome = 'done';
    for (let i = 0; i < 30 && outcome === 'done'; i++) outcome = await outcomeOf(write());
    await node.close();
    writeSync(pipe, 'x'.repeat(8));
    return [outcome];
  },
  async none() {
    const transaction = () => db.transaction((tx) => tx.execute('INSERT INTO t VALUES (1)'));
    const calls = [write, () => db.query('SELECT 1'), transaction, () => db.query(LONG_QUERY)];
    const outcomes = [];
    for (const call of calls) outcomes.push(await outcomeOf(call()));
    return outcomes;
  },
};
console.log((await TROUBLES[trouble]()).join('\n'));
process.exit(0);
