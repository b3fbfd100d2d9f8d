// A node with a database for each customer: its memory, its start, writes to random databases beside writes to one that is in use, and a scheduled backup.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { connect, forEachDatabase } from 'quorate';
import { freeAddress } from '../test/support/launch/free-port.js';
import { describeHost, startNode } from './servers/command-node.mjs';

const { values } = parseArgs({
  options: {
    count: { type: 'string', default: '10000' },
    writes: { type: 'string', default: '3000' },
    memory: { type: 'string' },
    dir: { type: 'string', default: tmpdir() },
    out: { type: 'string', default: 'bench/results/latest' },
  },
});
const COUNT = Number(values.count);
const WRITES = Number(values.writes);
/** Clients that create databases, and that write to them. */
const CLIENTS = 16;
const INSERT = "insert into item (name) values ('a thing of some length')";
const nameOf = (i) => `customer-${i}`;

const dir = mkdtempSync(join(values.dir, 'quorate-bench-many-'));
const address = await freeAddress();
const figures = { databases: COUNT };
let node = await start();
try {
  const open = openAll();
  await timed('createSeconds', () =>
    spread(COUNT, (i) =>
      open[i % CLIENTS](nameOf(i)).batch([
        'create table item (id integer primary key, name text)',
        'create index name on item (name)',
        INSERT,
      ]),
    ),
  );
  figures.createdMegabytes = node.megabytes('VmRSS');
  await writeTo(open, 'warm');
  figures.writtenMegabytes = node.megabytes('VmRSS');

  await node.kill();
  await timed('startSeconds', async () => {
    node = await start('--backup-every', '1d', '--backup-to', join(dir, 'backups'));
    await open[0](nameOf(0)).execute(INSERT);
  });
  figures.startedMegabytes = node.megabytes('VmRSS');
  await timed('backupSeconds', () => node.says('backup made'));
  figures.backupPeakMegabytes = node.megabytes('VmHWM');
  await writeTo(open, 'cold');
  await timed('eachSeconds', () =>
    forEachDatabase({ servers: [address] }, (db) => db.query('select count(*) from item')),
  );
  report();
} finally {
  await node.kill();
  rmSync(dir, { recursive: true, force: true });
}
process.exit();

/** Functions that give databases, each of a client with its own connection. */
function openAll() {
  return Array.from({ length: CLIENTS }, () => {
    const databases = new Map();
    return (name) => {
      const known = databases.get(name) ?? connect({ servers: [address], database: name });
      databases.set(name, known);
      return known;
    };
  });
}

/** Calls per second into one database, and into random ones, by one client and by all. */
async function writeTo(open, when) {
  for (const [clients, who] of [
    [1, 'one client'],
    [CLIENTS, `${CLIENTS} clients`],
  ]) {
    for (const [where, pick] of [
      ['one', () => 0],
      ['random', () => Math.floor(Math.random() * COUNT)],
    ]) {
      const began = performance.now();
      const cpuMs = node.cpuMs();
      await spread(WRITES, (i) => open[i % clients](nameOf(pick())).execute(INSERT), clients);
      const ms = performance.now() - began;
      figures[`${when}, ${who}, ${where} database(s): inserts a second`] = Math.round(
        (WRITES * 1_000) / ms,
      );
      // What a busy machine changes least.
      figures[`${when}, ${who}, ${where} database(s): us of processor each`] = Math.round(
        ((node.cpuMs() - cpuMs) * 1_000) / WRITES,
      );
    }
  }
}

async function spread(count, run, clients = CLIENTS) {
  let next = 0;
  const work = async () => {
    while (next < count) await run(next++);
  };
  await Promise.all(Array.from({ length: clients }, work));
}

async function timed(name, run) {
  const began = performance.now();
  await run();
  figures[name] = Math.round((performance.now() - began) / 100) / 10;
  console.log(name, figures[name]);
}

function start(...more) {
  const memory = values.memory === undefined ? [] : ['--memory', values.memory];
  return startNode('--dir', join(dir, 'data'), '--address', address, ...memory, ...more);
}

function report() {
  const machine = describeHost();
  console.log(`${machine}\n`);
  for (const [name, value] of Object.entries(figures)) console.log(name.padEnd(60), value);
  mkdirSync(values.out, { recursive: true });
  const date = new Date().toISOString();
  const path = join(values.out, `many-databases-${COUNT}.json`);
  writeFileSync(path, `${JSON.stringify({ date, machine, ...figures }, undefined, 2)}\n`);
  console.log(`\n${path}`);
}
