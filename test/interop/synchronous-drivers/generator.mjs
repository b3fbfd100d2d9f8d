// Generates the steps of a program. A step is a function of a driver's `db`, and is the same for both sides.

export const SCHEMA = `
  CREATE TABLE owner (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE);
  CREATE TABLE item (
    id INTEGER PRIMARY KEY AUTOINCREMENT, owner INTEGER REFERENCES owner ON DELETE CASCADE,
    label TEXT, amount NUMERIC CHECK (amount IS NOT 13), anything
  );
  CREATE TABLE tag (name TEXT PRIMARY KEY, item REFERENCES item DEFERRABLE INITIALLY DEFERRED) WITHOUT ROWID;
  CREATE TABLE exact (n INTEGER, t TEXT) STRICT;
  CREATE TABLE word (id INTEGER PRIMARY KEY, folded TEXT COLLATE NOCASE UNIQUE, padded COLLATE RTRIM, state);
  CREATE UNIQUE INDEX active_word ON word (padded) WHERE state IS NOT NULL;
  CREATE INDEX large_amount ON item (amount, label COLLATE NOCASE) WHERE amount > 1;
  CREATE TABLE counted (id INTEGER PRIMARY KEY);
  CREATE VIEW owned AS SELECT owner.name, item.label FROM item JOIN owner ON owner.id = item.owner;
  CREATE TRIGGER veto BEFORE INSERT ON item WHEN new.label = 'veto' BEGIN SELECT RAISE(ROLLBACK, 'vetoed'); END;
  CREATE TABLE audit (id, changed);
  CREATE TRIGGER audited AFTER INSERT ON exact BEGIN INSERT INTO audit VALUES (last_insert_rowid(), NULL); END;
  CREATE TRIGGER adding INSTEAD OF INSERT ON owned BEGIN
    INSERT INTO item (owner, label) VALUES (1, new.label);
    INSERT INTO audit VALUES (last_insert_rowid(), changes());
  END;
  CREATE VIEW latest AS SELECT last_insert_rowid() AS id, changes() AS changed;
  CREATE TRIGGER tagging BEFORE INSERT ON tag BEGIN INSERT INTO audit SELECT * FROM latest; END;
  INSERT INTO owner (name) VALUES ('a'), ('b'), ('c');
`;

export const VALUES = [
  [0, 1, 2, 3, 13, -1, 1.5, 2 ** 53, 1e300, Number.NaN, Number.POSITIVE_INFINITY, null],
  [1n, 2n, 2n ** 53n + 1n, 1n - 2n ** 63n, '', 'a', 'b', '1', '1.0', 'veto', "o'é😀", 'x\0y'],
  [Buffer.from('ab'), Buffer.alloc(0), new Uint8Array([9, 8, 7]).subarray(1)],
  ['A', 'a ', 'É', 'é'],
].flat();
/** Around the sizes at which a value needs an overflow page, and leaves each fast path. */
export const LARGE_VALUES = [5_000, 16_384, 16_385, 65_537, 300_000].flatMap((length) => [
  'é😀 text,'.repeat(length).slice(0, length).toWellFormed(),
  Buffer.alloc(length, 'blob\0'),
]);
const ODD_VALUES = [undefined, true, 2n ** 64n, new Date(0), Symbol.iterator, [1], {}];

