import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type QuorateNode, startNode } from '../../../dist/index.js';
import { DropInProject } from '../../support/processes/drop-in-project.ts';
import { freePort } from '../../support/processes/processes.ts';
import { Program } from '../../support/processes/program.ts';

/* Where the drivers of quorate/register must behave as the real ones, and not as Quorate's other clients. */

const project = new DropInProject().link();
const PRELUDE = `
  import Database from 'better-sqlite3';
  import * as sqlite from 'node:sqlite';
  import sqlite3 from 'sqlite3';
  import { promisify } from 'node:util';
  const print = (...values) => console.log(JSON.stringify(values));
  const codeOf = (run) => { try { run(); } catch ({ code }) { return code; } };
  const queriesOn = (file) => { const db = new sqlite3.Database(file); return promisify(db.all.bind(db)); };`;
let node: QuorateNode;

beforeAll(async () => {
  const address = `127.0.0.1:${await freePort()}`;
  node = await startNode({ dir: join(project.root, 'node'), address });
  await node.ready();
});

afterAll(async () => {
  await Program.killAll();
  await node.close();
  rmSync(project.root, { recursive: true });
});

async function run(
  code: string,
  env: NodeJS.ProcessEnv = { QUORATE_SERVERS: node.address },
): Promise<unknown[]> {
  const finished = await project.start(PRELUDE + code, env).finish();
  expect(finished).toMatchObject({ code: 0 });
  return JSON.parse(finished.stdout);
}

test('sqlite3 has foreign keys off and binds a large number as a float, also after another driver', async () => {
  const printed = await run(`
    new Database('defaults.db').exec(\`CREATE TABLE user (id TEXT PRIMARY KEY);
      CREATE TABLE message (user REFERENCES user ON DELETE CASCADE);
      INSERT INTO user VALUES ('5000000000.0'); INSERT INTO message SELECT id FROM user\`);
    const all = queriesOn('defaults.db');
    const replace = async () => {
      await all('REPLACE INTO user VALUES (?)', 5e9);
      return all('SELECT id, foreign_keys, (SELECT count(*) FROM message) AS messages FROM user, pragma_foreign_keys');
    };
    print(...await replace(), ...await all('PRAGMA foreign_keys = ON').then(replace));`);
  expect(printed).toEqual([
    { id: '5000000000.0', foreign_keys: 0, messages: 1 },
    { id: '5000000000.0', foreign_keys: 1, messages: 0 },
  ]);
});

test('sqlite3 commits the rows before a conflict of OR FAIL, apart from the calls around it', async () => {
  const printed = await run(`
    const all = queriesOn('partial.db');
    await all('CREATE TABLE t (x UNIQUE)');
    const writes = ['INSERT OR FAIL INTO t VALUES (1), (1), (2)', 'BEGIN', 'INSERT INTO t VALUES (3)', 'ROLLBACK'];
    print(...await Promise.all(writes.map((sql) => all(sql).catch(({ code }) => code))));`);
  expect(printed).toEqual(['SQLITE_CONSTRAINT', [], [], []]);
  expect(await node.database('partial.db').query('SELECT x FROM t')).toEqual([{ x: 1 }]);
});

test('DROP TABLE cascades, although a copy before it looks like the rebuild of an ORM', async () => {
  const printed = await run(`
    const db = new Database('archived.db');
    db.exec(\`CREATE TABLE team (id PRIMARY KEY); CREATE TABLE team_backup (id);
      CREATE TABLE member (team REFERENCES team ON DELETE CASCADE);
      INSERT INTO team VALUES (1); INSERT INTO member VALUES (1)\`);
    db.exec('INSERT INTO "team_backup" SELECT * FROM "team"').exec('DROP TABLE "team"');
    print(...db.prepare('SELECT * FROM member').all());`);
  expect(printed).toEqual([]);
});

