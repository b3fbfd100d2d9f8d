// node local.mjs: uses what only the real drivers have, in memory and in local files, and prints the results.
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { backup, DatabaseSync, StatementSync } from 'node:sqlite';
import Database from 'better-sqlite3';

const files = mkdtempSync(join(import.meta.dirname, 'local-'));
for (const Driver of [Database, DatabaseSync]) {
  class Derived extends Driver {
    #sql = 'SELECT twice(x) FROM t';
    prepare(sql = this.#sql) {
      return super.prepare(sql);
    }
  }
  const file = join(files, Driver === Database ? 'better-sqlite3' : 'node-sqlite');
  for (const path of [':memory:', file]) {
    const db = new Derived(path);
    db.function('twice', (x) => 2 * x);
    db.exec('CREATE VIRTUAL TABLE t USING fts4(x); INSERT INTO t VALUES (21)');
    console.log(db.prepare().get(), db instanceof Driver, db.prepare() instanceof StatementSync);
    try {
      db.exec('wrong');
    } catch (error) {
      console.log(error.code, error instanceof Database.SqliteError, db.isOpen, db.inTransaction);
    }
    const copy = join(files, 'copy');
    console.log(await (Driver === Database ? db.backup(copy) : backup(db, copy)));
    db.close();
  }
  console.log(readFileSync(file, 'latin1').slice(0, 15));
}
