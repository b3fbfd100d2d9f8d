import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { expect, test, vi } from 'vitest';
import { type Sqlite3Database, sqlite3 } from '../../../dist/adapters/sqlite3/index.js';
import { type Database, QuorateError } from '../../../dist/index.js';
import { nodeForFile } from '../../../test/support/adapters/test-node.ts';
import { longTest } from '../../../test/support/long-test.ts';
import { directoryForTest } from '../../../test/support/temporary-directory.ts';

const { node } = await nodeForFile();
let database: Database;
let number = 0;

interface Told {
  readonly self: { readonly lastID: number; readonly changes: number } | undefined;
  readonly error: unknown;
  readonly answer: unknown;
}

async function open(): Promise<Sqlite3Database> {
  database = node.database(`sqlite3-${++number}`);
  await database.executeMultiple(`
    create table shop (id integer primary key, name text unique);
    create table item (shop integer not null references shop on delete cascade)`);
  const module = sqlite3({ database }).verbose();
  return new Promise((resolve) => {
    const mode = module.OPEN_READWRITE | module.OPEN_CREATE;
    const opened: Sqlite3Database = new module.Database('x.db', mode, () => resolve(opened));
  });
}

function call(
  db: Sqlite3Database,
  method: 'run' | 'get' | 'all',
  sql: string,
  ...parameters: unknown[]
): Promise<Told> {
  return new Promise((resolve) => {
    db[method](sql, ...parameters, function (this: Told['self'], error: unknown, answer: unknown) {
      resolve({ self: this, error, answer });
    });
  });
}

function loseNextCommit(): void {
  const spy = vi.spyOn(database, 'transaction').mockImplementationOnce(async (mode) => {
    spy.mockRestore();
    const transaction = await database.transaction(mode);
    transaction.commit = async () => {
      await transaction.rollback();
      throw new QuorateError('LEADERSHIP_LOST', 'lost', {
        outcome: 'rolled-back',
        retryable: true,
      });
    };
    return transaction;
  });
}

test.each<[string, unknown[]]>([
  ['?, ?', [7, 'Ada']],
  ['?, ?', [[7, 'Ada']]],
  ['?, ?', [[7, 'Ada'], undefined]],
  ['?, ?', [[7, 'Ada'], null]],
  ['?, ?', [[7, 'Ada'], 'more than', 'would fit']],
  ['$id, $name', [{ $id: 7, $name: 'Ada' }, false]],
  ['$id, $name', [{ $id: 7, $name: 'Ada' }]],
  ['$1, $2', [{ $1: 7, $2: 'Ada' }]],
])('parameters for %s may be %j', async (places, parameters) => {
  const db = await open();
  const insert = `insert into shop (id, name) values (${places})`;
  expect(await call(db, 'run', insert, ...parameters)).toEqual({
    self: { lastID: 7, changes: 1 },
    error: null,
    answer: undefined,
  });
  const row = { id: 7, name: 'Ada' };
  expect(await call(db, 'get', 'select * from shop')).toMatchObject({ answer: row });
  expect(await call(db, 'all', 'select * from shop')).toMatchObject({ answer: [row] });
});

test.each<[string, unknown[]]>([
  ['?, ?', [new Date(7), undefined]],
  ['?, ?', [[new Date(7), undefined]]],
  ['$id, $name', [{ $id: new Date(7), $name: undefined }]],
])('dates are milliseconds and missing values NULL: %s', async (places, parameters) => {
  const db = await open();
  await call(db, 'run', `insert into shop (id, name) values (${places})`, ...parameters);
  const row = { id: 7, name: null };
  expect(await call(db, 'all', 'select * from shop')).toMatchObject({ answer: [row] });
});

test.each([[[7, 'Ada']], [[]], [{ 1: 7 }]])(
  '%j is refused as the first of several values',
  async (first) => {
    const db = await open();
    for (const later of [['Bob'], ['Bob', undefined], [0]]) {
      const { error } = await call(db, 'run', 'insert into shop values (?, ?)', first, ...later);
      expect(error).toMatchObject({ code: 'INVALID_ARGUMENT' });
    }
    expect(await database.query('select * from shop')).toEqual([]);
  },
);