test('a function can be registered, but neither used nor put in place of a built-in one', async () => {
  const printed = await run(`
    print(...[new Database('functions.db'), new sqlite.Database('functions.db')].map((db) => {
      db.function('regexp', (a, b) => 1);
      db.function('Twice', { deterministic: true }, (x) => 2 * x);
      db.aggregate('product', { start: 1, step: (a, b) => a * b });
      db.exec('CREATE TABLE IF NOT EXISTS t (x DEFAULT (twice(1)))');
      const uses = ["SELECT 'a' REGEXP 'b'", 'SELECT "TWICE"(1)', 'SELECT product(x) FROM t', 'INSERT INTO t DEFAULT VALUES'];
      const codes = [
        ...uses.map((sql) => codeOf(() => db.prepare(sql).run())),
        codeOf(() => db.exec('INSERT INTO t VALUES (1); CREATE INDEX i ON t (twice(x))')),
        ...['LOWER', 'like', 'soundex'].map((name) => codeOf(() => db.function(name, (x) => x))),
      ];
      return [...new Set(codes), codeOf(() => db.prepare('SELECT other()').get())];
    }));`);
  expect(printed).toEqual([
    ['NOT_SUPPORTED', 'SQLITE_ERROR'],
    ['NOT_SUPPORTED', 'ERR_SQLITE_ERROR'],
  ]);
});

test("the built-in REGEXP never answers in place of the application's own", async () => {
  const printed = await run(`
    const db = new Database('regexp.db');
    db.exec("CREATE TABLE regexp (regexp TEXT UNIQUE); INSERT INTO regexp (regexp) VALUES ('Abc')");
    const early = db.prepare("SELECT count(*) FROM regexp WHERE regexp REGEXP '^A'").pluck();
    const builtIn = early.get();
    db.function('REGEXP', (pattern, text) => 1);
    db.exec(\`CREATE VIEW stored AS SELECT 'a' REGEXP 'a'; CREATE TABLE log (a REFERENCES regexp (regexp));
      CREATE TRIGGER logs AFTER INSERT ON log WHEN new.a REGEXP 'a' BEGIN SELECT 1; END;
      CREATE TABLE IF NOT EXISTS log (a CHECK (a REGEXP 'a'));
      INSERT INTO regexp (regexp) SELECT regexp || '!' FROM regexp AS regexp\`);
    const uses = [
      "SELECT regexp, \\"regexp\\"('a', regexp) FROM regexp",
      "SELECT 'a' NOT REGEXP ('b')",
      "SELECT regexp('a', 'A', 'i')",
      "CREATE TABLE checked (a CHECK (a REGEXP 'a'))",
      "CREATE TABLE copied AS SELECT 'a' REGEXP 'a'",
      "CREATE UNIQUE INDEX partial ON log (a) WHERE a REGEXP 'a'",
      'SELECT * FROM stored',
      "INSERT INTO log VALUES (NULL)",
      "CREATE TABLE later (a); SELECT regexp('a', a) FROM later",
      "CREATE VIEW temp.v AS SELECT regexp('a', 'a')",
      "CREATE TEMP TABLE scratch (a); CREATE TRIGGER s AFTER INSERT ON scratch WHEN new.a REGEXP 'a' BEGIN SELECT 1; END",
    ];
    const codes = [codeOf(() => early.get()), ...uses.map((sql) => codeOf(() => db.exec(sql)))];
    const typo = codeOf(() => db.prepare('SELECT regexp FROM regexp WHERE AND'));
    print(builtIn, [...new Set(codes)], typo, db.prepare('SELECT count(regexp) FROM regexp').pluck().get());`);
  expect(printed).toEqual([1, ['NOT_SUPPORTED'], 'SQLITE_ERROR', 2]);
});

test('regexp cannot be registered while a temporary view or trigger calls the built-in one', async () => {
  const printed = await run(`
    const db = new Database('temporary-regexp.db');
    const register = () => codeOf(() => db.function('regexp', (pattern, text) => 1));
    db.exec(\`CREATE TABLE rule (regexp); CREATE TEMP VIEW names AS SELECT regexp FROM rule;
      CREATE TEMP VIEW "my view" (a) AS SELECT 'a' REGEXP 'A'\`);
    const withView = register();
    db.exec(\`DROP VIEW "my view"; CREATE TEMP TRIGGER t AFTER INSERT ON rule BEGIN SELECT regexp('a', 'A'); END\`);
    const withTrigger = register();
    db.exec('DROP TRIGGER t');
    db.function('regexp', (pattern, text) => 1);
    print(withView, withTrigger, db.prepare('SELECT * FROM names').all());`);
  expect(printed).toEqual(['NOT_SUPPORTED', 'NOT_SUPPORTED', []]);
});

