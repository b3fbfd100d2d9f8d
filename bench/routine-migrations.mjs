// Measures how long a routine migration pauses the writes of the running release on three nodes, and what a history costs a
// new database: `npm run bench -- routine [--prisma DIR]`. Needs Linux. Exits with 1 if a write fails.
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { connect, defineMigrations, migrationsFromFolder, sqlMigration } from 'quorate';
import { quoteIdentifier } from '../src/common/sql/index.ts';
import { freeAddress } from '../test/support/launch/free-port.js';
import { migrationsOf, times } from './everyday/inputs.ts';
import { median } from './load/figures.ts';
import { busiestThread, milliseconds, whileWriting } from './load/writer-pauses.mjs';
import { describeHost, startNode } from './servers/command-node.mjs';
import { installEngine } from './servers/peer-packages.ts';

const { values } = parseArgs({
  options: {
    tables: { type: 'string', default: '3,150,1000' },
    /** A folder of Prisma's migrations. Each of its tables gets `--rows` rows. */
    prisma: { type: 'string' },
    rows: { type: 'string', default: '1000' },
    histories: { type: 'string', default: '75,300' },
    rounds: { type: 'string', default: '3' },
  },
});
const ROUNDS = Number(values.rounds);
const WRITE_GAP_MS = 2;
const BUSY_WRITE = `CREATE TABLE busy AS
  WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 3e6) SELECT max(i) FROM s`;

const numbersIn = (list) => list.split(',').filter(Boolean).map(Number);

const COLUMNS = ['id', 'owner', 'slug', 'title', 'email', 'state', 'data', 'createdAt'];
const table = (name, parent, more = []) => `CREATE TABLE ${name} (
  id INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT, owner INTEGER, slug TEXT, title TEXT, email TEXT,
  state TEXT NOT NULL DEFAULT 'new', data JSONB, createdAt DATETIME,
  ${more.map((column) => `${column} BOOLEAN NOT NULL DEFAULT false,`).join(' ')}
  FOREIGN KEY (owner) REFERENCES ${parent} (id) ON DELETE CASCADE);`;
const indexes = (name) =>
  `CREATE UNIQUE INDEX ${name}_slug ON ${name} (slug); CREATE INDEX ${name}_owner ON ${name} (owner);`;
const schemaOf = (count) =>
  times(count, (i) => table(`model${i}`, `model${i >> 1}`) + indexes(`model${i}`)).join('\n');

/** The SQL of each kind of migration in a round. The rebuild is written as Prisma writes it. */
const KINDS = {
  'ADD COLUMN': (round) => `ALTER TABLE model2 ADD COLUMN locale${round} TEXT`,
  'CREATE TABLE': (round) => table(`added${round}`, 'model0') + indexes(`added${round}`),
  'CREATE INDEX': (round) => `CREATE INDEX model2_email${round} ON model2 (email)`,
  rebuild(round) {
    const flags = times(round + 1, (i) => `flag${i}`);
    const copied = [...COLUMNS, ...flags.slice(0, -1)].join(', ');
    return `PRAGMA defer_foreign_keys = ON; PRAGMA foreign_keys = OFF; ${table('new_model1', 'model0', flags)}
      INSERT INTO new_model1 (${copied}) SELECT ${copied} FROM model1;
      DROP TABLE model1; ALTER TABLE new_model1 RENAME TO model1; ${indexes('model1')}
      PRAGMA foreign_keys = ON; PRAGMA defer_foreign_keys = OFF;`;
  },
};

const root = mkdtempSync(join(tmpdir(), 'quorate-bench-routine-'));
const servers = await Promise.all(times(3, freeAddress));
const nodes = [];
try {
  for (const [i, address] of servers.entries()) {
    const place = ['--dir', join(root, `node-${i}`), '--address', address];
    nodes.push(await startNode(...place, '--peers', servers.slice(0, i + 1).join()));
  }
  console.log(describeHost());
  await printPauses();
  await printReplays();
} finally {
  await Promise.all(nodes.map((node) => node.kill()));
  rmSync(root, { recursive: true, force: true });
}

async function printPauses() {
  await using probe = connect({ servers, database: 'probe' });
  // The first node has bootstrapped the cluster, and leads it.
  const sqlThread = await busiestThread(nodes[0], () => probe.execute(BUSY_WRITE));
  await measurePauses({ database: 'warm-up', tables: 3, sqlThread });
  printHeader(['schema', ...Object.keys(KINDS), 'slowest write', 'failed writes']);
  for (const tables of numbersIn(values.tables)) {
    const cells = await measurePauses({ database: `tables-${tables}`, tables, sqlThread });
    printRow([`${tables.toLocaleString('en')} empty tables`, ...cells]);
  }
  const { prisma, rows } = values;
  if (prisma !== undefined) {
    const cells = await measurePauses({ database: 'prisma', tables: 3, prisma, sqlThread });
    printRow([`${basename(prisma)}, ${rows} rows in each table`, ...cells]);
  }
  const { address } = await probe.cluster.leader();
  if (address !== servers[0]) throw new Error('the leader has changed, so run this again');
}

