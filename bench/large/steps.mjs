// The steps of the benchmark, in their order. Each leaves three running voters, and can be repeated on the same data.
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { getPriority } from 'node:os';
import { dirname } from 'node:path';
import process from 'node:process';
import { sqlMigration } from 'quorate';
import { PROGRAM, Program, showErrors } from '../../test/support/launch/program.js';
import { clientFlags, PRODUCTION, SECRET_FILES } from '../../test/support/launch/settings.js';
import { busiestThread, milliseconds, whileWriting } from '../load/writer-pauses.mjs';
import { deploy } from '../servers/deploy.mjs';
import { MEMBERS, PATIENT, until } from './cluster.mjs';
import { gigabytes, measure, usedBytes } from './meter.mjs';
import { addBatch, randomCalls, SCHEMA, sizeBytes } from './shop.mjs';

const CLIENTS = 16;
const CALLS = 2_000;
/** Few enough that the statement is no pause for others. */
const UPDATED_ROWS = 32;
/** A backup has begun when its destination holds this much. */
const BEGUN_BYTES = 1e6;
const WRITE_GAP_MS = 25;
/** Low enough that the index is built online at every size. */
const INDEX_STALL_MS = 200;
/** Keeps the SQL thread busy, and changes nothing. */
const BUSY_WRITE = `DELETE FROM customers WHERE id =
  (WITH RECURSIVE s(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM s WHERE i < 5e5) SELECT -max(i) FROM s)`;
const FIRST_MIGRATION = sqlMigration('shop', SCHEMA);

export const STEPS = {
  load,
  reads,
  writes,
  checkpoint,
  restart,
  failover,
  join,
  index,
  analyze,
  backup,
  restore,
};

async function load(cluster, targetBytes) {
  const { db } = cluster;
  await deploy(cluster.options, [FIRST_MIGRATION]);
  await measure(cluster, 'load', async (show) => {
    const before = await sizeBytes(db);
    let bytes = before;
    while (bytes < targetBytes) {
      await retried(() => addBatch(db, PATIENT));
      bytes = await sizeBytes(db);
      show(`${gigabytes(bytes)} of ${gigabytes(targetBytes)}`);
    }
    await cluster.caughtUp();
    const { orders } = await db.first('SELECT max(id) AS orders FROM orders');
    return `from ${gigabytes(before)} to ${gigabytes(bytes)}, ${count(orders)} orders`;
  });
  await settle(cluster);
}

async function reads(cluster) {
  const { read } = await randomCalls(cluster.db);
  await measure(cluster, `${count(CALLS)} reads`, () => repeat(CALLS, read));
}

async function writes(cluster) {
  const { write } = await randomCalls(cluster.db);
  await measure(cluster, `${count(CALLS)} writes`, () => repeat(CALLS, write));
}

/** Writes go on until the leader has completed two checkpoints, so that they meet one from its beginning. */
async function checkpoint(cluster) {
  const { write } = await randomCalls(cluster.db);
  const leader = await cluster.leader();
  const measureBesideWriter = await prepareWriter(cluster);
  await measureBesideWriter('writes until the second checkpoint', async (show) => {
    const seen = new Set([cluster.checkpointOf(leader)]);
    let rows = 0;
    while (seen.size <= 2) {
      await retried(() => write(UPDATED_ROWS));
      rows += UPDATED_ROWS;
      seen.add(cluster.checkpointOf(leader));
      show(`${count(rows)} rows, ${seen.size - 1} checkpoints`);
    }
    return `${count(rows)} rows`;
  });
}

async function restart(cluster) {
  const { write } = await randomCalls(cluster.db);
  for (const signal of ['SIGKILL', 'SIGTERM']) {
    await repeat(CALLS / 4, write);
    await cluster.killAll(signal);
    await measure(cluster, `restart of all nodes after ${signal}`, async () => {
      await cluster.startAll();
      await retried(write);
      await cluster.caughtUp();
    });
  }
}

async function failover(cluster) {
  const { write } = await randomCalls(cluster.db);
  await repeat(CALLS / 4, write);
  const leader = await cluster.leader();
  await measure(cluster, 'failover', async () => {
    await cluster.kill(leader);
    await retried(write);
  });
  await cluster.start(leader);
  await cluster.caughtUp();
}

async function join(cluster) {
  const member = ((await cluster.leader()) + 1) % MEMBERS.length;
  await cluster.wipe(member);
  const measureBesideWriter = await prepareWriter(cluster);
  await measureBesideWriter('a wiped member joins', async () => {
    await cluster.start(member);
    await cluster.caughtUp();
    return `snapshots received: ${(await cluster.status(member)).counters.snapshotsInstalled}`;
  });
  await settle(cluster);
}

/** Each run adds another index, since a migration runs only once. */
async function index(cluster) {
  const sql = "SELECT count(*) AS earlier FROM sqlite_schema WHERE name GLOB 'orders_reference_*'";
  const { earlier } = await cluster.db.first(sql);
  const indexes = Array.from({ length: earlier + 1 }, (_, i) => {
    const name = `orders_reference_${i + 1}`;
    return sqlMigration(name, `CREATE INDEX ${name} ON orders (reference)`, {
      stallMs: INDEX_STALL_MS,
    });
  });
  const measureBesideWriter = await prepareWriter(cluster);
  await measureBesideWriter('online index', async (show) => {
    const batches = await deploy(cluster.options, [FIRST_MIGRATION, ...indexes], (done) =>
      show(`${count(done)} batches`),
    );
    return `${count(batches)} batches`;
  });
  await settle(cluster);
}

