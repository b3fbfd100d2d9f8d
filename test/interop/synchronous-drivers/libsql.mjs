// node libsql.mjs PREFIX SEEDS: makes generated calls of @libsql/client and of libsql itself, and prints each outcome.
import { createHash } from 'node:crypto';
import process from 'node:process';
import { inspect } from 'node:util';
import { createClient } from '@libsql/client';
import Database from 'libsql';
import { LARGE_VALUES, randomOf, SCHEMA, STATEMENTS, VALUES } from './generator.mjs';

const STEPS = 40;
/** libSQL cuts a string at a NUL when it reads one, and its older SQLite turns a float into text with 15 digits. */
const SAME = VALUES.filter((value) => value !== 'x\0y' && value !== 2 ** 53);
const FINITE = SAME.filter((value) => typeof value !== 'number' || Number.isFinite(value));
/** The client converts or refuses these. */
const CONVERTED = [true, false, new Date(86_400_000), new ArrayBuffer(3), undefined, 2n ** 64n];
const ODD = [
  Number.NaN,
  Number.POSITIVE_INFINITY,
  Float32Array.of(1.5, 2),
  Uint16Array.of(1),
  {},
  -(2n ** 63n) - 1n,
  2n ** 63n - 1n,
];
/** The versions of SQLite in libSQL and Quorate word these differently. */
const VERSIONED = /"missing"|json\(|AS TEXT|nothing/;
const SQL = [
  ...STATEMENTS.filter((sql) => !VERSIONED.test(sql)),
  'SELECT :a, ?3, @a, typeof(?1)',
  "SELECT x'00ff' AS b, x'' AS empty, 1 AS b, -9223372036854775808 AS least",
  'PRAGMA busy_timeout = 5000',
  'PRAGMA busy_timeout',
  'PRAGMA synchronous = OFF',
  'PRAGMA cache_size = -16000',
  'PRAGMA temp_store = MEMORY',
  'PRAGMA foreign_key_list(item)',
  "SELECT name, type FROM pragma_table_info('item')",
];
/** libSQL has no names for some extended codes. */
const UNNAMED = {
  UNKNOWN_SQLITE_ERROR_257: 'SQLITE_ERROR_MISSING_COLLSEQ',
  UNKNOWN_SQLITE_ERROR_3091: 'SQLITE_CONSTRAINT_DATATYPE',
};
const MODES = ['write', 'read', 'deferred'];

const [prefix, seeds] = process.argv.slice(2);

/** Pragmas that change the file's settings fail in a transaction only in SQLite. */
const fitsTransaction = (sql) => !/journal_mode|synchronous|temp_store/.test(sql);
/** In a script and after run(), libSQL leaves such a statement unfinished, and keeps its locks. */
const hasRows = (sql) => /^(SELECT|VALUES|PRAGMA)|RETURNING/.test(sql);
const SCRIPTED = SQL.filter((sql) => !hasRows(sql));

/** libSQL binds NULL for a key that has its prefix. test/process/client/values.test.ts shows that Quorate binds the value. */
function withBareKeys(args) {
  if (Array.isArray(args)) return args;
  const bare = Object.entries(args).map(([key, value]) => [key.replace(/^[:@$?]/, ''), value]);
  return Object.fromEntries(bare);
}

function generator(seed) {
  const { below, pick } = randomOf(seed);
  const several = (make) => Array.from({ length: below(4) }, make);

  const argumentsFor = (sql, special) => {
    const value = () => pick([special, ODD, LARGE_VALUES][below(40)] ?? FINITE);
    const names = sql.match(/[:@$][a-z]+|\?\d?/g) ?? [];
    // libSQL aborts the process if an object meets a parameter without a name.
    if (/\?(?![12])/.test(sql) || below(3) === 0)
      return Array.from({ length: names.length + pick([0, 0, 0, 0, 0, -1, 1]) }, value);
    const keys = [...names, ':surplus'].filter(() => below(10) > 0);
    return Object.fromEntries(keys.map((key) => [key.slice(below(4) === 0 ? 0 : 1), value()]));
  };
  const statementOf = (sql) =>
    below(12) === 0 ? sql : { sql, args: argumentsFor(sql, CONVERTED) };
  const nested = () => pick(SQL.filter(fitsTransaction));
  const statements = () => several(() => statementOf(nested()));
  const script = () => several(() => `${pick(SCRIPTED)};\n`).join('');

  const call = (method, ...args) => ({ about: [method, args], run: (on) => on[method](...args) });
  const inTransaction = () =>
    pick([
      () => call('execute', statementOf(nested())),
      () => call('execute', statementOf(nested())),
      () => call('batch', statements()),
      () => call('executeMultiple', script()),
    ])();

  const transaction = () => {
    const mode = pick(MODES);
    const steps = [
      ...several(inTransaction),
      call(pick(['commit', 'commit', 'rollback', 'close'])),
    ];
    const run = async (client) => {
      const open = await client.transaction(mode);
      const outcomes = [];
      for (const step of steps) outcomes.push(await outcomeOf(step, open), open.closed);
      return outcomes;
    };
    return { about: [mode, steps.map(({ about }) => about)], run };
  };

  const direct = () => {
    const sql = pick(SQL);
    const args = withBareKeys(argumentsFor(sql, [undefined]));
    const mode = pick(['raw', 'pluck', 'safeIntegers', undefined]);
    const method = pick(['get', 'all', 'iterate', 'columns', hasRows(sql) ? 'all' : 'run']);
    // If a statement has rolled back, libSQL's transaction() hides its error behind that of a second ROLLBACK.
    const mayRollBack = /OR ROLLBACK|INTO (item|owned)/.test(sql);
    const isWrapped = below(4) === 0 && fitsTransaction(sql) && !mayRollBack;
    const work = (db) => {
      const statement = db.prepare(sql);
      if (mode !== undefined) statement[mode]();
      const result = statement[method](args);
      return [statement.reader, db.inTransaction, method === 'iterate' ? [...result] : result];
    };
    const run = (db) => (isWrapped ? db.transaction(work).immediate(db) : work(db));
    return { about: [sql, mode, method, args, { isWrapped }], run, isDirect: true };
  };

  return () =>
    pick([
      () => call('execute', statementOf(pick(SQL))),
      () => call('execute', statementOf(pick(SQL))),
      () => call('batch', statements(), pick(MODES)),
      () => call('migrate', statements()),
      () => call('executeMultiple', script()),
      transaction,
      direct,
      direct,
    ])();
}

async function outcomeOf(step, on) {
  try {
    return { result: await step.run(on) };
  } catch ({ name, message, code, extendedCode, rawCode, statementIndex }) {
    // A failed write can leave SQLite with the id of a row that it has undone, so both sides get a new one.
    const reset = 'REPLACE INTO counted VALUES (77)';
    if (step.isDirect) on.exec(reset);
    else if (!on.closed) await on.execute(reset);
    const codes = [code, extendedCode].map((each) => UNNAMED[each] ?? each);
    return { error: { name, message, codes, rawCode, statementIndex } };
  }
}

/** Returns all own properties of a value, with blobs and long strings hashed, and without durations. */
function summaryOf(value) {
  const hashed = (content) => createHash('sha1').update(content).digest('hex');
  if (typeof value === 'string' && value.length > 500) return hashed(value);
  if (Object(value) !== value || value instanceof Date) return value;
  if (Array.isArray(value)) return value.map(summaryOf);
  if (value instanceof ArrayBuffer || ArrayBuffer.isView(value))
    return `${value.constructor.name} ${hashed(new Uint8Array(value))}`;
  const entryOf = (key) => [key, key === 'duration' ? typeof value[key] : summaryOf(value[key])];
  return Object.fromEntries(Object.getOwnPropertyNames(value).map(entryOf));
}

const lineOf = (value) =>
  inspect(summaryOf(value), { depth: 9, breakLength: Infinity, compact: true });

for (let seed = 1; seed <= Number(seeds); seed++) {
  const intMode = ['number', 'bigint', 'string'][seed % 3];
  const client = createClient({ url: `file:${prefix}-client-${seed}.db`, intMode });
  const db = new Database(`${prefix}-direct-${seed}.db`);
  const setUp = `PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF; ${SCHEMA}`;
  await client.executeMultiple(setUp);
  db.exec(setUp);
  const next = generator(Math.imul(seed, 2_654_435_761));
  for (let number = 0; number < STEPS; number++) {
    const step = next();
    const outcome = await outcomeOf(step, step.isDirect ? db : client);
    console.log(`seed ${seed}, step ${number}: ${lineOf(step.about)} => ${lineOf(outcome)}`);
  }
  client.close();
  db.close();
}
