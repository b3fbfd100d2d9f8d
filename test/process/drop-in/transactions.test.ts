import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { connect } from '../../../dist/index.js';
import { DropInProject } from '../../support/processes/drop-in-project.ts';
import { caughtUp, lead } from '../../support/processes/members.ts';
import { eventually, freePort, NodeProcess } from '../../support/processes/processes.ts';
import type { Program } from '../../support/processes/program.ts';

/* Transactions on the caller's thread, in a program whose embedded node is one of three. */

const PATIENT = { timeout: 300_000 };
/** Long enough for a running transaction on a busy machine. */
const IDLE_MS = 3_000;

const project = new DropInProject().link();
const others: NodeProcess[] = [];
const programs: Program[] = [];
let own: string;
let peers: string;
let runs = 0;

beforeAll(async () => {
  const ports = [await freePort(), await freePort(), await freePort()];
  peers = ports.map((port) => `127.0.0.1:${port}`).join();
  [own] = peers.split(',');
  const flags = ['--peers', peers, '--transaction-idle-ms', `${IDLE_MS}`];
  for (const port of ports.slice(1))
    others.push(NodeProcess.inPlace(port, join(project.root, `node-${port}`), flags));
  const first = project.start("import D from 'better-sqlite3'; new D('first.db');", embedded());
  await Promise.all([first.finish(PATIENT.timeout), ...others.map((node) => node.start())]);
}, PATIENT.timeout);

afterEach(() => Promise.all(programs.splice(0).map((program) => program.stop('SIGKILL'))));

afterAll(async () => {
  await Promise.all(others.map((node) => node.stop('SIGKILL')));
  rmSync(project.root, { recursive: true });
});

function embedded(): NodeJS.ProcessEnv {
  return { QUORATE_DIR: 'embedded', QUORATE_ADDRESS: own, QUORATE_PEERS: peers };
}

/**
 * `reach(name)` prints the name, and blocks until the test allows it. `fill(n)` inserts n rows, and fails unless most of
 * them needed no other thread. `codeOf(run)` returns the code of what `run` throws.
 */
const prelude = (file: string): string => `
  import { deepStrictEqual, equal, ok, throws } from 'node:assert/strict';
  import { existsSync, writeSync } from 'node:fs';
  import { MessagePort } from 'node:worker_threads';
  import Database from 'better-sqlite3';
  const isAllowed = (name) => existsSync('${file}-' + name);
  const reach = (name) => {
    writeSync(1, name + '\\n');
    while (!isAllowed(name)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
  };
  const { postMessage } = MessagePort.prototype;
  let messages = 0;
  MessagePort.prototype.postMessage = function (...args) { messages++; return postMessage.apply(this, args); };
  const db = new Database('${file}', { timeout: 120000 });
  db.exec('CREATE TABLE t (id INTEGER PRIMARY KEY, x)');
  const insert = db.prepare('INSERT INTO t (x) VALUES (?)');
  const count = () => db.prepare('SELECT count(*) FROM t').pluck().get();
  const here = (n, step) => {
    const before = messages;
    for (let i = 0; i < n; i++) step(i);
    ok(messages - before < n / 2, (messages - before) + ' messages for ' + n + ' steps');
  };
  const fill = (n) => here(n, (i) => insert.run(i));
  const codeOf = (run) => { try { run(); return 'ok'; } catch (error) { return error.code; } };
  reach('ready');`;

/** Starts a program on a new database, once its node has the role. */
async function start(role: 'leader' | 'follower', code: string) {
  const file = `run-${++runs}.db`;
  const program = project.start(prelude(file) + code, embedded());
  programs.push(program);
  const db = connect({ servers: others.map(({ address }) => address), database: file });
  const allow = (name: string): void => writeFileSync(join(project.root, `${file}-${name}`), '');
  const reached = (name: string) => program.says(`${name}\n`, PATIENT.timeout);
  await reached('ready');
  await lead(db, role === 'leader' ? own : others[0].address);
  await caughtUp(own);
  allow('ready');

  /** Takes the leader away while the program waits at `name`. */
  const loseLeaderAt = async (name: string, meanwhile?: string): Promise<void> => {
    await reached(name);
    if (role === 'leader') program.signal('SIGSTOP');
    else await others[0].stop('SIGKILL');
    await eventually('a write under the next leader', () =>
      db.execute(meanwhile ?? 'DELETE FROM t WHERE 0'),
    );
    if (role === 'leader') program.signal('SIGCONT');
    else await others[0].start();
    allow(name);
  };
  const succeeds = async (): Promise<void> => {
    const { code: exitCode, stderr } = await program.finish(PATIENT.timeout);
    expect(exitCode, stderr).toBe(0);
  };
  const stored = async () => (await db.first('SELECT count(*) AS n FROM t'))?.n;
  const close = () => db.close();
  return { file, db, allow, reached, loseLeaderAt, succeeds, stored, [Symbol.asyncDispose]: close };
}

