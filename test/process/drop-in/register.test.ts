import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type QuorateNode, startNode } from '../../../dist/index.js';
import { DropInProject, quiet } from '../../support/processes/drop-in-project.ts';
import { freeAddress } from '../../support/processes/processes.ts';
import { Program } from '../../support/processes/program.ts';

/* quorate/register in real processes. test/interop/synchronous-drivers.test.ts compares it with the real drivers. */

const project = new DropInProject().link();
const PRELUDE = `
  import Database from 'better-sqlite3';
  import * as fs from 'node:fs';
  const print = (...values) => console.log(JSON.stringify(values));
  const failure = (run) => { try { run(); } catch ({ code, message }) { return { code, message }; } };`;
let node: QuorateNode;
let remote: NodeJS.ProcessEnv;

beforeAll(async () => {
  node = await startNode({ dir: join(project.root, 'node'), address: await freeAddress() });
  await node.ready();
  remote = { QUORATE_SERVERS: node.address };
});

afterAll(async () => {
  await Program.killAll();
  await node.close();
  rmSync(project.root, { recursive: true });
});

async function embedded(dir: string): Promise<NodeJS.ProcessEnv> {
  const address = await freeAddress();
  return { QUORATE_DIR: dir, QUORATE_ADDRESS: address, QUORATE_PEERS: address };
}

/** Runs a program, which must end by itself although it closes nothing. Returns what it gave to `print`. */
async function run(code: string, env = remote): Promise<unknown[]> {
  const finished = await project.start(PRELUDE + code, env).finish();
  expect(quiet(finished)).toMatchObject({ code: 0, stderr: '' });
  return JSON.parse(finished.stdout);
}

test('a failed exec has the code of its statement, and says whether earlier ones stay', async () => {
  const printed = await run(`
    const db = new Database('script.db');
    const ending = (sql) => { try { db.exec(sql); } catch ({ code, cause }) { return [code, cause.outcome]; } };
    db.exec('CREATE TABLE t (x UNIQUE)');
    print(ending('INSERT INTO t VALUES (1); SELECT * FROM missing'), ending('SELECT 1; INSERT INTO t VALUES (1)'));`);
  expect(printed).toEqual([
    ['SQLITE_ERROR', 'unknown'],
    ['SQLITE_CONSTRAINT_UNIQUE', 'rolled-back'],
  ]);
});

