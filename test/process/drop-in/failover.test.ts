import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { IS_FULL_RUN } from '../../support/full-run.ts';
import { DropInProject, quiet } from '../../support/processes/drop-in-project.ts';
import { Program } from '../../support/processes/program.ts';
import { FailingCluster } from '../failing-cluster.ts';

/* Unchanged programs for the synchronous drivers, while real leaders are killed. */

const WRITES = IS_FULL_RUN ? 5_000 : 500;
const KILLS = 3;
/** The 10,000 commits of a full run follow one another. They take a minute on two idle CPUs, and over five on very busy ones. */
const WRITING_MS = 900_000;
const PATIENT = { timeout: 120_000, interval: 20 };
/** The default wait for a leader may be too short for an election on a busy machine. */
const TIMEOUT = '{ timeout: 60000 }';

const project = new DropInProject().link();
let cluster: FailingCluster;
let env: NodeJS.ProcessEnv;

beforeAll(async () => {
  cluster = await FailingCluster.start(project.root);
  env = { QUORATE_SERVERS: cluster.servers.join() };
});

afterAll(async () => {
  await Program.killAll();
  await cluster.stop();
  rmSync(project.root, { recursive: true });
});

/** Defines `reach(name)` in a program: it prints the name, and blocks until `allow(name)`. */
const GATE = `
  import { existsSync, writeSync } from 'node:fs';
  const reach = (name) => {
    writeSync(1, name + '\\n');
    while (!existsSync(name)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
  };`;
const allow = (name: string): void => writeFileSync(join(project.root, name), '');

/** Writes without catching any error, and goes on until the last leader has been killed. Prints its number of writes. */
const writer = (who: string, opening: string): string => `
  import { deepStrictEqual } from 'node:assert';
  import { existsSync } from 'node:fs';
  ${opening}
  db.exec('CREATE TABLE IF NOT EXISTS event (id INTEGER PRIMARY KEY, who TEXT, n INTEGER)');
  const insert = db.prepare('INSERT INTO event (who, n) VALUES (?, ?)');
  const returning = db.prepare('INSERT INTO event (who, n) VALUES (?, ?) RETURNING id');
  let n = 0;
  for (; n < ${WRITES} || !existsSync('killed'); n++) {
    const id = n % 10 === 0 ? returning.get('${who}', n).id : insert.run('${who}', n).lastInsertRowid;
    const row = db.prepare('SELECT who, n FROM event WHERE id = ?').get(id);
    deepStrictEqual({ ...row }, { who: '${who}', n });
  }
  console.log(n);`;

test('two programs that catch no error keep writing while three leaders are killed', {
  timeout: WRITING_MS,
}, async () => {
  const openings = {
    a: `import Database from 'better-sqlite3'; const db = new Database('events.db', ${TIMEOUT});`,
    // This pragma needs a dedicated connection, which each new leader must give it again.
    b: `import { DatabaseSync } from 'node:sqlite'; const db = new DatabaseSync('events.db', ${TIMEOUT});
        db.exec('PRAGMA recursive_triggers = ON');`,
  };
  const programs = Object.entries(openings).map(([who, opening]) =>
    project.start(writer(who, opening), env),
  );
  await using db = connect({ servers: cluster.servers, database: 'events.db', rows: 'plain' });
  const count = async (): Promise<number> =>
    Number((await db.first('SELECT count(*) AS n FROM event').catch(() => undefined))?.n ?? 0);
  // The first program never listens or rests, and must still let the second one start.
  const writers = () => db.query('SELECT DISTINCT who FROM event');
  await expect.poll(writers, { timeout: WRITING_MS, interval: 500 }).toHaveLength(2);
  for (let kills = 0; kills < KILLS; kills++) {
    const before = await count();
    await expect.poll(count, PATIENT).toBeGreaterThan(before + 200);
    await cluster.killLeader();
  }
  allow('killed');
  const ends = await Promise.all(programs.map((program) => program.finish(WRITING_MS).then(quiet)));
  expect(ends).toMatchObject([0, 1].map(() => ({ code: 0, stderr: '' })));
  const stored =
    'SELECT count(*) AS n, count(DISTINCT n) AS once FROM event GROUP BY who ORDER BY who';
  expect(await db.query(stored)).toEqual(
    ends.map(({ stdout }) => ({ n: Number(stdout), once: Number(stdout) })),
  );
});