/** Deploys one release for each kind and round, while the previous one writes. Returns the cells of a row. */
async function measurePauses({ database, tables, prisma, sqlThread }) {
  const folder = join(root, database);
  if (prisma !== undefined) cpSync(prisma, folder, { recursive: true });
  let releases = 0;
  async function release(sql) {
    const migration = join(folder, `${29_990_101_000_000 + ++releases}_step`);
    mkdirSync(migration, { recursive: true });
    writeFileSync(join(migration, 'migration.sql'), sql);
    const migrations = await migrationsFromFolder(folder, { format: 'prisma' });
    return connect({ servers, database, schema: { migrations } });
  }

  let running = await release(schemaOf(tables));
  await running.schema.ready();
  if (prisma !== undefined) await fillTables(database);
  const write = () => running.execute("INSERT INTO model0 (title) VALUES ('a title')");
  const all = [];
  const pauses = [];
  for (const sqlOf of Object.values(KINDS)) {
    for (let round = 0; round < ROUNDS; round++) {
      await write();
      let next;
      const writes = await whileWriting({ write, gapMs: WRITE_GAP_MS, sqlThread }, async () => {
        next = await release(sqlOf(round));
        await next.schema.ready();
      });
      all.push(writes);
      await running.close();
      running = next;
    }
    pauses.push(median(all.slice(-ROUNDS).map(({ pauseMs }) => pauseMs)));
  }
  await running.close();
  const total = (name) => all.reduce((sum, writes) => sum + writes[name], 0);
  if (total('failed') > 0) process.exitCode = 1;
  return [
    ...pauses.map(milliseconds),
    milliseconds(Math.max(...all.map(({ slowestMs }) => slowestMs))),
    `${total('failed')} of ${(total('failed') + total('acknowledged')).toLocaleString('en')}`,
  ];
}

/** Row N has the value N in every column, which satisfies all unique and foreign keys. */
async function fillTables(name) {
  // If the release sent these statements, no column could be added while it runs.
  await using database = connect({ servers, database: name });
  const tables = await database.query(`SELECT name FROM pragma_table_list WHERE schema = 'main'
    AND type = 'table' AND name NOT GLOB 'sqlite_*' AND name NOT GLOB '__quorate_*'`);
  const inserts = [];
  for (const { name: table } of tables) {
    const columns = await database.query('SELECT 1 FROM pragma_table_info(?)', [table]);
    inserts.push(`WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < ${Number(values.rows)})
      INSERT OR IGNORE INTO ${quoteIdentifier(table)} SELECT ${columns.map(() => 'i').join()} FROM s`);
  }
  await database.batch(['PRAGMA defer_foreign_keys = ON', ...inserts]);
}

async function printReplays() {
  const installed = join(await installEngine('better-sqlite3'), 'index.js');
  const Native = createRequire(installed)('better-sqlite3');
  printHeader(['migrations', 'leader, CPU', 'all nodes and the client', 'time', 'better-sqlite3']);
  let databases = 0;
  for (const count of numbersIn(values.histories)) {
    const files = migrationsOf(count);
    const ours = [];
    const native = [];
    for (let round = 0; round < ROUNDS; round++) {
      const database = `replay-${++databases}`;
      ours.push(await costOf(() => replay(database, files)));
      native.push(await costOf(() => replayNatively(new Native(join(root, database)), files)));
    }
    const of = (costs, name) => milliseconds(median(costs.map((cost) => cost[name])));
    printRow([count, of(ours, 'leader'), of(ours, 'all'), of(ours, 'time'), of(native, 'own')]);
  }
}

async function replay(database, files) {
  const entries = files.map(([name, sql]) => sqlMigration(name, sql));
  const migrations = defineMigrations({ entries });
  await using release = connect({ servers, database, schema: { migrations } });
  await release.schema.ready();
}

function replayNatively(database, files) {
  database.exec(
    'PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; CREATE TABLE history (name)',
  );
  for (const [name, sql] of files)
    database.exec(`BEGIN; ${sql} INSERT INTO history VALUES ('${name}'); COMMIT`);
  database.close();
}

/** Returns the milliseconds that `work` takes: in wall time, and in CPU time of the leader, this process, and all processes. */
async function costOf(work) {
  const [began, usage, before] = [
    performance.now(),
    process.cpuUsage(),
    nodes.map((node) => node.cpuMs()),
  ];
  await work();
  const { user, system } = process.cpuUsage(usage);
  const own = (user + system) / 1_000;
  const used = nodes.map((node, i) => node.cpuMs() - before[i]);
  const all = used.reduce((sum, ms) => sum + ms, own);
  return { time: performance.now() - began, leader: used[0], own, all };
}

function printHeader(titles) {
  console.log('');
  printRow(titles);
  printRow(titles.map(() => '---'));
}

function printRow(cells) {
  console.log(`| ${cells.join(' | ')} |`);
}