describe('files', () => {
  test('the name chooses the database, the file is a placeholder, and :memory: is private', async () => {
    const printed = await run(`
      fs.mkdirSync('data');
      new Database('data/named.db').exec("CREATE TABLE t (x); INSERT INTO t VALUES ('shared')");
      const [one, other] = [new Database(':memory:'), new Database(':memory:')];
      one.exec('CREATE TABLE t (x)');
      print(fs.readFileSync('data/named.db', 'utf8'), failure(() => other.prepare('SELECT * FROM t')).message,
        failure(() => new Database('named.db')).message, failure(() => new Database('none.db', { readonly: true })).code);`);
    expect(printed).toEqual([
      expect.stringMatching(/^Quorate placeholder/),
      'no such table: t',
      expect.stringContaining('would both be the Quorate database "named.db"'),
      'SQLITE_CANTOPEN',
    ]);
    expect(await node.database('named.db').query('SELECT x FROM t')).toEqual([{ x: 'shared' }]);
    expect((await node.cluster.databases()).filter((name) => /memory/.test(name))).toEqual([]);
  });

  test('a link is the same database as its target, and is refused if their names differ', async () => {
    const printed = await run(`
      fs.mkdirSync('volume');
      for (const link of ['linked.db', 'current.db']) fs.symlinkSync('volume/linked.db', link);
      const refusal = failure(() => new Database('current.db'));
      new Database('linked.db').exec('CREATE TABLE t (x); INSERT INTO t VALUES (1)');
      print(refusal.message, new Database('volume/linked.db').prepare('SELECT x FROM t').get());`);
    expect(printed).toEqual([expect.stringContaining('is a link to'), { x: 1 }]);
  });

  test('a file with data is found behind a link and ".."', async () => {
    await node.database('released').execute('CREATE TABLE t (x)');
    const printed = await run(`
      fs.mkdirSync('releases/1', { recursive: true });
      fs.symlinkSync('releases/1', 'current');
      await new Database('released').backup('current/../copy.db');
      fs.renameSync('releases/copy.db', 'releases/behind.db');
      print(failure(() => new Database('current/../behind.db'))?.message);`);
    expect(printed).toEqual([expect.stringContaining('releases/behind.db contains data')]);
  });

  test.for(['remote', 'embedded'])(
    '%s: the printed command imports an existing file',
    async (kind) => {
      const env = kind === 'remote' ? remote : await embedded('imported');
      const name = `Ada's ${kind}.db`;
      const source = node.database(`source-${kind}`);
      await source.executeMultiple("CREATE TABLE t (x); INSERT INTO t VALUES ('old')");
      await source.backup(join(project.root, name));
      const before = readFileSync(join(project.root, name));
      const opening = `new Database(${JSON.stringify(name)})`;
      const [refusal] = await run(`print(failure(() => ${opening}))`, env);
      expect(refusal).toMatchObject({ code: 'SQLITE_CANTOPEN' });
      const command = (refusal as Error).message.trim().split('\n').at(-1) ?? '';
      const imported = await new Program(['sh', '-c', command]).finish();
      expect(imported, command).toMatchObject({ code: 0 });
      expect(await run(`print(${opening}.prepare('SELECT x FROM t').get())`, env)).toEqual([
        { x: 'old' },
      ]);
      expect(readFileSync(join(project.root, `${name}.imported`))).toEqual(before);
    },
  );

  test('every driver refuses a file with data, also if that is only in its write-ahead log', async () => {
    await node.database('logged').execute('CREATE TABLE t (x)');
    await node.database('logged').backup(join(project.root, 'whole.db'));
    copyFileSync(join(project.root, 'whole.db'), join(project.root, 'wal.db-wal'));
    writeFileSync(join(project.root, 'wal.db'), '');
    writeFileSync(join(project.root, 'touched.db'), '');
    writeFileSync(join(project.root, 'text.db'), 'some text');
    const printed = await run(`
      import { DatabaseSync } from 'node:sqlite';
      import sqlite3 from 'sqlite3';
      const error = await new Promise((done) => new sqlite3.Database('whole.db', done));
      print(error.code, failure(() => new DatabaseSync('wal.db')).message, failure(() => new Database('text.db')).code,
        new Database('touched.db').open);`);
    const refusal = expect.stringContaining('contains data');
    expect(printed).toEqual(['SQLITE_CANTOPEN', refusal, 'SQLITE_NOTADB', true]);
  });

  test('backup replaces a file only when it is complete, and serialize gives a private copy', async () => {
    const printed = await run(`
      const db = new Database('copied.db');
      db.exec('CREATE TABLE t (x); INSERT INTO t VALUES (1)');
      await db.backup('copy.db');
      db.exec('INSERT INTO t VALUES (2)');
      await db.backup('copy.db', { progress() { throw new Error(); } }).catch(() => {});
      const rows = (bytes) => new Database(bytes).prepare('SELECT x FROM t').pluck().all();
      const kept = rows(fs.readFileSync('copy.db'));
      await db.backup('copy.db');
      print(kept, rows(fs.readFileSync('copy.db')), rows(db.serialize()), fs.readdirSync('.').filter((name) => /^(copy|\\.quorate)/.test(name)));`);
    expect(printed).toEqual([[1], [1, 2], [1, 2], ['copy.db']]);
  });

  test('a backup opens as a read-only copy, and cannot take the place of a placeholder', async () => {
    const printed = await run(`
      const db = new Database('checked.db');
      db.exec('CREATE TABLE t (x); INSERT INTO t VALUES (1)');
      fs.mkdirSync('backups');
      await db.backup('backups/checked.db');
      db.exec('INSERT INTO t VALUES (2)');
      const copy = new Database('backups/checked.db');
      const rows = (from) => from.prepare('SELECT x FROM t').pluck().all();
      print(rows(copy), copy.pragma('integrity_check', { simple: true }), failure(() => copy.exec('DELETE FROM t')).code,
        await copy.backup('checked.db').catch(({ message }) => message), rows(new Database('checked.db')));`);
    const refusal = expect.stringContaining('stands for a Quorate database');
    expect(printed).toEqual([[1], 'ok', 'SQLITE_READONLY', refusal, [1, 2]]);
  });

  test('no driver writes a backup that would pass for a restore, although the placeholder is gone', async () => {
    await node.database('elsewhere.db').execute('CREATE TABLE t (x)');
    const printed = await run(`
      import { backup, DatabaseSync } from 'node:sqlite';
      import sqlite3 from 'sqlite3';
      const db = new Database('deleted.db');
      db.exec('CREATE TABLE t (x); INSERT INTO t VALUES (1)');
      await db.backup('deleted.bak');
      db.exec('INSERT INTO t VALUES (2)');
      fs.rmSync('deleted.db');
      const refusals = await Promise.all([
        new Database('deleted.bak').backup('deleted.db'),
        db.backup('deleted.db'),
        backup(new DatabaseSync(':memory:'), 'deleted.db'),
        backup(new DatabaseSync('deleted.bak'), 'elsewhere.db'),
        new Promise((_, fail) => new sqlite3.Database(':memory:').backup('elsewhere.db').step(-1, fail)),
      ].map((each) => each.catch((error) => error?.message)));
      print(refusals, ['deleted.db', 'elsewhere.db'].filter(fs.existsSync),
        db.prepare('SELECT x FROM t').pluck().all());`);
    const refusal = expect.stringContaining('stands for a Quorate database');
    expect(printed).toEqual([Array(5).fill(refusal), [], [1, 2]]);
    expect(await node.cluster.databases()).not.toContain('deleted.bak');
  });

  test("a backup with its database's name cannot be copied back as if that restored it", async () => {
    await run(`
      fs.mkdirSync('earlier');
      await new Database('same.db').exec('CREATE TABLE t (x)').backup('earlier/same.db');
      fs.rmSync('same.db');
      print();`);
    const restore = `await new Database('earlier/same.db', { readonly: true }).backup('same.db');`;
    expect(await project.start(PRELUDE + restore, remote).finish()).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('would both be the Quorate database'),
    });
  });

  test('the path of a deleted backup can become a database', async () => {
    const printed = await run(`
      await new Database(':memory:').exec('CREATE TABLE old (x)').backup('reused.db');
      fs.rmSync('reused.db');
      new Database('reused.db').exec('CREATE TABLE t (x); INSERT INTO t VALUES (1)');
      print(new Database('reused.db').prepare('SELECT x FROM t').all());`);
    expect(printed).toEqual([[{ x: 1 }]]);
  });

  test('a backup may go through a link, or have a name that no database can have', async () => {
    const printed = await run(`
      const db = new Database('aliased.db');
      db.exec('CREATE TABLE t (x); INSERT INTO t VALUES (1)');
      fs.mkdirSync('nas');
      fs.symlinkSync('nas/aliased.db', 'aliased.bak');
      const long = 'é'.repeat(123);
      for (const file of ['aliased.bak', long]) await db.backup(file);
      db.exec('INSERT INTO t VALUES (2)');
      print(...['aliased.bak', 'nas/aliased.db', long].map((file) => new Database(file).prepare('SELECT x FROM t').pluck().all()));`);
    expect(printed).toEqual([[1], [1], [1]]);
  });

  test('a database in memory is backed up without a cluster', async () => {
    const code = `
      import Database from 'quorate/better-sqlite3';
      const db = new Database(':memory:').exec('CREATE TABLE t (x)');
      console.log((await db.backup('alone.bak')).totalPages);`;
    writeFileSync(join(project.root, 'alone.mjs'), code);
    const program = new Program([process.execPath, join(project.root, 'alone.mjs')], {
      cwd: project.root,
    });
    expect(await program.finish()).toMatchObject({ code: 0, stdout: '2\n' });
  });

  test('closing the connection during a backup gives an error or the whole copy, never an empty one', async () => {
    const printed = await run(`
      import { backup, DatabaseSync } from 'node:sqlite';
      const [better, node] = [new Database(':memory:'), new DatabaseSync(':memory:')];
      for (const db of [better, node]) db.exec('CREATE TABLE t (x); INSERT INTO t VALUES (1)');
      const ended = Promise.allSettled([better.backup('closed.db'), backup(node, 'whole-copy.db')]);
      node.close();
      better.close();
      const [{ reason }, { value }] = await ended;
      print(reason?.message, fs.readdirSync('.').filter((name) => /^(closed|\\.quorate)/.test(name)), value,
        new Database('whole-copy.db').prepare('SELECT x FROM t').all());`);
    expect(printed).toEqual(['The database connection is not open', [], 2, [{ x: 1 }]]);
  });
});