test('transactions outlast their leader, and their functions run once', async () => {
  const program = project.start(
    `${GATE}
    import { promisify } from 'node:util';
    import Database from 'better-sqlite3';
    import sqlite3 from 'sqlite3';
    const other = new sqlite3.Database('kept-too.db');
    const all = promisify(other.all.bind(other));
    for (const sql of ['CREATE TABLE t (x)', 'BEGIN', 'INSERT INTO t VALUES (7)']) await all(sql);
    const db = new Database('kept.db', ${TIMEOUT});
    db.exec('PRAGMA recursive_triggers = ON; CREATE TABLE t (x); INSERT INTO t VALUES (0)');
    let runs = 0;
    db.transaction(() => {
      runs++;
      db.exec('UPDATE t SET x = x + 1');
      const x = db.prepare('SELECT x FROM t').pluck().get();
      reach('begun');
      db.prepare('INSERT INTO t VALUES (?)').run(x + 1);
    })();
    await all('COMMIT');
    console.log(JSON.stringify([runs, db.prepare('SELECT x FROM t').pluck().all(), await all('SELECT x FROM t')]));`,
    env,
  );
  await program.says('begun');
  await cluster.killLeader();
  allow('begun');
  expect(await program.finish().then(quiet)).toMatchObject({
    code: 0,
    stdout: 'begun\n[1,[1,2],[{"x":7}]]\n',
  });
});

test('sqlite3 keeps its counters, and foreign keys off, while its leader is killed', async () => {
  const program = project.start(
    `import { existsSync } from 'node:fs';
    import { promisify } from 'node:util';
    import sqlite3 from 'sqlite3';
    const chain = async (file, steps) => {
      const db = new sqlite3.Database(file);
      const get = promisify(db.get.bind(db));
      await get('CREATE TABLE t (id INTEGER PRIMARY KEY, previous, orphan DEFAULT -1 REFERENCES t)');
      let rows = 0;
      for (let left = 3; left > 0; left -= Number(existsSync('unchained'))) {
        for (const sql of steps) await get(sql).catch((error) => { if (sql !== partial || error.code !== 'SQLITE_CONSTRAINT') throw error; });
        if (++rows === 3) console.log('linking ' + file);
      }
      return get('SELECT count(*) - ?1 AS surplus, total_changes() - ?1 AS miscounted, sum(previous <> id - 1) AS wrong FROM t', rows);
    };
    const insert = 'INSERT INTO t (previous) VALUES (last_insert_rowid())';
    const partial = 'INSERT OR FAIL INTO t (id, previous) VALUES (NULL, last_insert_rowid()), (1, 0)';
    console.log(JSON.stringify(await Promise.all([chain('single.db', [insert]), chain('partial.db', [partial]), chain('begun.db', ['BEGIN', insert, 'COMMIT'])])));`,
    env,
  );
  await program.says('linking single.db');
  await program.says('linking partial.db');
  await program.says('linking begun.db');
  await cluster.killLeader();
  allow('unchained');
  const right = { surplus: 0, miscounted: 0, wrong: 0 };
  expect(await program.finish().then(quiet)).toMatchObject({
    stdout: expect.stringContaining(JSON.stringify([right, right, right])),
    stderr: '',
  });
});