test('forEach can pass rows straight to a statement', async () => {
  const insert = (await open()).prepare('insert into shop values (?, ? || ?)');
  [
    [7, 'A', 'da'],
    [8, 'B', 'ob'],
  ].forEach(insert.run, insert);
  await new Promise((resolve) => insert.finalize(resolve));
  expect(await database.query('select name from shop')).toEqual([{ name: 'Ada' }, { name: 'Bob' }]);
});

test('a violated constraint has the code, the number and the message of the package', async () => {
  const db = await open();
  await call(db, 'run', "insert into shop (name) values ('a')");
  const { error } = await call(db, 'run', "insert into shop (name) values ('a')");
  expect(error).toMatchObject({
    code: 'SQLITE_CONSTRAINT',
    errno: 19,
    message: 'SQLITE_CONSTRAINT: UNIQUE constraint failed: shop.name',
  });
});

test('calls run in order, in a transaction of their connection, which close() rolls back', async () => {
  const db = await open();
  db.serialize(() => {
    db.run('BEGIN DEFERRED TRANSACTION;');
    db.run("insert into shop (name) values ('a')");
  });
  expect(await call(db, 'get', 'select count(*) as n from shop')).toMatchObject({
    answer: { n: 1 },
  });
  await new Promise((resolve) => db.close(resolve));
  expect(await database.query('select * from shop')).toEqual([]);
  expect(await call(db, 'get', 'select 1')).toMatchObject({ error: { code: 'SQLITE_MISUSE' } });
});

test('a table that Sequelize rebuilds keeps the rows that refer to it', async () => {
  const db = await open();
  for (const sql of [
    "insert into shop values (1, 'a')",
    'insert into item values (1)',
    'CREATE TABLE IF NOT EXISTS `shop_backup` (`id` INTEGER PRIMARY KEY);',
    'INSERT INTO `shop_backup` SELECT `id` FROM `shop`;',
    'DROP TABLE `shop`;',
    'CREATE TABLE IF NOT EXISTS `shop` (`id` INTEGER PRIMARY KEY);',
    'INSERT INTO `shop` SELECT `id` FROM `shop_backup`;',
    'DROP TABLE `shop_backup`;',
  ])
    expect(await call(db, 'run', sql)).toMatchObject({ error: null });
  expect(await database.query('select shop, id from item join shop on id = shop')).toHaveLength(1);
  expect(await database.query("select 1 from sqlite_schema where name = 'shop_backup'")).toEqual(
    [],
  );
});

test('the `this` of a callback is a Statement, from which alone Sequelize reads the ids of a bulk insert', async () => {
  const { self } = await call(await open(), 'run', "insert into shop (name) values ('a'), ('b')");
  expect(self).toEqual({ lastID: 2, changes: 2 });
  expect(self?.constructor.name).toBe('Statement');
});

test('only exec runs a second statement', async () => {
  const db = await open();
  const two = "insert into shop (name) values (null); insert into shop (name) values (';')";
  expect(await call(db, 'run', two)).toMatchObject({ error: null });
  expect(await new Promise((resolve) => db.exec(two, resolve))).toBe(null);
  expect(await database.query('select id from shop')).toHaveLength(3);
  const emitted = new Promise((resolve) => db.once('error', resolve).exec(two));
  expect(await emitted).toMatchObject({ code: 'SQLITE_CONSTRAINT' });
});

test('releasing an inner savepoint of the same name commits nothing', async () => {
  const db = await open();
  const script = `savepoint s; insert into shop (name) values ('a'); savepoint s; release s;
    rollback to s; release s`;
  expect(await new Promise((resolve) => db.exec(script, resolve))).toBe(null);
  expect(await database.query('select id from shop')).toEqual([]);
});

const answerOf = async (db: Sqlite3Database, sql: string): Promise<unknown> => {
  const { error, answer } = await call(db, 'get', sql);
  return error === null ? answer : Reflect.get(Object(error), 'code');
};