test('a second handle reads beside an open transaction, and its write fails without waiting for the lock', async () => {
  const printed = await run(`
    const [one, other] = [new Database('two.db'), new Database('two.db')];
    const reader = new Database('two.db', { readonly: true });
    one.exec('CREATE TABLE t (x); BEGIN; INSERT INTO t VALUES (1)');
    other.pragma('journal_mode = WAL');
    other.pragma('foreign_keys = ON');
    const count = (db) => db.transaction(() => db.prepare('SELECT count(*) FROM t').pluck().get())();
    const seen = [count(one), count(other), count(reader)];
    const failures = ['INSERT INTO t VALUES (2)', 'BEGIN IMMEDIATE'].map((sql) => failure(() => other.exec(sql)));
    one.exec('COMMIT');
    other.exec('INSERT INTO t VALUES (3)');
    print(seen, failures, count(reader), failure(() => reader.exec('DELETE FROM t')));`);
  const readOnly = { code: 'SQLITE_READONLY', message: 'attempt to write a readonly database' };
  const busy = { code: 'SQLITE_BUSY', message: 'database is locked' };
  expect(printed).toEqual([[1, 0, 0], [busy, busy], 2, readOnly]);
});

test('what cannot work is refused with its reason', async () => {
  const printed = await run(`
    const db = new Database('refused.db');
    const { DatabaseSync } = await import('node:sqlite');
    print(...['table', 'loadExtension'].map((method) => failure(() => db[method]('f', () => 1))),
      failure(() => new DatabaseSync('refused.db', { limits: { length: 100 } })));`);
  const refusal = { code: 'NOT_SUPPORTED', message: expect.stringContaining('because') };
  expect(printed).toEqual([refusal, refusal, refusal]);
});

