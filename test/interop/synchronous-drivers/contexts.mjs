// node contexts.mjs PREFIX: prints what depends on the caller's time zone, on stopping at a row, and on compiling.
import process from 'node:process';
import Database from 'better-sqlite3';

const ZONES = ['Europe/Berlin', 'America/St_Johns', 'Australia/Lord_Howe', 'JST-9', 'GMT+3', 'UTC'];
const FILE = ':/usr/share/zoneinfo/Europe/Berlin';
const RULES = [
  'CET-1CEST,M3.5.0,M10.5.0/3',
  '<+1030>-10:30<+11>-11,M10.1.0,M4.1.0',
  '<-02>2<-01>,M3.5.0/-1,M10.5.0/0',
  'AAA0:30BBB,J60/26,300',
  'IST-5:30',
];
/** Each change of the offset in an ordinary year and a leap year. */
const CHANGES = `WITH RECURSIVE hour(at) AS (
    SELECT unixepoch('2023-01-01') UNION ALL SELECT at + 3600 FROM hour LIMIT 2 * 366 * 24)
  SELECT at, datetime(at, 'unixepoch', 'localtime') FROM hour
  WHERE unixepoch(at, 'unixepoch', 'localtime') - unixepoch(at - 3600, 'unixepoch', 'localtime') <> 3600`;
/** These include a skipped and a repeated hour. */
const TIMES = ['1975-01-01 00:00', '2024-03-31 02:30', '2024-10-27 02:30', '2024-12-31 23:59:59'];
const COMPILED = [
  'REINDEX t',
  'VACUUM',
  'DROP TABLE IF EXISTS missing',
  'CREATE TEMP TABLE scratch (x)',
  "ATTACH '' AS other",
  'BEGIN IMMEDIATE',
  'EXPLAIN DELETE FROM t',
  'EXPLAIN QUERY PLAN SELECT * FROM t',
  'DELETE FROM t RETURNING x',
  'PRAGMA incremental_vacuum',
  'PRAGMA user_version = 1',
  'PRAGMA recursive_triggers = OFF',
  'PRAGMA table_info(t)',
];

const print = (...values) => console.log(JSON.stringify(values));
const db = new Database(`${process.argv[2]}-contexts.db`);
db.exec(`CREATE TABLE t (x, at DEFAULT (datetime(1e9, 'unixepoch', 'localtime')));
  CREATE VIEW shifted AS SELECT at, datetime(x, 'localtime'), datetime(x, 'utc') FROM t`);

function printAll() {
  for (const zone of [...ZONES, FILE, ...RULES]) {
    process.env.TZ = zone;
    db.exec("DELETE FROM t; INSERT INTO t (x) VALUES ('2000-07-01')");
    for (const time of TIMES) db.prepare('INSERT INTO t (x) VALUES (?)').run(time);
    print(zone, db.prepare('SELECT * FROM shifted').raw().all());
  }
  print(db.prepare("SELECT json(iif(rowid = 1, '1', 'malformed')) FROM t LIMIT 2").get());
  print(db.prepare('UPDATE t SET x = 1 RETURNING x').get(), db.prepare('SELECT x FROM t').all());
  for (const sql of COMPILED) print(sql, db.prepare(sql).reader, db.prepare(sql).readonly);
}

printAll();
db.transaction(printAll)();
for (const rules of RULES) {
  process.env.TZ = rules;
  print(rules, db.prepare(CHANGES).raw().all());
}