test('an unknown name in double quotes is a string, also in definitions and transactions', async () => {
  const db = await open();
  for (const sql of [
    'create table "kind" ("name" check ("name" in ("lamp", "desk")))',
    'insert into "kind" values ("lamp")',
    'begin',
    'insert into "kind" select "desk" returning "name"',
    'commit',
  ]) {
    expect(await call(db, 'run', sql)).toMatchObject({ error: null });
  }
  const query = 'select "name", "other" from kind where name = "desk"';
  expect(await answerOf(db, query)).toEqual({ name: 'desk', '"other"': 'other' });
  await expect(database.query(query)).rejects.toThrow('no such column');
});

test('last_insert_rowid() and changes() last from one statement to the next', async () => {
  const db = await open();
  await call(db, 'run', "insert into shop values (7, 'a'), (9, 'b')");
  const counters = { 'LAST_INSERT_ROWID( )': 9, 'changes() + 1': 3 };
  expect(await answerOf(db, 'select LAST_INSERT_ROWID( ), changes() + 1')).toEqual(counters);
  await call(db, 'run', 'insert into item values (last_insert_rowid())');
  expect(await database.query('select shop from item')).toEqual([{ shop: 9 }]);
  const changing = 'insert into shop (name) values (last_insert_rowid()), (last_insert_rowid())';
  await call(db, 'run', changing);
  expect(await database.query('select name from shop where id > 9')).toEqual([
    { name: '1' },
    { name: '10' },
  ]);
});

test('the counters last into a transaction, and never enter a definition', async () => {
  const db = await open();
  await call(db, 'run', "insert into shop values (7, 'a'), (9, 'b')");
  await call(db, 'run', 'begin');
  const changing = 'insert into item select last_insert_rowid() from shop where id = 7';
  expect(await answerOf(db, 'select total_changes() as total')).toEqual({ total: 2 });
  const single =
    'insert into item select last_insert_rowid() where changes() = 2 returning shop, last_insert_rowid() as own';
  expect(await answerOf(db, single)).toEqual({ shop: 9, own: 1 });
  await call(db, 'run', "insert into shop values (12, 'c')");
  expect(await answerOf(db, `${changing} returning shop`)).toEqual({ shop: 12 });
  await call(db, 'run', 'commit');
  await call(db, 'run', 'update shop set name = null where id = 99');
  const upsert =
    'insert into shop select 99, null from shop where changes() = 0 limit 1 returning id';
  expect(await answerOf(db, upsert)).toEqual({ id: 99 });
  expect(await answerOf(db, 'create table t (a default (last_insert_rowid()))')).toBe(
    'SESSION_STATE',
  );
});

test('get reads only the first row of a query', async () => {
  const endless = 'with recursive n(i) as (select 1 union all select i + 1 from n) select i from n';
  expect(await answerOf(await open(), endless)).toEqual({ i: 1 });
});

test('exec repeats a transaction of its script that was lost, but not one of the application', async () => {
  const db = await open();
  const exec = (sql: string) => new Promise((resolve) => db.exec(sql, resolve));
  loseNextCommit();
  expect(await exec("begin; insert into shop values (1, 'a'); commit")).toBe(null);
  loseNextCommit();
  await exec('begin');
  expect(await exec("insert into shop values (2, 'b'); commit")).toMatchObject({
    outcome: 'rolled-back',
  });
  expect(await database.query('select id from shop')).toEqual([{ id: 1 }]);
});

test('exec does not report a rollback once it has committed a write', async () => {
  const db = await open();
  const sql = "insert into shop values (1, 'a'); insert into item values (2)";
  expect(await new Promise((resolve) => db.exec(sql, resolve))).toMatchObject({
    code: 'SQLITE_CONSTRAINT',
    cause: { outcome: 'unknown', statementIndex: 1 },
  });
});

test('prepare passes on the one error about a lost temporary table', async () => {
  const db = await open();
  const connect = vi.spyOn(database, 'connection');
  await call(db, 'run', 'create temp table shop (id)');
  const lost = new QuorateError('CONNECTION_LOST', 'lost', { outcome: 'rolled-back' });
  vi.spyOn(await connect.mock.results[0].value, 'execute').mockRejectedValue(lost);
  const prepared = new Promise((resolve) => db.prepare('delete from shop', resolve));
  expect(await prepared).toMatchObject({ message: expect.stringContaining('temporary tables') });
});

