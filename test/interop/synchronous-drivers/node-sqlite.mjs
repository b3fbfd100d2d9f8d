// node node-sqlite.mjs PREFIX: prints what `node:sqlite` does at the edges of its interface, a line for each case.
import process from 'node:process';
import sqlite, { backup, DatabaseSync, StatementSync } from 'node:sqlite';
import { inspect } from 'node:util';

const LARGE_ID = 1234567890123456789n;
const ODD = [undefined, null, 0, -1, 1.5, 2 ** 31, '1', true, {}, () => 1];
const OPTIONS = [
  ['open', 'readOnly', 'enableForeignKeyConstraints', 'enableDoubleQuotedStringLiterals'],
  ['allowExtension', 'timeout', 'defensive'],
].flat();
const MODES = [
  'readBigInts',
  'returnArrays',
  'allowBareNamedParameters',
  'allowUnknownNamedParameters',
];
const FUNCTION_OPTIONS = ['useBigIntArguments', 'varargs', 'deterministic', 'directOnly'];

const file = `${process.argv[2]}-edges.db`;
const open = (...options) => new DatabaseSync(file, ...options);
const insert = (db, id) => db.prepare('INSERT INTO t (id) VALUES (?)').run(id);
const membersOf = (object) => Reflect.ownKeys(object).map(String).sort();

function closed(closable) {
  closable.close();
  return closable;
}

function attempt(run) {
  try {
    return run();
  } catch ({ name, code, message, errcode }) {
    return { name, code, message, errcode };
  }
}

const withOdd = (run) => ODD.map((value) => attempt(() => run(value)));
const withOddOptions = (names, run) =>
  names.map((name) => [name, withOdd((value) => void run({ [name]: value }))]);

