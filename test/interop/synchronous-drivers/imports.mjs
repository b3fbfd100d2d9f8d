// node imports.mjs SEEDS: imports files that the real driver has left in mid-transaction, and compares their rows.
import { deepEqual, equal, match } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, readFileSync } from 'node:fs';
import process from 'node:process';
import Real from 'better-sqlite3';
import Ours from 'quorate/better-sqlite3';

const PAGE_SIZES = [1024, 65536, 4096, 512, 8192];
const COMMAND = ['node_modules/quorate/bin/quorate.js', 'restore', '--move'];
const move = (file) =>
  spawnSync(process.execPath, [...COMMAND, '-s', process.env.QUORATE_SERVERS, `${file}=${file}`], {
    encoding: 'utf8',
  });
const contentOf = (db) => [
  db.prepare('SELECT rowid, * FROM t').all(),
  db.pragma('user_version'),
  db.pragma('integrity_check'),
];

for (let seed = 0; seed < Number(process.argv[2]); seed++) {
  const [mode, journal] = seed % 2 === 0 ? ['wal', '-wal'] : ['delete', '-journal'];
  const [live, file] = [`live-${seed}.db`, `crashed-${seed}.db`];
  const real = new Real(live).exec(`
    PRAGMA page_size = ${PAGE_SIZES[seed % PAGE_SIZES.length]}; PRAGMA journal_mode = ${mode};
    PRAGMA user_version = ${seed + 1}; PRAGMA cache_size = 1;
    CREATE TABLE t AS WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 300)
      SELECT i, printf('%.*c', i * ${seed + 31} % 5000, 'x') AS text FROM n;
    DELETE FROM t WHERE i % ${seed + 2} = 0`);
  const committed = contentOf(real);
  real.exec("BEGIN; UPDATE t SET text = upper(text) || 'uncommitted'");
  if (seed === 0 && process.platform === 'linux') match(move(live).stderr, /is in use/);
  for (const suffix of ['', journal]) copyFileSync(live + suffix, file + suffix);
  const { status, stderr } = move(file);
  equal(status, 0, stderr);
  deepEqual(contentOf(new Ours(file)), committed);
  for (const suffix of ['', journal])
    deepEqual(readFileSync(`${file}.imported${suffix}`), readFileSync(live + suffix));
  real.close();
}