test('a statement emits the error of a call without a callback', async () => {
  const statement = (await open()).prepare('insert into item values (?)');
  const error = await new Promise((resolve) => statement.on('error', resolve).run(9));
  expect(error).toMatchObject({ errno: sqlite3({ database }).CONSTRAINT });
});

test('cached returns one connection for a file, and a new one for each private database', async () => {
  await open();
  const { cached } = sqlite3({ database });
  const first = new cached.Database('one.db');
  expect(await new Promise((resolve) => cached.Database('one.db', resolve))).toBe(null);
  expect(cached.Database('./one.db')).toBe(first);
  const both = [cached.Database(''), cached.Database('')];
  expect(both[0]).not.toBe(both[1]);
  for (const db of both) await new Promise((resolve) => db.close(resolve));
});

test('a second file is refused, until it has a database of its own', async () => {
  await open();
  const { Database } = sqlite3({ database });
  const opening = (Class: typeof Database, file: string) =>
    new Promise((resolve) => new Class(file, resolve));
  for (const file of ['app.db', './app.db', join(process.cwd(), 'app.db')])
    expect(await opening(Database, file)).toBe(null);
  expect(await opening(Database, 'export.db')).toMatchObject({
    code: 'SQLITE_CANTOPEN',
    message: expect.stringContaining('once for each file'),
  });
  const unchecked = new Database('export.db', () => undefined);
  expect(await answerOf(unchecked, 'drop table item')).toBe('SQLITE_MISUSE');
  expect(await database.query('select * from item')).toEqual([]);
  const other = sqlite3({ database: node.database('export') });
  expect(await opening(other.Database, 'export.db')).toBe(null);
});

test('pragmas about files are accepted, and report what is in force', async () => {
  const db = await open();
  expect(await answerOf(db, 'PRAGMA journal_mode = DELETE')).toEqual({ journal_mode: 'wal' });
  expect(await answerOf(db, 'PRAGMA main.locking_mode(EXCLUSIVE)')).toEqual({
    locking_mode: 'normal',
  });
  expect(await answerOf(db, 'PRAGMA page_size = 8192')).toBe(undefined);
  expect(await answerOf(db, "PRAGMA temp_store_directory = '/tmp'")).toBe(undefined);
});

test('OPEN_READONLY refuses what would change the database', async () => {
  await open();
  const module = sqlite3({ database });
  const db = new module.Database('x.db', module.OPEN_READONLY | module.OPEN_FULLMUTEX);
  for (const sql of ['delete from shop', 'drop table item', 'pragma user_version = 3', 'analyze']) {
    expect([sql, await answerOf(db, sql)]).toEqual([sql, 'SQLITE_READONLY']);
  }
  expect(await answerOf(db, 'begin')).toBe(undefined);
  expect(await answerOf(db, 'delete from shop')).toBe('SQLITE_READONLY');
  await database.execute("insert into shop values (1, 'a')");
  expect(await answerOf(db, 'commit')).toBe(undefined);
  expect(await answerOf(db, 'select name from shop')).toEqual({ name: 'a' });
});

test.each([':memory:', ''])('%j is a database of its own for each connection', async (name) => {
  await open();
  const { Database } = sqlite3({ database });
  const both = [new Database(name), new Database(name)];
  for (const db of both) expect(await answerOf(db, 'create table shop (own)')).toBe(undefined);
  await call(both[0], 'run', 'insert into shop values (1)');
  expect(await answerOf(both[0], 'select * from shop')).toEqual({ own: 1 });
  expect(await answerOf(both[1], 'select * from shop')).toBe(undefined);
  expect(await database.query('select * from shop')).toEqual([]);
  for (const db of both) await new Promise((resolve) => db.close(resolve));
});

test.each([':memory:', ''])("Sequelize's storage %j is refused", (name) => {
  const { Database, OPEN_READWRITE, OPEN_CREATE } = sqlite3({
    database: node.database('unwritten'),
  });
  expect(() => new Database(name, OPEN_READWRITE | OPEN_CREATE)).toThrow("storage: 'quorate'");
});

