import { rmSync } from 'node:fs';
import process from 'node:process';
import { afterAll, afterEach, expect, test } from 'vitest';
import { ENCODED_BYTES_MAX } from '../../../src/drop-in/thread/result-batches.ts';
import { DropInProject, quiet } from '../../support/processes/drop-in-project.ts';
import { freePort, NodeProcess } from '../../support/processes/processes.ts';
import { Program } from '../../support/processes/program.ts';

/* Large results in programs with an embedded node. An endless query shows that `iterate()` streams,
 * and that leaving the loop ends it. */

const PATIENT = { timeout: 300_000 };
const project = new DropInProject().link();

afterEach(() => Program.killAll());
afterAll(() => rmSync(project.root, { recursive: true }));

const PRELUDE = `
  import { deepStrictEqual, equal, ok, throws } from 'node:assert/strict';
  import { writeSync } from 'node:fs';
  import { DatabaseSync } from 'node:sqlite';
  import Database from 'better-sqlite3';
  import Libsql from 'libsql';
  const options = { timeout: 120000 };
  const ENDLESS = -1;
  const numbers = (db) => db.prepare(\`WITH RECURSIVE c (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT ?)
    SELECT i, hex(randomblob(100)) AS noise FROM c\`);
  const read = (rows, from, to) => {
    for (const { i } of rows) {
      equal(i, from++);
      if (i === to) return;
    }
    throw new Error('the rows end before ' + to);
  };`;

/** Counts the undecoded batches that reach the program's thread. It must be loaded before Quorate. */
const COUNT_BATCHES = `
  import threads from 'node:worker_threads';
  const { receiveMessageOnPort } = threads;
  globalThis.batches = 0;
  threads.receiveMessageOnPort = (port) => {
    const received = receiveMessageOnPort(port);
    batches += received?.message?.value?.batches?.filter(ArrayBuffer.isView).length ?? 0;
    return received;
  };`;

async function succeedsAlone(directory: string, code: string, flags: string[] = []): Promise<void> {
  const address = `127.0.0.1:${await freePort()}`;
  const env = { QUORATE_DIR: directory, QUORATE_ADDRESS: address, QUORATE_PEERS: address };
  const node = [
    process.execPath,
    ...flags,
    '--import',
    `data:text/javascript,${encodeURIComponent(COUNT_BATCHES)}`,
  ];
  const finished = await project.start(PRELUDE + code, env, node).finish(PATIENT.timeout);
  expect(quiet(finished)).toMatchObject({ code: 0, stderr: '' });
}

test('rows that cross the bridge undecoded have the values that were stored', PATIENT, () =>
  succeedsAlone(
    'encoded',
    `const kinds = [
      () => null, (n) => BigInt(n), (n) => n, (n) => -n / 7 - 1, (n) => 2n ** 63n - BigInt(n + 1),
      (n) => 'aé😀'.repeat(n % 23), (n) => Buffer.alloc(n % 131, n),
    ];
    const stored = Array.from({ length: 6000 }, (_, n) => [1, 2, 3].map((step) => kinds[(n * step + step) % 7](n)));
    const db = new Database('encoded.db', options).exec('CREATE TABLE t (a, b, c)');
    const insert = db.prepare('INSERT INTO t VALUES (?, ?, ?)');
    db.transaction(() => { for (const row of stored) insert.run(row); })();

    const check = (statement, convert) => {
      const before = batches;
      deepStrictEqual(statement.all().map(Object.values), stored.map((row) => row.map(convert)));
      ok(batches > before, 'no batch was left undecoded');
    };
    // This is too slow for the paths of short queries.
    const sql = 'SELECT * FROM t WHERE length(hex(zeroblob(rowid))) > 0 ORDER BY rowid';
    check(db.prepare(sql).safeIntegers(), (value) => value);
    check(db.prepare(sql), (value) => (typeof value === 'bigint' ? Number(value) : value));
    check(new Libsql('encoded.db').prepare(sql).safeIntegers().raw(), (value) => value);
    const node = new DatabaseSync('encoded.db', { ...options, readBigInts: true }).prepare(sql);
    check(node, (value) => (Buffer.isBuffer(value) ? new Uint8Array(value) : value));
    for (const { a } of db.prepare(sql).all()) if (Buffer.isBuffer(a)) equal(a.buffer.byteLength, a.length);`,
  ),
);

