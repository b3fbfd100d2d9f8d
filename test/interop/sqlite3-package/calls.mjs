// Generated calls of the package's own interface.
import { compare } from './compare.mjs';

const SCHEMA = `PRAGMA synchronous = OFF;
  CREATE TABLE shop (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE, extra);
  CREATE TABLE item (id INTEGER PRIMARY KEY, shop INTEGER NOT NULL REFERENCES shop ON DELETE CASCADE, price CHECK (price IS NOT -1));
  CREATE TABLE log (entry);
  CREATE TRIGGER logs AFTER INSERT ON item BEGIN INSERT INTO log VALUES (new.id); INSERT INTO log VALUES (';'); END;
  INSERT INTO shop (name) VALUES ('first'), ('second'), ('third')`;

const VALUES = [
  1,
  2,
  3,
  4,
  0,
  -1,
  2.5,
  2 ** 31 - 1,
  Number.NaN,
  true,
  false,
  null,
  undefined,
  'a',
  'b',
  '',
  "it's; so",
  'Zoë 🦆',
  'nul\0inside',
  '7',
  /a+/g,
  new Date(Number.NaN),
  Buffer.from([0, 255]),
  Buffer.alloc(0),
  new Uint8Array([1, 2, 3]).subarray(1),
];

/** Values that are bound as in the package only with `driverDefaults`. */
const NUMBERS = [
  2 ** 31,
  -(2 ** 31),
  -(2 ** 31) - 1,
  1.7e12,
  2 ** 53,
  new Date(5),
  new Date(1.7e12),
];

/** `#` stands for a placeholder. */
const INSERTS = [
  'INSERT INTO shop (name, extra) VALUES (#, #)',
  'INSERT INTO shop (id, extra) VALUES (#, #)',
  'INSERT INTO shop (extra) VALUES (#), (#), (#)',
  'INSERT OR IGNORE INTO shop (name) VALUES (#), (#)',
  'REPLACE INTO shop (name, extra) VALUES (#, #)',
  'INSERT INTO item (shop, price) VALUES (#, #)',
  'INSERT INTO item (shop, price) SELECT id, # FROM shop ORDER BY id LIMIT 2',
];
const CHANGES = [
  'UPDATE shop SET extra = # WHERE id > #',
  'UPDATE shop SET name = # WHERE id = #',
  "INSERT INTO shop (name) VALUES (#) ON CONFLICT DO UPDATE SET extra = 'again'",
  'DELETE FROM shop WHERE id = #',
  'UPDATE "shop" SET "extra" = "quoted" WHERE "id" = #',
  'DELETE FROM item WHERE price = #',
];
const QUERIES = [
  'SELECT * FROM shop WHERE id > # ORDER BY id',
  'SELECT id, name FROM shop WHERE name IS NOT # ORDER BY id',
  'SELECT shop.id, item.id, price FROM shop JOIN item ON shop = shop.id ORDER BY 1, 2',
  'SELECT 7 AS "0", # AS length, typeof(#) AS type',
  "SELECT 'a;b' AS text, # AS value",
  'SELECT 1 AS one, json(#) AS parsed',
  'PRAGMA table_info(item)',
  'SELECT name FROM shop UNION SELECT # ORDER BY 1 DESC',
  'VALUES (#), (2)',
  'SELECT CAST(# AS TEXT) AS text, # / 7 AS part',
  'SELECT type, name FROM sqlite_master ORDER BY rowid',
  'SELECT "name", "no column", "id" || "s" FROM shop WHERE name IS NOT "first" ORDER BY id',
];
const INVALID = ['SELECT * FROM missing', 'SELEC 1', 'INSERT INTO shop (missing) VALUES (1)'];
const CONTROL = [
  'BEGIN',
  'begin immediate transaction',
  'COMMIT',
  'END',
  'ROLLBACK',
  'SAVEPOINT one',
  'RELEASE one',
  'ROLLBACK TO one',
];
const BEFORE = ['', '', '', '  ', '-- why; not\n', '/* ; */ ', ';'];
const AFTER = [
  '',
  '',
  ';',
  '; -- done',
  '; DELETE FROM item',
  '; not SQL at all',
  '; SELECT ?, $x',
];

/** Returns SQL with placeholders of one style, and a function that draws arguments for them, mostly as many as fit. */
function statementOf({ pick, below, flip, values: pool }, template) {
  const sign = pick(['?', '?', '$', ':', '@', 'numbered']);
  const names = [];
  const text = template.replaceAll('#', () => {
    const number = names.length + 1;
    names.push(sign === '?' || sign === 'numbered' ? number : `${sign}p${number}`);
    if (sign === 'numbered') return `?${number}`;
    return sign === '?' ? '?' : names.at(-1);
  });
  const draw = () => {
    const count = Math.max(0, names.length + (below(8) === 0 ? pick([-1, 1]) : 0));
    const values = Array.from({ length: count }, () => (flip() ? 1 + below(4) : pick(pool)));
    const named = Object.fromEntries(values.map((value, i) => [names[i] ?? '$other', value]));
    return pick([values, [values], [named], [values, undefined]]);
  };
  return { sql: `${pick(BEFORE)}${text}${pick(AFTER)}`, draw, count: names.length };
}

/** Messages are compared where SQLite writes them. Those about parameters and finalized statements are the driver's. */
function failure({ code, errno, message }) {
  return { error: code, errno, message: code === 'SQLITE_RANGE' ? '' : message };
}