test('a backup needs a file but no table, and makes no step after finish', async () => {
  const directory = directoryForTest('sqlite3');
  const db = new (sqlite3({ database: node.database('unwritten') }).Database)('x.db');
  const [empty, vacuumed, late] = ['empty', 'vacuumed', 'late'].map((name) =>
    join(directory, name),
  );
  expect.soft(await new Promise((resolve) => db.backup(empty).step(-1, resolve))).toBeNull();
  expect.soft(await call(db, 'run', 'VACUUM INTO ?', vacuumed)).toMatchObject({ error: null });
  const finished = db.backup(late).finish();
  expect.soft(await new Promise((resolve) => finished.step(-1, resolve))).toMatchObject({
    message: 'SQLITE_MISUSE: Backup is already finished',
  });
  for (const name of [':memory:', ''])
    expect.soft(() => db.backup(name)).toThrow('only back up to a file');
  expect([finished.failed, existsSync(late)]).toEqual([true, false]);
  expect([statSync(empty).size, statSync(vacuumed).size]).toEqual([0, 0]);
  if (process.platform !== 'win32') expect(statSync(empty).mode & 0o777).toBe(0o600);
});

longTest(
  'VACUUM INTO and backup write a file that can be restored, and only backup replaces one',
  async () => {
    const directory = directoryForTest('sqlite3');
    const db = await open();
    await call(db, 'run', "insert into shop values (1, 'a')");
    const vacuum = () =>
      call(db, 'run', "VACUUM INTO ? || '.db'; -- nightly", join(directory, 'one'));
    vi.spyOn(database, 'backup').mockRejectedValueOnce(
      new QuorateError('CONNECTION_LOST', 'lost', { retryable: true }),
    );
    expect(await vacuum()).toMatchObject({ error: null });
    expect(await vacuum()).toMatchObject({
      error: { message: 'SQLITE_ERROR: output file already exists' },
    });
    const backUp = (file: string) =>
      new Promise((resolve) => db.backup(join(directory, file)).step(-1, resolve));
    await call(db, 'run', "update shop set name = 'older'");
    expect(await backUp('two.db')).toBeNull();
    await call(db, 'run', "update shop set name = 'a'");
    writeFileSync(join(directory, 'notes.txt'), 'not a database');
    expect(await backUp('notes.txt')).toMatchObject({ code: 'SQLITE_NOTADB' });
    expect(readFileSync(join(directory, 'notes.txt'), 'utf8')).toBe('not a database');
    const backup = db.backup(join(directory, 'two.db'));
    const stepped = await new Promise((resolve) => backup.step(1, (...args) => resolve(args)));
    expect([stepped, backup.completed, backup.remaining, backup.idle]).toEqual([
      [null, true],
      true,
      0,
      true,
    ]);
    for (const file of ['one.db', 'two.db']) {
      await database.execute('delete from shop');
      await database.restore(join(directory, file));
      expect(await answerOf(db, 'select name from shop')).toEqual({ name: 'a' });
    }
    // The restore has taken the marker back in time.
    expect(await call(db, 'run', 'delete from shop')).toMatchObject({ error: null });
  },
);

/** A connection with a writable schema, and a table that has everything which a rebuild could lose. */
async function withWritableSchema(): Promise<Sqlite3Database> {
  const db = await open();
  await database.executeMultiple(`
    create table run (id integer primary key autoincrement, stopped text not null, twice as (id * 2));
    create table step (run references run on delete cascade, note text);
    create index by_stopped on run (stopped);
    create trigger started after insert on run begin insert into step (run, note) values (new.id, '007'); end;
    insert into run values (3, 'a'), (8, 'b'); delete from run where id = 8; update step set rowid = 5`);
  expect(await answerOf(db, 'PRAGMA writable_schema = 1')).toBe(undefined);
  return db;
}

const EDIT = 'UPDATE SQLITE_MASTER SET SQL = replace(sql, ?, ?) WHERE sqlite_master.name = ?';
const definitions = () =>
  database.query(
    "select name, sql from sqlite_schema where name not glob '__quorate_*' order by name",
  );