test('a transaction whose results differ under the next leader throws SQLITE_BUSY, leaves nothing, and is not run again', async () => {
  const program = project.start(
    `${GATE}
    import Database from 'better-sqlite3';
    const db = new Database('lost.db', ${TIMEOUT});
    db.exec('CREATE TABLE t (x)');
    const codes = [];
    const attempt = (run) => { try { run(); } catch (error) { codes.push(error.code); } };
    let runs = 0;
    attempt(db.transaction(() => {
      runs++;
      db.exec('INSERT INTO t VALUES (1)');
      db.prepare('SELECT randomblob(16)').get();
      reach('written');
      attempt(db.transaction(() => db.exec('INSERT INTO t VALUES (2)')));
      attempt(() => db.exec('INSERT INTO t VALUES (3)'));
    }));
    db.transaction(() => db.exec('INSERT INTO t VALUES (4)'))();
    console.log(JSON.stringify([runs, codes, db.inTransaction, db.prepare('SELECT x FROM t').pluck().all()]));`,
    env,
  );
  await program.says('written');
  await cluster.killLeader();
  allow('written');
  const codes = ['SQLITE_BUSY', 'SQLITE_BUSY', 'SQLITE_BUSY'];
  expect(await program.finish().then(quiet)).toMatchObject({
    stdout: `written\n${JSON.stringify([1, codes, false, [4]])}\n`,
    stderr: '',
  });
});

test('iterate() yields more rows than fit into memory, and outlasts its leader', async () => {
  const program = project.start(
    `${GATE}
    import { equal } from 'node:assert/strict';
    import { DatabaseSync } from 'node:sqlite';
    import Database from 'better-sqlite3';
    import Libsql from 'libsql';
    const query = \`WITH RECURSIVE c (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT ?)
      SELECT i, format('%.*c', 10000, 'x') || i AS text FROM c\`;
    const check = (db, count, meanwhile) => {
      let n = 0;
      for (const { i, text } of db.prepare(query).iterate(count)) {
        equal(i + text.slice(9999), ++n + 'x' + n);
        if (n === 200) meanwhile?.();
      }
      equal(n, count);
    };
    const db = new Database('iterated.db', ${TIMEOUT}).exec('CREATE TABLE t (x)');
    db.transaction(() => check(db, 1500))();
    for (const row of db.prepare(query).iterate(1500)) break;
    check(new Libsql('iterated.db'), 1500);
    const other = new DatabaseSync('iterated.db', ${TIMEOUT});
    check(other, 1500, () => other.exec('INSERT INTO t VALUES (1)'));
    check(db, 15000, () => reach('iterating'));
    db.transaction(() => { check(db, 300); reach('iterated'); db.exec('INSERT INTO t VALUES (2)'); })();`,
    { ...env, NODE_OPTIONS: '--max-old-space-size=100' },
  );
  for (const name of ['iterating', 'iterated']) {
    await program.says(name, PATIENT.timeout);
    await cluster.killLeader();
    allow(name);
  }
  expect(await program.finish().then(quiet)).toMatchObject({ code: 0, stderr: '' });
});

test('iterate() continues an endless query on the next leader, unless its rows have changed', async () => {
  const program = project.start(
    `import { equal, throws } from 'node:assert/strict';
    import { writeSync } from 'node:fs';
    import Database from 'better-sqlite3';
    const db = new Database('endless.db', ${TIMEOUT});
    const endless = (value) => db.prepare(\`WITH RECURSIVE c (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c)
      SELECT i, \${value}, zeroblob(100) FROM c\`).raw().iterate();
    const [same, different] = [endless('i / 3.0'), endless('random()')];
    let n = 0;
    const step = () => { equal(same.next().value[0], ++n); different.next(); };
    step();
    writeSync(1, 'reading\\n');
    throws(() => { for (;;) step(); }, { code: 'SQLITE_BUSY', message: /rows that it has returned have changed/ });
    for (const end = n + 50000; n < end; ) equal(same.next().value[0], ++n);
    same.return();`,
    env,
  );
  await program.says('reading', PATIENT.timeout);
  await cluster.killLeader();
  expect(await program.finish(PATIENT.timeout).then(quiet)).toMatchObject({ code: 0, stderr: '' });
});

