import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { QuorateNode } from '../../../dist/index.js';
import { DropInProject } from '../../support/processes/drop-in-project.ts';
import { Program, startInProcess, stopAll } from '../../support/processes/program.ts';

/* Several instances of a program that was written to run alone. Two busy workers are in drop-in-failover.test.ts. */

const project = new DropInProject().link();
/** `reach(name)` prints the name, and blocks until `allow(name)`. */
const PRELUDE = `
  import { execFileSync, spawn } from 'node:child_process';
  import { existsSync, writeSync } from 'node:fs';
  import Database from 'better-sqlite3';
  import sqlite3 from 'sqlite3';
  const reach = (name) => {
    writeSync(1, name + '\\n');
    while (!existsSync(name)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
  };
  const child = (code) => [process.execPath, [...process.execArgv, '-e', code]];`;
const STAY = 'setInterval(() => {}, 1000);';
const STANDBY = { QUORATE_STANDBY: '1' };
let node: QuorateNode;

const allow = (name: string): void => writeFileSync(join(project.root, name), '');
const start = (code: string, env = {}): Program =>
  project.start(PRELUDE + code, { QUORATE_SERVERS: node.address, ...env });
const holders = (lock: string) =>
  node.database('_quorate-backups').query('SELECT 1 FROM __quorate_lock WHERE name = ?', [lock]);

beforeAll(async () => {
  node = await startInProcess(join(project.root, 'node'));
});

afterEach(() => Program.killAll());

afterAll(async () => {
  await stopAll();
  rmSync(project.root, { recursive: true });
});

describe('starting in turn', () => {
  test('later instances find the migration done, once the first leaves the database alone', async () => {
    const shop = node.database('shop.db');
    await shop.executeMultiple('CREATE TABLE item (price); INSERT INTO item VALUES (5)');
    const migration = "'UPDATE item SET price = price * 100; PRAGMA user_version = 1'";
    const migrator = `const db = new Database('shop.db');
      if (db.pragma('user_version', { simple: true }) === 0) { reach('outdated'); db.exec(${migration}); }`;
    const first = start(migrator + STAY);
    await first.says('outdated');
    const later = [
      start(migrator, { QUORATE_CONSISTENCY: 'session' }),
      start(`const db = new sqlite3.Database('shop.db');
        db.get('PRAGMA user_version', (_, row) => row.user_version === 0 && db.exec(${migration}));`),
    ];
    for (const each of later) await each.says(`waits until process ${first.pid} `);
    allow('outdated');
    for (const each of later) expect(await each.finish()).toMatchObject({ code: 0, stdout: '' });
    expect(await shop.query('SELECT price FROM item')).toEqual([{ price: 500 }]);
    expect(await holders('start of shop.db')).toEqual([]);
  });

  test('migrators that have paused and lost their turns cannot repeat the migration', async () => {
    const paused = node.database('paused.db');
    await paused.execute('CREATE TABLE item AS SELECT 5 AS price');
    const migration = "'UPDATE item SET price = price * 100; PRAGMA user_version = 1'";
    const pause = `console.log('paused');
      while (!existsSync('resumed')) await new Promise((done) => setTimeout(done, 10));`;
    const migrators = [
      start(
        `const db = new Database('paused.db'); db.pragma('user_version'); ${pause} db.exec(${migration});`,
      ),
      start(`const db = new sqlite3.Database('paused.db');
        db.get('PRAGMA user_version', async () => { ${pause} db.exec(${migration}); });`),
    ];
    for (const each of migrators) await each.says('paused\n');
    await start(
      `new Database('paused.db').exec('PRAGMA user_version').exec(${migration});`,
    ).finish();
    allow('resumed');
    const stderr = expect.stringContaining('would repeat a migration');
    for (const each of migrators) expect(await each.finish()).toMatchObject({ code: 1, stderr });
    expect(await paused.query('SELECT price FROM item')).toEqual([{ price: 500 }]);
  });

  test('a write after an idle turn has passed to another instance gives a warning', async () => {
    const program = start(`const db = new Database('idle.db').exec('CREATE TABLE t (x)');
      console.log('paused');
      while (!existsSync('woken')) await new Promise((done) => setTimeout(done, 10));
      db.exec('DELETE FROM t');`);
    await program.says('paused');
    await start("new Database('idle.db');").finish();
    allow('woken');
    expect((await program.finish()).stderr).toContain('turn to start has run out');
  });

  test('listening ends the turn of a program that keeps changing the schema', async () => {
    const server = start(`const db = new Database('server.db');
      setInterval(() => db.exec('CREATE TABLE t (x); DROP TABLE t'), 50);
      (await import('node:net')).createServer().listen(0, '127.0.0.1', () => console.log('listening'));`);
    await server.says('listening');
    await expect.poll(() => holders('start of server.db')).toEqual([]);
  });

  test('an instance that listens may run any statement of a later migration', async () => {
    const serving = start(`const db = new Database('cached.db').exec('CREATE TABLE cache (html)');
      db.pragma('user_version');
      (await import('node:net')).createServer().listen(0, '127.0.0.1', () => console.log('listening'));
      while (!existsSync('migrated')) await new Promise((done) => setTimeout(done, 10));
      db.exec('DELETE FROM cache');
      process.exit();`);
    await serving.says('listening');
    const migration = 'PRAGMA user_version; DELETE FROM cache; PRAGMA user_version = 2';
    await start(`new Database('cached.db').exec('${migration}');`).finish();
    allow('migrated');
    const stderr = expect.not.stringContaining('turn to start');
    expect(await serving.finish()).toMatchObject({ code: 0, stderr });
  });

  test('an instance that listens first may run a statement of a later migration, but not record it', async () => {
    const serving = start(`const server = (await import('node:net')).createServer();
      await new Promise((done) => server.listen(0, '127.0.0.1', done));
      const db = new Database('lazy.db').exec('CREATE TABLE cache (html)');
      db.pragma('user_version');
      console.log('opened');
      while (!existsSync('upgraded')) await new Promise((done) => setTimeout(done, 10));
      db.exec('DELETE FROM cache');
      console.log('cleared');
      db.pragma('user_version = 2');
      process.exit();`);
    await serving.says('opened');
    const migration = 'PRAGMA user_version; DELETE FROM cache; PRAGMA user_version = 2';
    await start(`new Database('lazy.db').exec('${migration}');`).finish();
    allow('upgraded');
    // On a busy machine the instance may have started by now, and then warns instead of failing.
    const stderr = expect.stringContaining('check the data');
    expect(await serving.finish()).toMatchObject({ stdout: 'opened\ncleared\n', stderr });
  });

  test('a process does not wait for its ancestors', async () => {
    const parent = start(`new Database('family.db');
      const [node, args] = child("require('better-sqlite3')('family.db')");
      execFileSync(node, args, { env: { QUORATE_SERVERS: process.env.QUORATE_SERVERS, QUORATE_STANDBY: '0' } });
      execFileSync('sh', ['-c', '"$@"; exit $?', 'sh', node, ...args]);`);
    const stderr = expect.not.stringMatching(/(in|out of) turn/);
    expect(await parent.finish()).toMatchObject({ code: 0, stderr });
  });
});