test.each([[[]], [['BEGIN', 'COMMIT']]])(
  'a definition can be edited, and all else stays: %s',
  async (around) => {
    const db = await withWritableSchema();
    const expected = JSON.stringify(await definitions()).replace(
      'stopped text not null',
      'stopped text',
    );
    for (const sql of around.slice(0, 1)) await call(db, 'run', sql);
    const edited = await call(db, 'run', EDIT, ' not null', '', 'run');
    expect(edited).toMatchObject({ error: null, self: { changes: 1 } });
    expect(
      await call(db, 'run', EDIT, 'note text', 'note text, more default 4', 'step'),
    ).toMatchObject({ error: null });
    for (const sql of [
      'PRAGMA schema_version = 99',
      'PRAGMA writable_schema = RESET',
      ...around.slice(1),
    ]) {
      expect(await answerOf(db, sql)).toBe(undefined);
    }
    expect(JSON.stringify(await definitions())).toBe(
      expected.replace('note text', 'note text, more default 4'),
    );
    expect(await database.query('select rowid, * from step')).toEqual([
      { rowid: 5, run: 3, note: '007', more: 4 },
    ]);
    const added = await database.query(
      'insert into run (stopped) values (null) returning id, twice',
    );
    expect(added).toEqual([{ id: 9, twice: 18 }]);
    expect(await call(db, 'run', EDIT, 'a', 'b', 'run')).toMatchObject({
      error: { code: 'SQLITE_ERROR' },
    });
  },
);

test('an edit outside a transaction is repeated if a failover rolls it back', async () => {
  const db = await withWritableSchema();
  const edit = () => call(db, 'run', EDIT, 'note text', "note text default 'x'", 'step');
  loseNextCommit();
  await call(db, 'run', 'BEGIN');
  await edit();
  expect(await call(db, 'run', 'COMMIT')).toMatchObject({ error: { outcome: 'rolled-back' } });
  loseNextCommit();
  expect(await edit()).toMatchObject({ error: null });
  expect(JSON.stringify(await definitions()).match(/default 'x'/g)).toHaveLength(1);
});

test.each([
  ['does not parse', [EDIT, 'text not', 'text not not', 'run'], 'SQLITE_ERROR'],
  ['is no definition', [EDIT, 'CREATE INDEX', 'DROP TABLE step; --', 'by_stopped'], 'SQLITE_ERROR'],
  ['is violated by a row', [EDIT, 'not null', "check (stopped = 'z')", 'run'], 'SQLITE_CONSTRAINT'],
  ['would convert a value', [EDIT, 'note text', 'note integer', 'step'], 'NOT_SUPPORTED'],
  ['would lose a column', [EDIT, ', note text', '', 'step'], 'NOT_SUPPORTED'],
  ['belongs to Quorate', [EDIT, 'integer', 'int', '__quorate_key_marker'], 'RESERVED_TABLE'],
  ['gets other pages', ['update main.sqlite_schema set rootpage = 2'], 'NOT_SUPPORTED'],
  ['is deleted', ['delete from sqlite_master'], 'NOT_SUPPORTED'],
])('an edit changes nothing if the definition %s', async (_, [sql, ...values], code) => {
  const db = await withWritableSchema();
  await call(db, 'run', 'delete from item');
  const before = await definitions();
  expect(await call(db, 'run', sql, ...values)).toMatchObject({ error: { code } });
  expect(await definitions()).toEqual(before);
  await call(db, 'run', 'update step set run = run');
  expect(await database.query('select * from step')).toEqual([{ run: 3, note: '007' }]);
  expect(await answerOf(db, 'COMMIT')).toBe('SQLITE_ERROR');
});

test.for([
  ['a Buffer', (bytes: Buffer) => bytes],
  ['an ArrayBuffer', (bytes: Buffer) => bytes.buffer],
  ['an ArrayBuffer in an array', (bytes: Buffer) => [bytes.buffer]],
] as const)('%s may be reused as soon as the call has returned', async ([, given]) => {
  const db = await open();
  const bytes = Buffer.alloc(1);
  const calls = [1, 2, 3].map((n) => call(db, 'get', 'select hex(?) as x', given(bytes.fill(n))));
  const answers = (await Promise.all(calls)).map(({ answer }) => answer);
  expect(answers).toEqual([{ x: '01' }, { x: '02' }, { x: '03' }]);
});