/** Calls a method with a callback, and returns what that gets. `counters` names the properties of `this` to compare. */
function outcomeOf(target, method, args, counters = [], db = target) {
  return new Promise((resolve) => {
    const rows = [];
    const done = function (error, answer) {
      if (error) return resolve(failure(error));
      // The package leaves the id of an earlier statement in `lastID` if this one inserted nothing.
      const told = counters.filter((name) => name === 'changes' || this.changes > 0);
      resolve({
        answer,
        rows,
        // The package calls the callback of `map` without a `this`.
        self: method === 'map' ? undefined : this.constructor.name,
        counters: told.map((name) => this[name]),
      });
    };
    if (method !== 'each') return target[method](...args, done);
    const onRow = (error, row) => (error ? resolve(failure(error)) : rows.push(row));
    // The package may call the last callback before it reports an error to the first. `exec` waits for both.
    target.each(...args, onRow, function (error, count) {
      db.exec('', () => done.call(this, error, count));
    });
  });
}

/** Draws a statement, with the methods that may run it and the counters that it sets. */
function anyStatement(choices) {
  const reading = ['get', 'all', 'each', 'map'];
  const [templates, methods, counters] = choices.pick([
    [INSERTS, ['run', 'run', 'run', 'all', 'get'], ['lastID', 'changes']],
    [INSERTS, ['run'], ['lastID', 'changes']],
    [CHANGES, ['run'], ['changes']],
    [QUERIES, reading, []],
    [QUERIES, [...reading, 'run'], []],
  ]);
  const countersOf = (method) => (method === 'run' ? counters : []);
  return { ...statementOf(choices, choices.pick(templates)), methods, countersOf };
}

const STEPS = {
  async direct(db, choices, note) {
    const { sql, draw, methods, countersOf } = anyStatement(choices);
    const [method, args] = [choices.pick(methods), draw()];
    note([method, sql, args], await outcomeOf(db, method, [sql, ...args], countersOf(method)));
  },
  async invalid(db, { pick }, note) {
    const [method, sql] = [pick(['run', 'get', 'all', 'each', 'prepare', 'exec']), pick(INVALID)];
    note([method, sql], await outcomeOf(db, method, [sql]));
  },
  async control(db, { pick }, note) {
    const sql = `${pick(BEFORE)}${pick(CONTROL)}${pick(AFTER)}`;
    note(sql, await outcomeOf(db, 'run', [sql]));
  },
  async script(db, { pick, some, below }, note) {
    const templates = [...INSERTS, ...CHANGES, ...QUERIES, ...CONTROL, INVALID[0]];
    const sql = some(4, () => pick(templates).replaceAll('#', () => below(5))).join(';\n');
    note(sql, await outcomeOf(db, 'exec', [sql]));
  },
  async prepared(db, choices, note) {
    const { sql, draw, count, methods, countersOf } = anyStatement(choices);
    const statement = db.prepare(sql);
    for (const method of choices.some(6, () => choices.pick([...methods, 'bind', 'reset']))) {
      // In the package, a `bind` of no values reports the status of the call before it.
      if (method === 'bind' && count === 0) continue;
      const bound = method === 'bind' ? Array.from({ length: count }, () => choices.below(5)) : [];
      const args = method === 'bind' || method === 'reset' || choices.flip() ? bound : draw();
      const outcome = await outcomeOf(statement, method, args, countersOf(method), db);
      note([statement.sql, method, args], outcome);
      // After a failure, the package's statement may keep some of the parameters.
      if (outcome.error !== undefined) break;
    }
    await new Promise((resolve) => statement.finalize(resolve));
    note('after finalize', await outcomeOf(statement, 'all', []));
  },
  async serialized(db, choices, note) {
    const calls = choices.some(4, () => statementOf(choices, choices.pick(INSERTS)));
    let outcomes;
    db.serialize(() => {
      outcomes = calls.map(({ sql, draw }) =>
        outcomeOf(db, 'run', [sql, ...draw()], ['lastID', 'changes']),
      );
    });
    note(
      calls.map(({ sql }) => sql),
      await Promise.all(outcomes),
    );
  },
};

await compare('calls', async (module, storage, random, driverDefaults) => {
  const choices = {
    ...random,
    values: driverDefaults ? [...VALUES, ...NUMBERS, ...NUMBERS] : VALUES,
  };
  const transcript = [];
  const note = (step, outcome) => transcript.push({ step, outcome });
  const events = [];
  const db = new module.Database(storage);
  db.on('open', () => events.push('open')).on('close', () => events.push('close'));
  db.configure('busyTimeout', 100);
  if (!driverDefaults) await outcomeOf(db, 'exec', ['PRAGMA foreign_keys = ON']);
  note('schema', await outcomeOf(db, 'exec', [SCHEMA]));
  const steps = [STEPS.direct, STEPS.direct, ...Object.values(STEPS)];
  for (let i = 0; i < 40; i++) await choices.pick(steps)(db, choices, note);
  for (const table of ['shop', 'item', 'log']) {
    note(table, await outcomeOf(db, 'all', [`SELECT * FROM ${table} ORDER BY rowid`]));
  }
  note('close', await outcomeOf(db, 'close', []));
  note('after close', await outcomeOf(db, 'get', ['SELECT 1']));
  note('events', [...events, db.filename]);
  return transcript;
});