test('a temporary table outlasts its transaction, and still hides the table of its name', async () => {
  const printed = await run(`
    const db = new Database('hidden.db');
    db.exec('CREATE TABLE t (x); INSERT INTO t VALUES (1)');
    db.transaction(() => db.prepare('CREATE TEMP TABLE t (x)').run())();
    print(db.prepare('DELETE FROM t').run().changes, db.prepare('SELECT x FROM main.t').all());`);
  expect(printed).toEqual([0, [{ x: 1 }]]);
});

test('the classes have the names of the real ones, by which logs and libraries know them', async () => {
  const printed = await run(`
    const { DatabaseSync, StatementSync } = await import('node:sqlite');
    print(...[Database, Database.SqliteError, DatabaseSync, StatementSync].map(({ name }) => name));`);
  expect(printed).toEqual(['Database', 'SqliteError', 'Database', 'Statement']);
});

test('pragmas report what is in force', async () => {
  const printed = await run(`
    const db = new Database('pragmas.db');
    db.exec('PRAGMA synchronous = OFF; PRAGMA cache_size = 7; PRAGMA busy_timeout = 9000; PRAGMA journal_mode = DELETE');
    db.prepare('PRAGMA soft_heap_limit = 1').get();
    const read = (from, name) => from.pragma(name, { simple: true });
    print(...['synchronous', 'cache_size', 'busy_timeout', 'journal_mode'].map((name) => read(db, name)),
      read(new Database(':memory:'), 'journal_mode'), read(db, 'soft_heap_limit') > 1);`);
  expect(printed).toEqual([2, 7, 9000, 'wal', 'memory', true]);
});