test('new files are opened and recorded while the leader is killed', async () => {
  const program = project.start(
    `import { existsSync, writeSync } from 'node:fs';
    import Database from 'better-sqlite3';
    for (let n = 0; !existsSync('recorded'); n++) {
      new Database('tenant-' + n, ${TIMEOUT}).close();
      writeSync(1, 'opened\\n');
    }`,
    env,
  );
  await program.says('opened');
  await cluster.killLeader();
  allow('recorded');
  const finished = quiet(await program.finish());
  expect(finished).toMatchObject({ code: 0, stderr: '' });
  const records = connect({ servers: cluster.servers, database: '_quorate-files' });
  const rows = await records
    .query("SELECT 1 FROM file_v1 WHERE name GLOB 'tenant-*'")
    .finally(() => records.close());
  expect(finished.stdout).toBe('opened\n'.repeat(rows.length));
});

test('prepare reports that a failover has taken a temporary table', async () => {
  const program = project.start(
    `${GATE}
    import Database from 'better-sqlite3';
    const db = new Database('temporary.db', ${TIMEOUT});
    db.exec('CREATE TABLE t (x); INSERT INTO t VALUES (1)');
    db.prepare('CREATE TEMP TABLE t (x)').run();
    reach('hidden');
    let statement;
    try { statement = db.prepare('DELETE FROM t'); } catch (error) { console.log(error.cause.code); }
    statement?.run();
    console.log(db.prepare('SELECT count(*) FROM t').pluck().get());`,
    env,
  );
  await program.says('hidden');
  await cluster.killLeader();
  allow('hidden');
  expect(await program.finish().then(quiet)).toMatchObject({
    stdout: 'hidden\nCONNECTION_LOST\n1\n',
  });
});

test('a frozen leader is only a pause for a write and for serialize', async () => {
  const programs = ["db.exec('INSERT INTO t VALUES (1)')", 'db.serialize()'].map((call, i) =>
    project.start(
      `${GATE}
      import Database from 'better-sqlite3';
      const db = new Database('frozen-${i}.db', ${TIMEOUT}).exec('CREATE TABLE t (x)');
      reach('connected');
      ${call};
      console.log(db.prepare('SELECT count(*) FROM t').pluck().get());`,
      env,
    ),
  );
  for (const program of programs) await program.says('connected');
  await cluster.withFrozenLeader(async () => {
    allow('connected');
    expect(
      await Promise.all(programs.map((program) => program.finish().then(quiet))),
    ).toMatchObject([
      { stdout: 'connected\n1\n', stderr: '' },
      { stdout: 'connected\n0\n', stderr: '' },
    ]);
  });
});

test('without a majority one call waits, later ones fail without waiting, and all work again afterwards', async () => {
  const program = project.start(
    `${GATE}
    import Database from 'better-sqlite3';
    const db = new Database('outage.db', ${TIMEOUT});
    db.exec('CREATE TABLE t (x)');
    const codeOf = (run) => { try { run(); return 'ok'; } catch (error) { return error.code; } };
    db.pragma('busy_timeout = 1');
    // A call on this connection would outlast the test if it waited.
    const patient = new Database('outage.db', { timeout: 3600000 });
    reach('created');
    const first = codeOf(() => db.exec('INSERT INTO t VALUES (1)'));
    const later = [codeOf(() => patient.exec('INSERT INTO t VALUES (2)')), codeOf(() => patient.prepare('SELECT * FROM t').all())];
    reach('failed');
    while (codeOf(() => patient.exec('INSERT INTO t VALUES (3)')) !== 'ok') await new Promise((go) => setTimeout(go, 50));
    console.log(JSON.stringify({ first, later, rows: patient.prepare('SELECT x FROM t').pluck().all() }));`,
    env,
  );
  await program.says('created');
  await cluster.withoutMajority(async () => {
    allow('created');
    await program.says('failed');
  });
  allow('failed');
  const { stdout, stderr } = await program.finish().then(quiet);
  expect(stderr).toBe('');
  const { first, later, rows } = JSON.parse(stdout.slice(stdout.indexOf('{')));
  expect(later).toEqual(['SQLITE_BUSY', 'SQLITE_BUSY']);
  // The leader may have accepted the write before it noticed that it was alone.
  const possible = [
    ['SQLITE_BUSY', [3]],
    ['SQLITE_IOERR', [3]],
    ['SQLITE_IOERR', [1, 3]],
  ];
  expect(possible).toContainEqual([first, rows]);
});