describe('QUORATE_STANDBY', () => {
  test('a standby loads no code until the active instance dies, whose children then exit', async () => {
    const helper = `require('better-sqlite3')('pair.db').exec('CREATE TABLE t (x)'); console.log('helping'); ${STAY}`;
    const active = start(
      `spawn(...child(${JSON.stringify(helper)}), { stdio: 'inherit' });`,
      STANDBY,
    );
    await active.says('helping');
    const standby = start("console.log('loaded');", STANDBY);
    await standby.says(`standing by while process ${active.pid} `);
    expect(standby.stdout).toBe('');
    // The output stays open until the child has exited too.
    expect((await active.stop('SIGKILL')).stderr).toContain('no longer the active instance');
    expect(await standby.finish()).toMatchObject({ code: 0, stdout: 'loaded\n' });
    expect(await holders('active instance')).toEqual([]);
  });

  test('an instance that was frozen cannot write, and is ended although it blocks', async () => {
    const active = start(
      `const db = new Database('frozen.db').exec('CREATE TABLE t (x)');
      reach('opened');
      try { db.exec("INSERT INTO t VALUES ('old')"); } catch ({ cause }) { reach(cause.code); }`,
      STANDBY,
    );
    await active.says('opened');
    active.signal('SIGSTOP');
    const next = start(`new Database('frozen.db').exec("INSERT INTO t VALUES ('new')");`, STANDBY);
    expect(await next.finish()).toMatchObject({ code: 0 });
    allow('opened');
    active.signal('SIGCONT');
    // `finish` must not be what kills it.
    expect((await active.finish(2 ** 31 - 1)).stderr).toContain('no longer the active instance');
    expect(await node.database('frozen.db').query('SELECT x FROM t')).toEqual([{ x: 'new' }]);
  });

  test('a later claim stops every kind of write, even before the instance knows of it', async () => {
    const active = start(
      `const db = new Database('fenced.db').exec('CREATE TABLE t (x)');
      const other = new sqlite3.Database('fenced.db');
      const run = (sql) => new Promise((done) => other.run(sql, done));
      await run('INSERT INTO t VALUES (0)');
      reach('written');
      const errors = [await run('DELETE FROM t')];
      for (const sql of ['DELETE FROM t', 'DELETE FROM t RETURNING x', 'DROP TABLE t', 'PRAGMA user_version = 1', 'BEGIN; DELETE FROM t; COMMIT'])
        try { db.exec(sql); } catch (error) { errors.push(error); }
      console.log(errors.map((error) => (error.cause ?? error).code).join());`,
      STANDBY,
    );
    await active.says('written');
    const fenced = node.database('fenced.db');
    await fenced.execute("UPDATE __quorate_key_marker SET number = number + 1 WHERE id = 'claim'");
    allow('written');
    const { stdout, stderr } = await active.finish();
    expect(stdout, stderr).toBe(`written\n${Array(6).fill('LOCK_LOST')}\n`);
    expect(await fenced.query('SELECT x FROM t')).toEqual([{ x: 0 }]);
  });

  test('any other value than 1 or 0 is refused', async () => {
    const stderr = expect.stringContaining('must be 1 or 0');
    expect(await start('', { QUORATE_STANDBY: 'yes' }).finish()).toMatchObject({ code: 1, stderr });
  });
});