/** Each gets a connection whose table `t` has two rows, and a tag store. */
const CASES = [
  () => [membersOf(sqlite), DatabaseSync.name, StatementSync.name, sqlite.Session.name],
  () => [sqlite.Database === DatabaseSync, sqlite.Statement === StatementSync],
  () => membersOf(DatabaseSync.prototype).filter((name) => !/^(is|limits)/.test(name)),
  () => membersOf(StatementSync.prototype).filter((name) => !name.endsWith('SQL')),
  () => DatabaseSync(file),
  () => sqlite.constants,
  () => new StatementSync(),
  (db, sql) => [db, db.prepare('SELECT 1'), sql].map((each) => each.constructor.name),

  () => withOdd((path) => void new DatabaseSync(path, { open: false })),
  () => withOdd((options) => void open(options)),
  () => withOddOptions([...OPTIONS, ...MODES], open),
  (db) => withOdd((options) => void db.prepare('SELECT 1', options)),
  (db) => withOddOptions([...MODES, 'persistent'], (options) => db.prepare('SELECT 1', options)),
  (db) =>
    ['exec', 'prepare', 'location'].map((method) => withOdd((value) => void db[method](value))),
  (db) =>
    ['enableDefensive', 'enableLoadExtension'].map((method) => withOdd((on) => db[method](on))),
  () => open({ allowExtension: true }).enableLoadExtension(true),
  (db) => withOdd((options) => db.function('own', options, () => 1)),
  (db) => withOddOptions(FUNCTION_OPTIONS, (options) => db.function('own', options, () => 1)),
  (db) => withOdd((value) => db.function('own', value)),
  (db) =>
    withOddOptions([...FUNCTION_OPTIONS, 'start', 'step', 'inverse', 'result'], (options) =>
      db.aggregate('own', { start: 0, step: (sum) => sum, ...options }),
    ),
  (db) =>
    [
      '',
      ' ',
      ';',
      '-- none',
      '; SELECT 1',
      'SELECT 1; SELEC',
      ' SELECT 1 ; ',
      '\n/* SELECT 1; */ SELECT 1; -- one',
      'SELECT 1 -- one;',
    ].map((sql) => attempt(() => db.prepare(sql).sourceSQL)),
  () => withOdd((source) => void backup(source, 'unused.db')),
  () =>
    [
      'open',
      'close',
      'exec',
      'prepare',
      'createTagStore',
      'location',
      'serialize',
      'enableDefensive',
      'enableLoadExtension',
      'function',
      'aggregate',
    ].map((method) => attempt(() => void closed(open())[method]())),

  (db) => [attempt(() => insert(db, LARGE_ID)), db.prepare('SELECT count(*) FROM t').get()],
  (db) => [attempt(() => insert(db, LARGE_ID)), attempt(() => db.prepare('DELETE FROM t').run())],
  (db) =>
    [2n ** 53n - 1n, 2n ** 53n, 1n - 2n ** 53n, -(2n ** 53n), 1n - 2n ** 63n].map((id) =>
      attempt(() => insert(db, id)),
    ),
  (db) => [
    db.exec('BEGIN'),
    attempt(() => insert(db, LARGE_ID)),
    db.isTransaction,
    db.exec('COMMIT'),
  ],
  (_db, sql) => sql.run`INSERT INTO t (id) VALUES (${LARGE_ID})`,
  () => insert(open({ readBigInts: true }), LARGE_ID),
  (db) =>
    [2n ** 53n - 1n, 2n ** 53n, -(2n ** 53n), -(2n ** 63n)].map((value) =>
      attempt(() => db.prepare('SELECT ?').get(value)),
    ),
  (db) => [
    db.prepare('SELECT * FROM t').run(),
    db.prepare('UPDATE t SET name = 1 RETURNING id').run(),
    db.prepare('SELECT * FROM t').run(),
  ],
  (db) => [
    db.prepare('UPDATE t SET name = 1').get(),
    db.prepare('UPDATE t SET name = 2').all(),
    [...db.prepare('UPDATE t SET name = 3').iterate()],
  ],
  (db) => db.prepare('SELECT 1 AS __proto__, 2 AS a, 3 AS a').all(),

  (db) => withOdd((value) => db.prepare('SELECT ?, typeof(?1)').get(value)),
  (db) => withOdd((value) => db.prepare('SELECT :a').get({ a: value })),
  (db) =>
    [
      new ArrayBuffer(2),
      new SharedArrayBuffer(2),
      new ArrayBuffer(0),
      new DataView(new ArrayBuffer(3), 1),
      new Uint16Array([1]),
      '\ud800',
      -0,
      [1],
    ].map((value) => attempt(() => db.prepare('SELECT ?').get(value))),
  (db) =>
    [
      'SELECT :a, ?',
      'SELECT ?2, ?1',
      'SELECT ?, :a, ?',
      'SELECT :a',
      'SELECT :a, $a',
      'SELECT ?1, :1',
      'SELECT ?3',
    ].map((sql) =>
      [[1], [1, 2], [{ a: 1 }, 2], [{ ':a': 1, a: 2 }], [{ 1: 1 }], [{ '?1': 1 }, 2], [{}]].map(
        (args) => attempt(() => db.prepare(sql, { returnArrays: true }).get(...args)),
      ),
    ),
  (db) => db.prepare('SELECT :a').get(Object.create({ a: 1 })),
  (db) => db.prepare('SELECT :a', { allowBareNamedParameters: false }).get({ a: 1 }),
  (db) => {
    const statement = db.prepare('SELECT ?, :a');
    return [statement.expandedSQL, statement.get({ a: 1.5 }, 'x'), statement.expandedSQL];
  },

  (db) =>
    ['get', 'all', 'run', 'iterate', 'columns', 'setReadBigInts', 'close', Symbol.dispose].map(
      (method) => attempt(() => closed(db.prepare('SELECT 1'))[method]()),
    ),
  (db) => {
    const rows = db.prepare('SELECT id FROM t').iterate();
    return [
      rows.next(),
      rows.next(),
      rows.next(),
      rows.next(),
      rows.return(),
      rows instanceof Iterator,
    ];
  },
  (db) =>
    ['get', 'all', 'run', 'iterate', 'close'].flatMap((method) =>
      [0, 1, 3].map((steps) => {
        const statement = db.prepare('SELECT id FROM t');
        const rows = statement.iterate();
        for (let step = 0; step < steps; step++) rows.next();
        statement[method]();
        return [method, steps, attempt(() => rows.next()), attempt(() => rows.return())];
      }),
    ),
  (db) => {
    const statement = db.prepare('SELECT id FROM t WHERE id > ?');
    const rows = statement.iterate(0);
    return [
      rows.next(),
      attempt(() => statement.get(Symbol.iterator)),
      attempt(() => rows.next()),
      rows.return(),
    ];
  },
  (db) => {
    const rows = db.prepare(`VALUES (1), (${LARGE_ID}), (2)`).iterate();
    return [rows.next(), attempt(() => rows.next()), rows.return()];
  },
  (db) => {
    const statement = db.prepare('SELECT id FROM t');
    const rows = statement.iterate();
    db.close();
    db.open();
    return [attempt(() => rows.next()), attempt(() => statement.get())];
  },

  (db) => withOdd((capacity) => db.createTagStore(capacity).capacity),
  (db, sql) => [
    attempt(() => sql.run`UPDATE t SET name = :name WHERE id = ${1}`),
    sql.size,
    db.prepare('SELECT * FROM t').all(),
  ],
  (_db, sql) =>
    ['get', 'all', 'run', 'iterate'].map((method) => attempt(() => sql[method]`SELECT ?, ${1}`)),
  (_db, sql) => sql.get`SELECT ?1, ${1}`,
  (_db, sql) => sql.get`SELECT ${1}, ?1`,
  (_db, sql) => sql.get`SELECT '${1}'`,
  (_db, sql) => sql.get`SELECT ${1}; SELECT ${2}`,
  (_db, sql) => sql.get`SELECT ${1}; SELECT :a`,
  (_db, sql) => sql.get`SELECT ':a?', ${1} AS one -- :b`,
  (_db, sql) => [attempt(() => sql.get``), attempt(() => sql.get`SELEC`), sql.size],
  (_db, sql) => [withOdd((value) => sql.get`SELECT ${value}`), sql.size],
  (_db, sql) => withOdd((strings) => sql.get(strings)),
  (_db, sql) => withOdd((part) => sql.get(['SELECT ', part], 1)),
  (_db, sql) =>
    [[], [1], [1, 2]].map((values) => attempt(() => sql.get(['SELECT ', ''], ...values))),
  (_db, sql) => [[], [1]].map((values) => attempt(() => sql.get(['SELECT ?'], ...values))),
  (_db, sql) => {
    const [first, second] = [1, 2].map((id) => sql.iterate`SELECT id FROM t WHERE id >= ${id}`);
    return [attempt(() => [...first]), [...second]];
  },
  (db) => {
    const sql = db.createTagStore(2);
    return [
      sql.get`SELECT 1`,
      sql.get`SELECT 2`,
      sql.get`SELECT 3`,
      sql.size,
      sql.clear(),
      sql.size,
      sql.db === db,
    ];
  },
  (db, sql) => [
    sql.get`SELECT 1`,
    db.close(),
    sql.size,
    attempt(() => sql.get`SELECT 1`),
    attempt(() => sql.get(1)),
    attempt(() => sql.clear()),
    db.open(),
    sql.get`SELECT 1`,
  ],
  (db, sql) => [sql.get`SELECT 1`, db.close(), db.open(), sql.get`SELECT 1`],
  (db, sql) => [
    sql.get`SELECT * FROM t`,
    db.exec('ALTER TABLE t ADD added'),
    sql.get`SELECT * FROM t`,
    db.exec('DROP TABLE t'),
    attempt(() => sql.get`SELECT * FROM t`),
  ],
  () => open({ readBigInts: true, returnArrays: true }).createTagStore().all`SELECT ${1n}`,
];

for (const run of CASES) {
  using db = open();
  db.exec(`DROP TABLE IF EXISTS t; CREATE TABLE t (id INTEGER PRIMARY KEY, name);
    INSERT INTO t VALUES (1, 'Ada'), (2, 'Bob')`);
  const outcome = attempt(() => run(db, db.createTagStore()));
  const text = inspect(outcome, { depth: 9, breakLength: Infinity, compact: true });
  console.log(`${String(run).replace(/\s+/g, ' ')} => ${text}`);
}