/** The leader begins about 5 s after its election, so the row includes most of that wait. */
async function analyze(cluster) {
  const { db } = cluster;
  await cluster.runWith([]);
  await cluster.admin.execute('DROP TABLE IF EXISTS sqlite_stat1');
  await cluster.runWith(['--auto-analyze', 'on']);
  const measureBesideWriter = await prepareWriter(cluster);
  const table = "SELECT 1 FROM sqlite_schema WHERE name = 'sqlite_stat1'";
  const missing = `SELECT 1 FROM pragma_index_list('orders')
    WHERE name NOT IN (SELECT idx FROM sqlite_stat1 WHERE tbl = 'orders')`;
  const isDone = async () => (await db.first(table)) && !(await db.first(missing));
  await measureBesideWriter('first automatic ANALYZE', () => until(isDone));
}

async function backup(cluster) {
  await cluster.runWith([]);
  // Without the destination's parent, the nodes cannot begin before the measurement does.
  const parent = dirname(cluster.backups);
  rmSync(parent, { recursive: true, force: true });
  await cluster.runWith(cluster.backupFlags);
  const measureBesideWriter = await prepareWriter(cluster);
  mkdirSync(parent);
  await until(() => usedBytes(parent) > BEGUN_BYTES);
  const isMade = () => cluster.nodes.some((node) => node.log().includes('backup made'));
  const isCopied = () => isMade() || cluster.nodes.some(isChecking);
  await measureBesideWriter('backup', () => until(isCopied));
  await measureBesideWriter('check of the backup', () => until(isMade));
}

/** A node checks its backup on a thread with a lower priority than its others. */
function isChecking({ pid }) {
  const isLower = (thread) => {
    try {
      return getPriority(Number(thread)) > getPriority(pid);
    } catch {
      // The thread has just ended.
      return false;
    }
  };
  return readdirSync(`/proc/${pid}/task`).some(isLower);
}

/** Undoes a wrong DELETE in the running cluster, with the backup of the step before. */
async function restore(cluster) {
  const { db } = cluster;
  await cluster.runWith(cluster.backupFlags);
  const { write } = await randomCalls(db);
  const newest = 'FROM orders WHERE id > (SELECT max(id) - 10000 FROM orders)';
  const fingerprint = async () =>
    JSON.stringify(await db.first(`SELECT max(id), sum(total_cents) ${newest}`));
  await repeat(CALLS / 4, write);
  const expected = await fingerprint();
  const at = Date.now();
  await until(() => Date.now() > at);
  await db.execute(`DELETE ${newest}`);
  const deletedAt = Date.now();
  await until(async () => {
    const reports = await Promise.all(MEMBERS.map((member) => cluster.status(member)));
    return reports.some((report) => report.backup?.loggedTo > deletedAt);
  });
  await measure(cluster, 'restore to a point in time', async () => {
    const words = [
      'restore',
      '-s',
      cluster.servers.join(),
      ...clientFlags(PRODUCTION),
      '--only',
      'app',
    ];
    const source = [
      '--backup-key-file',
      SECRET_FILES.encryptionKey,
      '--at',
      new Date(at).toISOString(),
      cluster.backups,
    ];
    const options = { env: { TMPDIR: cluster.dir }, onOutput: showErrors };
    const { code } = await new Program([process.execPath, PROGRAM, ...words, ...source], options)
      .finished;
    if (code !== 0) throw new Error(`quorate restore has exited with ${code}`);
    await cluster.caughtUp();
    if ((await fingerprint()) !== expected) throw new Error('the restored orders differ');
  });
}

/**
 * Returns a function like `measure`, during which one client changes an order every few milliseconds. Its rows have that
 * client's longest pause.
 */
async function prepareWriter(cluster) {
  const { db } = cluster;
  const { write } = await randomCalls(db);
  const leader = await cluster.leader();
  const keepBusy = () => retried(() => db.execute(BUSY_WRITE));
  const sqlThread = await busiestThread(cluster.nodes[leader], keepBusy);
  const besideWriter = async (work) => {
    const { term } = await cluster.status(leader);
    let notes;
    const writer = await whileWriting({ write, gapMs: WRITE_GAP_MS, sqlThread }, async () => {
      notes = await work();
    });
    const elections = (await cluster.status(leader)).term - term;
    return [
      notes,
      `longest pause ${milliseconds(writer.pauseMs)} of CPU, slowest write ${milliseconds(writer.slowestMs)}`,
      `${writer.failed} of ${count(writer.failed + writer.acknowledged)} writes failed`,
      elections > 0 && `${elections} elections`,
    ]
      .filter(Boolean)
      .join('; ');
  };
  return (title, work) => measure(cluster, title, (show) => besideWriter(() => work(show)));
}

/** Waits for snapshots that a step has caused, which would otherwise count for the next one. */
async function settle(cluster) {
  const isBusy = async () => {
    const reports = await Promise.all(MEMBERS.map((member) => cluster.status(member)));
    return reports.some(({ work }) => work.length > 0);
  };
  if (await isBusy())
    await measure(cluster, 'snapshots after that', () => until(async () => !(await isBusy())));
}

/** Makes this many calls, from all clients at once. */
async function repeat(calls, call) {
  let left = calls;
  const client = async () => {
    while (left-- > 0) await retried(call);
  };
  await Promise.all(Array.from({ length: CLIENTS }, client));
}

/** An election may fail a call. It does no harm to these calls if they take effect twice. */
async function retried(call) {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!error.retryable && error.outcome !== 'unknown') throw error;
      console.error(`  a call is repeated after ${error.code}`);
    }
  }
}

function count(number) {
  return number.toLocaleString('en');
}