export const STATEMENTS = [
  'INSERT INTO owner (name) VALUES (?)',
  'INSERT OR IGNORE INTO owner (name) VALUES (:name)',
  'INSERT OR ROLLBACK INTO owner (name) VALUES (?)',
  "INSERT OR FAIL INTO owner (name) VALUES (?), ('a')",
  'REPLACE INTO owner (id, name) VALUES (2, @name)',
  "INSERT INTO owner (name) VALUES ($name) ON CONFLICT (name) DO UPDATE SET name = name || '+'",
  'INSERT INTO item (owner, label, amount, anything) VALUES (1, ?, ?, ?)',
  'INSERT INTO item (owner, label) VALUES (?, :label) RETURNING *',
  'INSERT INTO item (label, anything) VALUES (?1, ?1), (?2, ?2);',
  'INSERT INTO tag VALUES (?, ?)',
  'INSERT INTO exact VALUES (?, ?)',
  'INSERT INTO word (folded, padded, state) VALUES (?, ?, ?)',
  "INSERT INTO word (folded, padded, state) VALUES (?, 'a  ', 1) ON CONFLICT (padded) WHERE state IS NOT NULL DO UPDATE SET state = NULL",
  'UPDATE word SET state = ? WHERE folded >= ?',
  'SELECT * FROM word WHERE folded = ? OR padded = ? ORDER BY id',
  'SELECT folded, length(padded) FROM word ORDER BY folded DESC, id',
  'SELECT count(DISTINCT padded), count(DISTINCT padded COLLATE BINARY) FROM word',
  'SELECT id, label FROM item INDEXED BY large_amount WHERE amount > 1 ORDER BY label COLLATE NOCASE, id',
  'SELECT * FROM word ORDER BY folded COLLATE missing',
  'UPDATE item SET amount = ? WHERE id % 2 = 0',
  'UPDATE item SET anything = :v WHERE label IS NOT :v RETURNING id, typeof(anything)',
  'DELETE FROM owner WHERE id = ? AND id > 1',
  'WITH old AS (SELECT min(id) FROM item) DELETE FROM item WHERE id IN old',
  'SELECT * FROM item ORDER BY id',
  'SELECT * FROM item WHERE label = ? ORDER BY id DESC; -- by label',
  'SELECT id, label FROM item ORDER BY id LIMIT 2 OFFSET 1',
  'SELECT * FROM item JOIN owner ON owner.id = item.owner ORDER BY 1',
  'SELECT *, 1 + 1, name AS "2" FROM owned ORDER BY 1, 2',
  'SELECT name FROM owner UNION SELECT name FROM tag ORDER BY 1',
  'SELECT ? AS v, typeof(?), ? / 2, CAST(? AS TEXT)',
  'SELECT :a, @b, $a',
  'SELECT count(*), max(id) FROM item',
  'SELECT * FROM exact',
  'SELECT type, name FROM sqlite_master ORDER BY name',
  'INSERT INTO owned (label) VALUES (?)',
  'SELECT * FROM audit',
  'SELECT * FROM latest',
  'SELECT last_insert_rowid(), "changes"()',
  'INSERT INTO audit VALUES (last_insert_rowid(), changes()), (last_insert_rowid(), ?)',
  'REPLACE INTO counted VALUES (0)',
  'SELECT 9007199254740993 AS big, 1.0 AS real',
  'SELECT "missing" FROM owner',
  'SELECT * FROM extra',
  'SELECT * FROM scratch',
  'SELECT json(?)',
  'VALUES (1, ?), (2, 3)',
  'SELEC 1',
  'SELECT 1; SELECT 2',
  ' -- nothing',
  'CREATE TABLE extra (a INT, b VARCHAR(9) DEFAULT 7)',
  'INSERT INTO extra (a) VALUES (?)',
  'ALTER TABLE extra ADD COLUMN c',
  'DROP TABLE IF EXISTS extra',
  'CREATE INDEX IF NOT EXISTS by_label ON item (label)',
  'PRAGMA user_version',
  'PRAGMA user_version = 3',
  'PRAGMA table_info(item)',
  'PRAGMA foreign_keys',
  'PRAGMA journal_mode = WAL',
];
const CONTROL = [
  ['BEGIN', 'BEGIN IMMEDIATE', 'BEGIN DEFERRED', 'COMMIT', 'COMMIT', 'END', 'ROLLBACK'],
  ['ROLLBACK', 'SAVEPOINT s', 'RELEASE s', 'ROLLBACK TO s'],
].flat();
/** These seldom fail, so that a transaction with them stays on the caller's thread. */
const ROUTINE = [
  'INSERT OR IGNORE INTO owner (name) VALUES (:name)',
  'INSERT INTO item (owner, anything) VALUES (1, ?)',
  'INSERT INTO item (anything) VALUES (?), (?) RETURNING *',
  'INSERT OR IGNORE INTO word (folded, padded, state) VALUES (?, ?, ?)',
  'INSERT INTO audit VALUES (last_insert_rowid(), changes()), (total_changes() < 0, ?)',
  "INSERT INTO owned (label) VALUES ('viewed')",
  'UPDATE item SET anything = ? WHERE id % 7 = 0',
  'DELETE FROM item WHERE anything = ?',
  'SELECT * FROM item WHERE id > last_insert_rowid() - 3 ORDER BY id',
  'SELECT * FROM word WHERE folded = ? OR padded = ? ORDER BY id',
  'SELECT * FROM latest',
  'SELECT ? AS v, typeof(?), ? / 2, CAST(? AS TEXT)',
];
/** Inside a transaction these differ from SQLite, as docs/build/connections.md says. */
const OUTSIDE_TRANSACTIONS = [
  'PRAGMA foreign_keys = OFF',
  'PRAGMA foreign_keys = ON',
  'CREATE TEMP TABLE scratch AS SELECT id, name FROM owner',
  'DROP TABLE IF EXISTS scratch',
  'SELECT last_insert_rowid()',
];