test("queries of the schema find only the application's tables", async () => {
  const queries = [
    'SELECT * FROM sqlite_master',
    '/* tables */ select m.name from "main"."sqlite_schema" m order by m.rowid;',
    'SELECT main.sqlite_master.name FROM main.sqlite_master',
    "SELECT m.name FROM 'sqlite_master' AS m JOIN pragma_table_info(m.name)",
    'WITH RECURSIVE a AS (SELECT name FROM `SQLITE_MASTER`) SELECT * FROM a',
    'SELECT name FROM sqlite_master UNION SELECT name FROM temp.sqlite_master',
    'SELECT name FROM pragma_table_list',
    "SELECT name FROM pragma_table_list('t')",
    'PRAGMA table_list',
    'PRAGMA main.table_list',
  ];
  const printed = await run(`
    const db = new Database('listed.db').exec('CREATE TABLE t (x)');
    const all = queriesOn('listed.db');
    const names = (rows) => rows.map(({ name }) => name).filter((name) => !name.startsWith('sqlite_'));
    print(...await Promise.all(${JSON.stringify(queries)}.map(async (sql) => names([...db.prepare(sql).all(), ...await all(sql)]))));`);
  expect(printed).toEqual(queries.map(() => ['t', 't']));
  const stored = await node.database('listed.db').query('SELECT name FROM sqlite_schema');
  expect(stored).toContainEqual({ name: '__quorate_key_marker' });
});

test("sqlite3 refuses a listener for 'change', which would never be called", async () => {
  const printed = await run(`
    const db = new sqlite3.Database('events.db').on('trace', print);
    print(codeOf(() => db.on('change', print)), codeOf(() => db.once('change', print)));`);
  expect(printed).toEqual(['NOT_SUPPORTED', 'NOT_SUPPORTED']);
});

test("views, triggers and total_changes() have the connection's counters, and no other's", async () => {
  const printed = await run(`
    const db = new Database('counters.db').exec(\`CREATE TABLE t (id INTEGER PRIMARY KEY); CREATE TABLE log (before);
      CREATE VIEW counters AS SELECT last_insert_rowid(), changes(), total_changes();
      CREATE TRIGGER logs BEFORE INSERT ON t BEGIN INSERT INTO log VALUES (last_insert_rowid()); END\`);
    const after = (sql, on = db) => (codeOf(() => on.exec(sql)), on.prepare('SELECT * FROM counters').raw().get());
    print(after('INSERT INTO t VALUES (7), (8)'), after('', new Database('counters.db')), after('INSERT INTO t VALUES (0)'),
      after('BEGIN; INSERT OR FAIL INTO log (rowid) VALUES (20), (21), (1)'), after('ROLLBACK'),
      after('INSERT INTO log (rowid) VALUES (1)'), db.prepare('SELECT * FROM log').pluck().all());`);
  expect(printed).toEqual([
    [8, 2, 4],
    [0, 0, 0],
    [0, 1, 6],
    [21, 2, 8],
    [21, 2, 8],
    [21, 0, 8],
    [0, 7, 8],
  ]);
  const native = await node.database('counters.db').first('SELECT * FROM counters');
  expect(Object.values(native ?? {})).toEqual([0, 0, 0]);
});

test('the leader describes a write without running it, also on a table of the open transaction', async () => {
  const describe =
    'EXPLAIN QUERY PLAN /*quorate:description*/INSERT INTO t VALUES (?) RETURNING "x"';
  const column = { name: 'x', column: 'x', table: 't', database: 'main', type: 'TEXT' };
  const expected = [
    {
      quorate_description: JSON.stringify({ readonly: false, parameters: [''], columns: [column] }),
    },
  ];
  const database = node.database('described');
  await database.transaction(async (tx) => {
    await tx.execute('CREATE TABLE t (x TEXT)');
    expect(await tx.query(describe)).toEqual(expected);
  });
  expect(await database.query(describe)).toEqual(expected);
  expect(await database.query('SELECT * FROM t')).toEqual([]);
});

test('a DROP TABLE keeps child rows only if the program has asked for foreign keys to be off', async () => {
  const printed = await run(`
    const db = new Database('rebuilt.db');
    db.exec('CREATE TABLE team (id PRIMARY KEY); CREATE TABLE member (team REFERENCES team ON DELETE CASCADE)');
    db.exec('INSERT INTO team VALUES (1); INSERT INTO member VALUES (1)');
    const dropping = (before) => {
      try {
        return db.exec(before + '; DROP TABLE team').prepare('SELECT count(*) FROM member').pluck().get();
      } catch ({ cause }) {
        return cause.code;
      } finally {
        db.exec('ROLLBACK');
      }
    };
    const off = 'PRAGMA foreign_keys = OFF;';
    print(...['BEGIN;' + off, 'BEGIN', 'BEGIN; DELETE FROM team;' + off, off + 'BEGIN;' + off].map(dropping));`);
  expect(printed).toEqual([1, 0, 0, 1]);
});