describe.for(['leader', 'follower'] as const)('on a %s', PATIENT, (role) => {
  test('statements, savepoints and prepare need no other thread, and a rollback leaves nothing', async () => {
    await using run = await start(
      role,
      `const nested = db.transaction((i) => { insert.run(i); if (i % 2) throw new Error('undone'); });
      db.transaction(() => {
        fill(500);
        here(200, (i) => equal(db.prepare('SELECT x FROM t WHERE id = ' + (i + 1)).pluck().get(), i));
        here(200, (i) => codeOf(() => nested(i)));
        here(200, () => db.exec('INSERT INTO t (x) VALUES (last_insert_rowid())'));
      })();
      deepStrictEqual(db.prepare('SELECT id, x, total_changes() FROM t ORDER BY id DESC').raw().get(), [800, 799, 900]);
      db.exec('BEGIN'); fill(500); db.exec('ROLLBACK');
      db.exec('BEGIN'); equal(count(), 800); fill(200); db.exec('COMMIT');
      db.exec('BEGIN'); fill(500); db.close();`,
    );
    await run.succeeds();
    expect(await run.stored()).toBe(1_000);
  });

  test('an operator sees the last statement of a transaction that awaits something', async () => {
    await using run = await start(
      role,
      `db.exec('BEGIN'); fill(20);
      while (!isAllowed('seen')) await new Promise((resolve) => setTimeout(resolve, 10));
      db.exec('ROLLBACK');`,
    );
    const activity = async (): Promise<string> => JSON.stringify(await run.db.cluster.activity());
    await expect.poll(activity, { timeout: 60_000 }).toContain('INSERT INTO t (x) VALUES (?)');
    run.allow('seen');
    await run.succeeds();
  });

  test('a transaction is replayed after a failover, with the values and rows as they were', async () => {
    await using run = await start(
      role,
      `const blob = Buffer.from('kept');
      db.transaction(() => {
        fill(300);
        here(100, () => insert.run(blob));
        blob.fill(0);
        here(100, () => db.prepare('SELECT x FROM t WHERE id = 400').safeIntegers().get().x.fill(1));
        db.exec('SAVEPOINT undone');
        fill(100);
        reach('written');
        equal(insert.run(0).lastInsertRowid, 501);
        db.exec('ROLLBACK TO undone');
      })();
      equal(db.prepare("SELECT count(*) FROM t WHERE x = CAST('kept' AS BLOB)").pluck().get(), 100);`,
    );
    await run.loseLeaderAt('written');
    await run.succeeds();
    expect(await run.stored()).toBe(400);
  });

  test('a transaction that loses its leader before COMMIT commits once', async () => {
    await using run = await start(
      role,
      "db.transaction(() => { fill(300); reach('written'); })();",
    );
    await run.loseLeaderAt('written');
    await run.succeeds();
    expect(await run.stored()).toBe(300);
  });

  test('a transaction whose replay has other row ids fails, and leaves nothing', async () => {
    await using run = await start(
      role,
      `db.exec('BEGIN'); fill(300); reach('written');
      equal(codeOf(() => { insert.run(0); db.exec('COMMIT'); }), 'SQLITE_BUSY');`,
    );
    await run.loseLeaderAt('written', 'REPLACE INTO t VALUES (7, 7)');
    await run.succeeds();
    expect(await run.stored()).toBe(1);
  });

  test('an idle transaction yields to a waiting writer, and does not come back', async () => {
    await using run = await start(
      role,
      `equal(codeOf(db.transaction(() => { fill(300); reach('idle'); insert.run(0); })), 'SQLITE_BUSY');
      db.transaction(() => insert.run(0))();`,
    );
    await run.reached('idle');
    // A replay would have the same results after this write.
    await run.db.execute('CREATE TABLE other (x)', [], { timeoutMs: PATIENT.timeout });
    run.allow('idle');
    await run.succeeds();
    expect(await run.stored()).toBe(1);
  });
});

