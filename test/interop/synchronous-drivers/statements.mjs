// node statements.mjs PREFIX: prints what conflicts leave behind, and what queries of the schema find.
import process from 'node:process';
import { DatabaseSync } from 'node:sqlite';
import Database from 'better-sqlite3';

const STATEMENTS = [
  'CREATE TABLE t (x UNIQUE, parent REFERENCES t (x) DEFERRABLE INITIALLY DEFERRED)',
  'INSERT INTO t (x) VALUES (1), (5)',
  'INSERT OR FAIL INTO t (x) VALUES (changes()), (3), (1), (4)',
  'SELECT changes(), total_changes(), last_insert_rowid()',
  'INSERT OR FAIL INTO t (x) VALUES (6), (1) RETURNING x',
  'UPDATE OR FAIL t SET x = 7',
  "INSERT OR FAIL INTO t VALUES (8, 'missing'), (7, NULL)",
  'SELECT changes()',
  "INSERT OR ROLLBACK INTO t (x) VALUES ('fail'), (7)",
  "INSERT INTO t (x) VALUES ('fail'), (7)",
  "CREATE TEMP TRIGGER late AFTER INSERT ON t WHEN new.x = 10 BEGIN SELECT RAISE(FAIL, 'late'); END",
  'INSERT INTO t (x) VALUES (9), (10), (11)',
  'DROP TRIGGER late',
  'CREATE TABLE u (x NOT NULL ON CONFLICT FAIL)',
  'INSERT INTO u VALUES (1), (NULL), (2)',
  "CREATE TRIGGER early BEFORE DELETE ON u BEGIN INSERT INTO t (x) VALUES (12); SELECT RAISE(FAIL, 'early'); END",
  'DELETE FROM u',
  'SELECT * FROM u',
  ...["(x) VALUES (json('malformed'))", "(rowid) VALUES ('text')", '(missing) VALUES (1)'].flatMap(
    (failing) => [`INSERT INTO u VALUES (1); INSERT INTO u ${failing}`, 'SELECT changes()'],
  ),
  'SELECT name FROM pragma_table_list() ORDER BY 1',
  'SELECT l.name FROM main.pragma_table_list( )l ORDER BY 1',
  "SELECT name FROM 'main'.sqlite_master",
  "SELECT name FROM 'MAIN'.'sqlite_schema'",
  'CREATE TABLE listed AS SELECT name FROM sqlite_master',
  'INSERT INTO listed SELECT name FROM main.sqlite_schema',
  "INSERT INTO listed VALUES ('sqlite_master')",
  'WITH n AS (SELECT count(*) FROM pragma_table_list) UPDATE listed SET name = name || (SELECT * FROM n)',
  'SELECT *, changes(), last_insert_rowid() FROM listed',
  'CREATE VIEW names AS SELECT name FROM sqlite_master',
  'SELECT sql FROM sqlite_master',
];

for (const [at, Driver] of [Database, DatabaseSync].entries()) {
  const db = new Driver(`${process.argv[2]}-statements-${at}.db`);
  for (const sql of STATEMENTS) {
    let outcome;
    try {
      outcome = sql.startsWith('SELECT') ? db.prepare(sql).all() : void db.exec(sql);
    } catch ({ code, message }) {
      outcome = { code, message };
    }
    const { kept } = db.prepare('SELECT group_concat(x ORDER BY x) AS kept FROM t').get();
    console.log(JSON.stringify([sql, outcome, kept, db.inTransaction ?? db.isTransaction]));
  }
}