test('the rows beyond the limit for undecoded batches follow in their order', PATIENT, () =>
  succeedsAlone(
    'limited',
    `const count = ${Math.ceil((1.2 * ENCODED_BYTES_MAX) / 100_000)};
    const rows = new Database('limited.db', options).prepare(\`WITH RECURSIVE c (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c)
      SELECT i, zeroblob(100000) FROM c LIMIT \${count}\`).raw().all();
    deepStrictEqual(rows.map(([i, blob]) => [i, blob.length]), Array.from({ length: count }, (_, at) => [at + 1, 100000]));
    ok(batches > 0, 'no batch was left undecoded');`,
  ),
);

test("a result of blobs beyond the heap's limit is refused, and iterate() reads it", PATIENT, () =>
  succeedsAlone(
    'blobs',
    `import { getHeapStatistics } from 'node:v8';
    const limit = Math.floor(getHeapStatistics().heap_size_limit / 1e6);
    // The query has an end, so that a failure of this test cannot take all memory.
    const blobs = (count) => \`WITH RECURSIVE c (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT \${count})
      SELECT i, zeroblob(1000000) AS image FROM c\`;
    const tooMany = blobs(2 * limit);
    const refusal = { code: 'SQLITE_TOOBIG', message: /iterate/ };
    const db = new Database('blobs.db', options).exec('CREATE TABLE t (x)');
    throws(() => db.prepare(tooMany).all(), refusal);
    throws(() => db.exec(tooMany), refusal);
    const reader = new Database('blobs.db', { ...options, readonly: true });
    throws(reader.transaction(() => reader.prepare(tooMany).all()), refusal);
    equal(reader.prepare(blobs(limit - 1)).all().length, limit - 1);
    read(db.prepare(tooMany).iterate(), 1, limit + 10);`,
    ['--max-old-space-size=64', '--max-semi-space-size=4'],
  ),
);

test('each driver streams, and ends a query that its loop has left', PATIENT, () =>
  succeedsAlone(
    'streamed',
    `for (const Driver of [Database, DatabaseSync, Libsql]) {
      for (const file of ['streamed.db', ':memory:']) {
        const db = new Driver(file, options);
        db.exec('CREATE TABLE IF NOT EXISTS t (x)');
        for (const { i } of numbers(db).iterate(ENDLESS)) {
          if (i % 10000 === 0) equal(db.prepare('SELECT ? AS i').get(i).i, i);
          if (i === 30000) break;
        }
        // A write waits for all queries that are still running.
        db.exec('INSERT INTO t VALUES (1)');
        db.close();
      }
    }

    const node = new DatabaseSync('streamed.db', options);
    const statement = numbers(node);
    statement.iterate(ENDLESS).next();
    equal(statement.all(3).length, 3);
    node.exec('INSERT INTO t VALUES (1)');

    const libsql = new Libsql('streamed.db');
    const [small, large] = [numbers(libsql).iterate(100), numbers(libsql).iterate(ENDLESS)];
    read(small, 1, 10);
    read(small, 11, 100);
    read(large, 1, 10);
    throws(() => read(large, 11, 100000), /call next\\(\\) instead/);

    const failing = node.prepare(\`WITH RECURSIVE c (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c)
      SELECT i, zeroblob(200), iif(i = 20000, json('{'), 0) FROM c\`);
    throws(() => read(failing.iterate(), 1, 20000), /malformed JSON/);`,
  ),
);

test('a query on the embedded node continues without a leader', PATIENT, async () => {
  const ports = [await freePort(), await freePort(), await freePort()];
  const peers = ports.map((port) => `127.0.0.1:${port}`);
  const others = ports
    .slice(1)
    .map((port) =>
      NodeProcess.inPlace(port, `${project.root}/node-${port}`, ['--peers', peers.join()]),
    );
  const program = project.start(
    `${PRELUDE}
    const db = new Database('leaderless.db', options).exec('CREATE TABLE t (x)');
    db.pragma('busy_timeout = 0');
    let [n, end] = [0, Infinity];
    for (const { i } of numbers(db).iterate(ENDLESS)) {
      equal(i, ++n);
      // This is longer than a call waits for a leader.
      if (i === 1) { writeSync(1, 'reading\\n'); end = Date.now() + 8000; }
      if (Date.now() > end) break;
      if (i % 100 === 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
    }
    writeSync(1, 'done\\n');`,
    { QUORATE_DIR: 'embedded', QUORATE_ADDRESS: peers[0], QUORATE_PEERS: peers.join() },
  );
  try {
    await Promise.all(others.map((node) => node.start()));
    await program.says('reading', PATIENT.timeout);
  } finally {
    await Promise.all(others.map((node) => node.stop('SIGKILL')));
  }
  await program.says('done', PATIENT.timeout);
});