test('data_version changes with each write of another connection, and stays without one', async () => {
  const printed = await run(`
    const [reader, writer] = [new Database('versions.db'), new Database('versions.db')];
    writer.exec('CREATE TABLE t (x)');
    const version = () => reader.pragma('data_version', { simple: true });
    const afterWrite = () => {
      writer.exec('PRAGMA foreign_keys = OFF; INSERT INTO t VALUES (1); PRAGMA foreign_keys = ON');
      return [...new Set([version(), reader.transaction(version)(), version()])];
    };
    print(...[1, 2, 3, 4].map(() => {
      const seen = afterWrite();
      // The renewal of the instance's lock is a write too, every few seconds.
      return seen.length === 1 ? seen : afterWrite();
    }));`);
  expect(printed.flat()).toHaveLength(4);
  expect(new Set(printed.flat()).size).toBe(4);
});

test.for(['remote', 'lease'])(
  'each pragma and its table agree, or one is refused: %s',
  async (kind) => {
    const QUORATE_ADDRESS = `127.0.0.1:${await freePort()}`;
    const leased = {
      QUORATE_DIR: 'leased',
      QUORATE_ADDRESS,
      QUORATE_PEERS: QUORATE_ADDRESS,
      QUORATE_CONSISTENCY: 'lease',
    };
    const code = `
    const drivers = ${kind === 'lease' ? '[]' : "[queriesOn('forms.db'), ':memory:']"}.concat('forms.db').map((driver) => {
      if (typeof driver !== 'string') return driver;
      const db = new Database(driver);
      return async (sql) => { const statement = db.prepare(sql); return statement.reader ? statement.all() : (statement.run(), []); };
    });
    const [differing, compared] = [[], new Set()];
    for (const all of drivers) {
      await all('CREATE TABLE IF NOT EXISTS t (x UNIQUE REFERENCES t (x))');
      const rows = (sql) => all(sql).then((found) => JSON.stringify(found), () => undefined);
      for (const setting of ['cache_size = 7', 'busy_timeout = 9000', 'synchronous = 1']) await all('PRAGMA ' + setting);
      for (const { name } of await all('PRAGMA pragma_list')) {
        // In SQLite too, this list grows with each table of a pragma that the connection has used.
        if (name === 'module_list') continue;
        const argument = /^(table_x?info|index_list|foreign_key_list)$/.test(name) ? "('t')" : /^index_/.test(name) ? "('sqlite_autoindex_t_1')" : '';
        const readTable = () => rows('SELECT * FROM pragma_' + name + argument);
        const table = await readTable();
        const pragma = table && await rows('PRAGMA ' + name + argument);
        if (pragma === undefined) continue;
        compared.add(name);
        // A lock of the instance may change data_version at any time.
        if (pragma !== table && pragma !== await readTable()) differing.push([drivers.indexOf(all), name, pragma, table]);
      }
    }
    print(differing, [...compared]);`;
    const [differing, compared] = await run(code, kind === 'lease' ? leased : undefined);
    expect(differing).toEqual([]);
    expect(compared).toEqual(
      expect.arrayContaining(['data_version', 'busy_timeout', 'synchronous', 'table_info']),
    );
  },
);

test('the table of a pragma is refused where it would differ, and its name stays an ordinary string or column', async () => {
  const printed = await run(`
    const db = new Database('tables.db').exec('CREATE TABLE copied AS SELECT * FROM main.pragma_synchronous()');
    print(db.prepare("SELECT *, 'pragma_data_version' FROM copied").raw().get(), ...[
      "CREATE VIEW named AS SELECT 'pragma_data_version', synchronous AS pragma_synchronous FROM copied",
      'CREATE TEMP VIEW v AS SELECT * FROM pragma_data_version',
      'SELECT * FROM temp.pragma_data_version',
      "SELECT * FROM pragma_cache_size('main')",
    ].map((sql) => { try { db.exec(sql); } catch ({ message }) { return message; } }));`);
  const refused = expect.stringContaining('would not agree with PRAGMA');
  expect(printed).toEqual([[2, 'pragma_data_version'], null, refused, refused, refused]);
});