test('errors about TLS name the variables', async () => {
  const file = (name: string): string =>
    fileURLToPath(new URL(`../../../testdata/tls/${name}`, import.meta.url));
  const tls = { cert: readFileSync(file('shared.crt')), key: readFileSync(file('shared.key')) };
  const address = await freeAddress();
  const secured = await startNode({ dir: join(project.root, 'secured'), address, tls });
  try {
    const code = `
      import sqlite3 from 'sqlite3';
      const error = await new Promise((done) => new sqlite3.Database('tls.db').on('error', done).exec('CREATE TABLE t (x)', done));
      print(error?.message, failure(() => new Database('tls.db').exec('CREATE TABLE u (x)'))?.message);`;
    const env = { QUORATE_SERVERS: address };
    const missing = expect.stringMatching(/requires TLS.*QUORATE_CERT and QUORATE_KEY/);
    expect(await run(code, env)).toEqual([missing, missing]);
    const unheard = `
      import sqlite3 from 'sqlite3';
      new sqlite3.Database('tls.db').get('SELECT 1', (error) => print(error.message));`;
    expect(await run(unheard, env)).toEqual([missing]);
    const right = { QUORATE_CERT: file('shared.crt'), QUORATE_KEY: file('shared.key') };
    expect(await run(code, { ...env, ...right })).toEqual([null, null]);
    const swapped = { QUORATE_CERT: right.QUORATE_KEY, QUORATE_KEY: right.QUORATE_CERT };
    expect(await project.start('', { ...env, ...swapped }).finish()).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^quorate\/register: QUORATE_KEY .* swapped\?\n$/),
    });
  } finally {
    await secured.close();
  }
});

test.for([
  [{ QUORATE_SERVERS: 'nowhere' }, 'not an address'],
  [{ QUORATE_SERVERS: '127.0.0.1:1', QUORATE_DIR: 'd' }, 'are both set'],
  [{ QUORATE_DIR: 'd', QUORATE_ADDRESS: '127.0.0.1:1' }, 'set QUORATE_PEERS=127.0.0.1:1'],
  [{ QUORATE_SERVERS: '127.0.0.1:1', QUORATE_STANDBY: undefined }, 'QUORATE_STANDBY is not set'],
] as const)('settings %j end the process with one line', async ([env, text]) => {
  const { code, stdout, stderr } = await project.start('console.log(1)', env).finish();
  expect([code, stdout, stderr.split('\n')]).toEqual([1, '', [expect.stringContaining(text), '']]);
});

test('without a cluster, opening a file fails', async () => {
  const printed = await run("print(failure(() => new Database('app.db')).message)", {});
  expect(printed).toEqual([expect.stringContaining('no cluster is configured')]);
});

test('a thread that runs out of memory does not leave the caller blocked', async () => {
  const code = `
    const db = new Database('memory.db');
    const endless = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT i, hex(zeroblob(50)) FROM n';
    print(failure(() => db.prepare(endless).all()), failure(() => db.exec('SELECT 1')).code);`;
  const message = expect.stringContaining('database thread has stopped');
  expect(await run(code, { ...remote, NODE_OPTIONS: '--max-old-space-size=64' })).toEqual([
    { code: 'SQLITE_IOERR', message },
    'SQLITE_IOERR',
  ]);
});

