// What programs do with the package `libsql`, which reads through cursors. Argument: the URL of the HTTP port.
import { deepStrictEqual } from 'node:assert';
import process from 'node:process';
import Database from 'libsql';

const db = new Database(`${process.argv[2]}/node`);
db.exec(`CREATE TABLE note (id INTEGER PRIMARY KEY, body TEXT, seen INTEGER DEFAULT 0);
  WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000)
  INSERT INTO note (body) SELECT hex(randomblob(500)) FROM n`);
const markSeen = (id) => db.prepare('UPDATE note SET seen = 1 WHERE id = ?').run([id]);

db.exec('BEGIN');
for (let round = 0; round < 3; round++) {
  const { id } = db.prepare('SELECT * FROM note WHERE seen = 0 ORDER BY id').get([]);
  markSeen(id);
}
db.exec('COMMIT');

let count = 0;
for (const { id } of db.prepare('SELECT * FROM note').iterate([])) {
  if (id % 2000 === 10) markSeen(id);
  count++;
}
deepStrictEqual(count, 5000);