test("a program's own table, view or common table expression hides the table of a pragma", async () => {
  const printed = await run(`
    const db = new Database('own.db');
    const all = (sql) => db.prepare(sql).raw().all().flat();
    const defined = all('WITH a AS (SELECT 1), pragma_data_version (v) AS (SELECT 40) SELECT * FROM pragma_data_version, pragma_synchronous');
    db.exec(\`CREATE TABLE Pragma_Cache_Size AS SELECT 41 AS v; CREATE TEMP VIEW pragma_synchronous AS SELECT 42 AS v;
      CREATE VIEW pragma_data_version AS SELECT v + 2 AS v FROM pragma_cache_size\`);
    print(...defined, ...all('SELECT * FROM pragma_cache_size, pragma_synchronous, pragma_data_version'),
      ...await queriesOn('own.db')('SELECT * FROM pragma_data_version'));`);
  expect(printed).toEqual([40, 2, 41, 42, 43, { v: 43 }]);
});

test("a schema's name does not lead around a program's own table to that of a pragma", async () => {
  const printed = await run(`
    const db = new Database('qualified.db').exec(\`ATTACH '' AS scratch;
      CREATE TEMP TABLE pragma_cache_size AS SELECT 41 AS v; CREATE TABLE pragma_data_version AS SELECT 42 AS v\`);
    print(...[
      'SELECT * FROM "TEMP".pragma_cache_size',
      'WITH pragma_data_version AS (SELECT 1) SELECT * FROM main.pragma_data_version',
      'SELECT t.pragma_cache_size FROM (SELECT v + 2 AS pragma_cache_size FROM pragma_cache_size) t',
      'SELECT materialized.* FROM main.pragma_synchronous AS materialized',
      ...['', 'MATERIALIZED', 'NOT MATERIALIZED'].map((hint) =>
        \`SELECT * FROM (WITH pragma_synchronous AS \${hint} (SELECT 9) SELECT * FROM main.pragma_synchronous)\`),
      'SELECT * FROM main.pragma_cache_size',
      'SELECT * FROM temp.pragma_data_version',
      'SELECT * FROM scratch.pragma_synchronous',
      'WITH pragma_synchronous AS (SELECT 1) SELECT * FROM main.pragma_synchronous',
    ].map((sql) => { try { return db.prepare(sql).pluck().get(); } catch ({ message }) { return message; } }));`);
  const refused = expect.stringContaining('would not agree with PRAGMA');
  expect(printed).toEqual([41, 42, 43, 2, ...Array(7).fill(refused)]);
});

test('locking_mode = EXCLUSIVE has no effect, and says so once', async () => {
  const code = `const db = new Database('exclusive.db');
    print(...[1, 2].map(() => db.pragma('locking_mode = EXCLUSIVE', { simple: true })));`;
  const env = { QUORATE_SERVERS: node.address };
  const { stdout, stderr } = await project.start(PRELUDE + code, env).finish();
  expect(JSON.parse(stdout)).toEqual(['normal', 'normal']);
  expect(stderr.match(/EXCLUSIVE has no effect/g)).toHaveLength(1);
});

test('BEGIN CONCURRENT runs an ordinary transaction, which reports hidden row ids', async () => {
  const printed = await run(`
    const INSERT = 'INSERT INTO t VALUES (hex(randomblob(8)))';
    new Database('concurrent.db').exec('CREATE TABLE t (id TEXT PRIMARY KEY)');
    const ids = [new Database('concurrent.db'), new sqlite.DatabaseSync('concurrent.db')].map((db) => {
      db.prepare('BEGIN CONCURRENT').run();
      const { lastInsertRowid } = db.prepare(INSERT).run();
      db.exec('COMMIT; BEGIN CONCURRENT; DELETE FROM t; ROLLBACK');
      return lastInsertRowid;
    });
    const all = queriesOn('concurrent.db');
    for (const sql of ['PRAGMA foreign_keys = ON', 'BEGIN CONCURRENT', INSERT, 'COMMIT']) await all(sql);
    print(...ids, ...await all('SELECT last_insert_rowid() AS id, count(*) AS count FROM t'));`);
  expect(printed).toEqual([1, 2, { id: 3, count: 3 }]);
});