describe('an embedded node', () => {
  test('serves a child process, a worker thread and sqlite3, and a listener of exit', async () => {
    const env = await embedded('shared');
    mkdirSync(join(project.root, 'elsewhere'));
    const insert = (who: string, file = 'app.db'): string =>
      JSON.stringify(
        `new (require('better-sqlite3'))('${file}').exec("INSERT INTO t VALUES ('${who}')")`,
      );
    await run(
      `import { execFileSync } from 'node:child_process';
      import { once } from 'node:events';
      import { Worker } from 'node:worker_threads';
      import sqlite3 from 'sqlite3';
      const db = new Database('app.db');
      db.exec('CREATE TABLE t (who)');
      execFileSync(process.execPath, [...process.execArgv, '-e', ${insert('child', '../app.db')}], { cwd: 'elsewhere' });
      fs.writeFileSync('worker.cjs', ${insert('worker')});
      await once(new Worker('./worker.cjs'), 'exit');
      await new Promise((done) => new sqlite3.Database('app.db').run('INSERT INTO t VALUES ("sqlite3")', done));
      process.on('exit', () => db.exec("INSERT INTO t VALUES ('exit')"));
      print();`,
      env,
    );
    const all = "print(...new Database('app.db').prepare('SELECT who FROM t').pluck().all())";
    expect(await run(all, env)).toEqual(['child', 'worker', 'sqlite3', 'exit']);
    expect(existsSync(join(project.root, 'elsewhere/shared'))).toBe(false);
  });

  test.for(['', 'process.exit()'])(
    'serves a handler that runs after the event exit, as those of signal-exit do: %s',
    async (ending) => {
      const printed = await run(
        `const db = new Database('last.db').exec('CREATE TABLE t (x)');
      const { emit } = process;
      process.emit = (event, ...rest) => {
        const result = emit.call(process, event, ...rest);
        if (event === 'exit') print(db.prepare('INSERT INTO t VALUES (1)').run().changes);
        return result;
      };
      ${ending}`,
        await embedded(`last-${ending.length}`),
      );
      expect(printed).toEqual([1]);
    },
  );

  test('with lease, short queries need no other thread, and still see every write', async () => {
    const printed = await run(
      `import { MessagePort } from 'node:worker_threads';
      const [db, other] = [new Database('app.db'), new Database('app.db')];
      db.exec("CREATE TABLE t (id INTEGER PRIMARY KEY, n); INSERT INTO t VALUES (1, 0)");
      const { postMessage } = MessagePort.prototype;
      let messages = 0;
      MessagePort.prototype.postMessage = function (...args) { messages++; return postMessage.apply(this, args); };
      const select = db.prepare('SELECT n FROM t WHERE id = ?').pluck();
      const seen = new Set();
      for (let n = 1, here = 0; here < 50; n++) {
        other.prepare('UPDATE t SET n = ?').run(n);
        const before = messages;
        seen.add(select.get(1) - n);
        if (messages === before) here++;
      }
      db.exec('BEGIN; UPDATE t SET n = -1');
      const uncommitted = select.get(1);
      db.exec('ROLLBACK; CREATE TEMP TABLE t AS SELECT 1 AS id, -2 AS n');
      print([...seen], uncommitted, select.get(1), other.prepare('SELECT last_insert_rowid() AS id').get(),
        (other.exec('INSERT INTO t VALUES (7, 0)'), other.prepare('SELECT last_insert_rowid() AS id').get()));`,
      { ...(await embedded('leased')), QUORATE_CONSISTENCY: 'lease' },
    );
    expect(printed).toEqual([[0], -1, -2, { id: 0 }, { id: 7 }]);
  });

  test('makes sqlite3 wait for the peers when it opens a database', async () => {
    const [early, late] = [await embedded('early'), await embedded('late')];
    const QUORATE_PEERS = `${early.QUORATE_ADDRESS},${late.QUORATE_ADDRESS}`;
    const code = `import sqlite3 from 'sqlite3';
      new sqlite3.Database('app.db', (error) => console.log('open', error));
      setTimeout(() => console.log('waiting'), 2000);
      setInterval(() => {}, 1000);`;
    const first = project.start(code, { ...early, QUORATE_PEERS });
    await first.says('waiting');
    const sharer = project.start(code, { ...early, QUORATE_PEERS });
    await sharer.says('waiting');
    const peer = project.start(code, { ...late, QUORATE_PEERS });
    await Promise.all([first.says('open'), sharer.says('open')]);
    const ended = await Promise.all([first, sharer, peer].map((each) => each.stop('SIGKILL')));
    for (const { stdout } of ended.slice(0, 2)) expect(stdout).toBe('waiting\nopen null\n');
  });

  test('that was started without peers keeps its data once it is its own peer', async () => {
    const env = await embedded('formerly-alone');
    const address = String(env.QUORATE_ADDRESS);
    const alone = await startNode({ dir: join(project.root, 'formerly-alone'), address });
    await alone.database('kept.db').execute('CREATE TABLE t AS SELECT 7 AS x');
    await alone.close();
    const code = "print(new Database('kept.db').prepare('SELECT x FROM t').pluck().get())";
    expect(await run(code, env)).toEqual([7]);
  });

  test('is taken over by the next process when the first one ends', async () => {
    const env = await embedded('taken');
    const opening = `${PRELUDE} const db = new Database('app.db', { timeout: 60000 });`;
    const first = project.start(
      `${opening} db.exec('CREATE TABLE t (x)'); console.log('serving'); setInterval(() => {}, 1000);`,
      env,
    );
    await first.says('serving');
    const second = project.start(
      `${opening} db.exec('INSERT INTO t VALUES (1)');
      const alive = setInterval(() => {}, 1000);
      process.on('SIGTERM', () => {
        db.exec('INSERT INTO t VALUES (2)');
        print(...db.prepare('SELECT x FROM t').pluck().all());
        clearInterval(alive);
      });
      console.log('waiting');`,
      env,
    );
    await second.says('waiting');
    await first.stop('SIGKILL');
    expect(await second.stop()).toMatchObject({ code: 0, stdout: 'waiting\n[1,2]\n' });
  });
});