export function randomOf(seed) {
  let state = seed;
  const below = (limit) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * limit);
  };
  return { below, pick: (list) => list[below(list.length)] };
}

/** `modes` are the driver's methods that switch a statement to another form of result. */
export function generator(seed, { modes, inTransaction, hasTransactions }) {
  const { below, pick } = randomOf(seed);
  const value = () => {
    const kind = below(40);
    if (kind === 0) return pick(ODD_VALUES);
    return pick(kind < 4 ? LARGE_VALUES : VALUES);
  };

  const argumentsFor = (sql) => {
    const named = sql.match(/(?<=[:@$])[a-z]+|(?<=\?)\d/g) ?? [];
    const count = (sql.match(/\?(?!\d)/g)?.length ?? 0) + (below(25) === 0 ? pick([-1, 1]) : 0);
    const anonymous = Array.from({ length: Math.max(0, count) }, value);
    const object = Object.fromEntries(named.map((name) => [name, value()]));
    if (below(25) === 0) delete object[named[0]];
    if (below(25) === 0) object.surplus = 1;
    return named.length > 0 ? [object, ...anonymous] : anonymous;
  };

  const statement = (sql = pick(below(8) === 0 ? CONTROL : STATEMENTS)) => {
    const args = argumentsFor(sql);
    const mode = below(3) === 0 ? pick(modes) : undefined;
    const isQuery = /^(SELECT|VALUES)|RETURNING/.test(sql) === below(10) > 0;
    const method = isQuery ? pick(['get', 'all', 'all', 'iterate', 'columns']) : 'run';
    const run = (db) => {
      const prepared = db.prepare(sql);
      if (mode !== undefined) prepared[mode](true);
      const result = prepared[method](...args);
      if (method !== 'iterate')
        return [prepared.reader, sql.includes('journal_mode') || prepared.readonly, result];
      try {
        return [...result];
      } finally {
        result.return();
      }
    };
    return { about: [sql, mode, method, args], run };
  };

  const script = () => {
    const sql = `${pick(STATEMENTS).replace(/ --.*/, '')};\n${pick([...CONTROL, ...STATEMENTS])}`;
    return { about: ['exec', sql], run: (db) => void db.exec(sql) };
  };

  const outside = () => {
    const sql = pick(OUTSIDE_TRANSACTIONS);
    const method = sql.startsWith('SELECT') ? 'get' : 'run';
    return { about: [sql], run: (db) => inTransaction(db) || db.prepare(sql)[method]() };
  };

  const transaction = () => {
    const steps = Array.from({ length: below(4) }, next);
    const mode = pick(['default', 'deferred', 'immediate', 'exclusive']);
    const [catches, throws] = [below(2) === 0, below(5) === 0];
    const body = (db) => {
      const results = steps.map((step) => (catches ? outcomeOf(step, db) : step.run(db)));
      if (throws) throw new Error('thrown');
      return results;
    };
    const about = [mode, { catches, throws }, steps.map((step) => step.about)];
    return { about, run: (db) => db.transaction(body)[mode](db) };
  };

  /** Routine statements between savepoints, and now and then any other statement. */
  const loop = () => {
    const exec = (sql) => ({ about: sql, run: (db) => void db.exec(sql) });
    const routine = () => statement(below(40) === 0 ? undefined : pick(ROUTINE));
    const some = () => Array.from({ length: below(8) }, routine);
    const nested = [exec('SAVEPOINT l'), ...some(), exec(pick(['RELEASE l', 'ROLLBACK TO l']))];
    const end = exec(pick(['COMMIT', 'COMMIT', 'ROLLBACK']));
    const steps = [exec('BEGIN'), ...some(), ...nested, ...some(), end];
    const about = steps.map((step) => step.about);
    return { about, run: (db) => steps.map((step) => outcomeOf(step, db)) };
  };

  function next() {
    const kind = below(22);
    if (kind >= 20) return loop();
    if (kind < 3 && hasTransactions) return transaction();
    if (kind === 3) return script();
    return kind === 4 ? outside() : statement();
  }
  return next;
}

export function outcomeOf(step, db) {
  try {
    return { result: step.run(db) };
  } catch ({ name, message, code, errcode, errstr }) {
    // A failed write can leave SQLite with the id of a row that it has undone, so both sides get a new one.
    db.exec('REPLACE INTO counted VALUES (77)');
    // The drivers name the savepoint of a nested transaction differently.
    const text = message.replace(/(?<=^no such savepoint).*/s, '');
    return { error: { name, message: text, code, errcode, errstr } };
  }
}