test("the first result that shows data waits for the leader's proof", PATIENT, async () => {
  await using run = await start(
    'leader',
    `const update = db.prepare('UPDATE t SET x = 0 WHERE id < 0');
    for (const show of [count, () => update.run()]) {
      // The lock that this commit keeps for the next transaction comes without a proof.
      db.transaction(() => insert.run(0))();
      db.transaction(() => {
        const before = messages;
        show();
        ok(messages > before);
        here(100, show);
      })();
    }`,
  );
  await run.succeeds();
});

test('a busy transaction keeps the write lock of a remote leader', PATIENT, async () => {
  await using run = await start(
    'follower',
    `db.transaction(() => {
      fill(300);
      reach('begun');
      const update = db.prepare('UPDATE t SET x = x + 1 WHERE id = 1');
      for (const end = Date.now() + 2 * ${IDLE_MS}; Date.now() < end; ) update.run();
    })();`,
  );
  await run.reached('begun');
  run.allow('begun');
  const options = { timeoutMs: PATIENT.timeout };
  const waiting = await run.db.execute('INSERT INTO t (x) VALUES (0)', [], options);
  expect(waiting.lastInsertRowid).toBe(301n);
  await run.succeeds();
});

test(
  'a transaction moves to the leader after an error, or with too many pages',
  PATIENT,
  async () => {
    await using run = await start(
      'leader',
      `db.transaction(() => {
      fill(300);
      db.exec('SAVEPOINT undone');
      fill(300);
      equal(codeOf(() => db.exec('INSERT INTO t VALUES (1, 0)')), 'SQLITE_CONSTRAINT_PRIMARYKEY');
      db.exec('ROLLBACK TO undone');
    })();
    db.transaction(() => {
      fill(100);
      for (let i = 0; i < 700; i++) insert.run(Buffer.alloc(60000, i));
    })();
    equal(db.prepare('SELECT sum(length(x)) FROM t WHERE id > 400').pluck().get(), 700 * 60000);`,
    );
    await run.succeeds();
    expect(await run.stored()).toBe(1_100);
  },
);

test(
  'a write that fails for lack of a leader has no effect, although it has run',
  PATIENT,
  async () => {
    await using run = await start(
      'follower',
      `const other = new Database('first.db', { timeout: 120000 });
    other.pragma('busy_timeout = 0');
    const read = other.prepare('SELECT count(*) FROM sqlite_schema');
    db.exec('BEGIN'); fill(300); reach('written');
    // Once this call has waited in vain, the bridge refuses the next one before the client sees it.
    equal(codeOf(() => read.get()), 'SQLITE_BUSY');
    equal(codeOf(() => insert.run('refused')), 'SQLITE_BUSY');
    reach('refused');
    while (codeOf(() => read.get()) !== 'ok') await new Promise((done) => setTimeout(done, 10));
    equal(count(), 300);
    db.exec('COMMIT');`,
    );
    await run.reached('written');
    for (const node of others) node.freeze();
    try {
      run.allow('written');
      await run.reached('refused');
    } finally {
      for (const node of others) node.thaw();
    }
    run.allow('refused');
    await run.succeeds();
    expect(await run.stored()).toBe(300);
  },
);

test('a transaction that is too large for a replay fails with its leader', PATIENT, async () => {
  await using run = await start(
    'follower',
    `equal(codeOf(db.transaction(() => { fill(20000); reach('written'); })), 'SQLITE_BUSY');`,
  );
  await run.loseLeaderAt('written');
  await run.succeeds();
  expect(await run.stored()).toBe(0);
});

test("a statement of another instance's migration is refused", PATIENT, async () => {
  const step = "db.prepare('UPDATE t SET x = x * ? WHERE id = 1').run(100)";
  await using run = await start(
    'leader',
    `insert.run(5);
    db.pragma('user_version');
    writeSync(1, 'paused\\n');
    while (!isAllowed('paused')) await new Promise((done) => setTimeout(done, 10));
    throws(db.transaction(() => { fill(300); ${step}; }), /would repeat a migration/);`,
  );
  await run.reached('paused');
  const migrator = `import Database from 'better-sqlite3';
    const db = new Database('${run.file}', { timeout: 120000 });
    db.pragma('user_version'); ${step}; db.pragma('user_version = 1');`;
  await project.start(migrator, { QUORATE_SERVERS: peers }).finish(PATIENT.timeout);
  run.allow('paused');
  await run.succeeds();
  expect(await run.db.query('SELECT x FROM t', [], { rows: 'plain' })).toEqual([{ x: 500 }]);
});
