// Measures what `settleOutcomes` costs: the CPU time of a client and three nodes, with the option against without it.
//
//   npm run build && npm run build:proof && node bench/settling.mjs [ROUNDS]
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { median } from '../build/bench/load/figures.js';
import { AdapterConnection } from '../dist/adapters/connection/index.js';
import { connect, startNode } from '../dist/index.js';

const ROUNDS = Number(process.argv[2] ?? 11);
const WARM_UP_ROUNDS = 4;
const WRITES_PER_ROUND = 50;
const ADDRESSES = [9871, 9872, 9873].map((port) => `127.0.0.1:${port}`);
const INSERT = "insert into item (name) values ('lamp')";
const WRITES = {
  INSERT: [INSERT],
  'five INSERTs': ['begin', ...Array(5).fill(INSERT), 'commit'],
  RETURNING: [`${INSERT} returning id`],
  'RETURNING in a transaction': ['begin', `${INSERT} returning id`, 'commit'],
};

/** Returns the CPU time of one write in µs. All nodes are in this process, so theirs counts too. */
async function cpuTime(connection, statements) {
  const before = process.cpuUsage();
  for (let i = 0; i < WRITES_PER_ROUND; i++) {
    for (const sql of statements) await connection.execute(sql, []);
  }
  const { user, system } = process.cpuUsage(before);
  return (user + system) / WRITES_PER_ROUND;
}

async function compare(database, statements) {
  const connections = [false, true].map(
    (settleOutcomes) => new AdapterConnection({ database, settleOutcomes }),
  );
  const rounds = [];
  for (let round = 0; round < WARM_UP_ROUNDS + ROUNDS; round++) {
    const times = [];
    for (const i of round % 2 === 0 ? [0, 1] : [1, 0]) {
      times[i] = await cpuTime(connections[i], statements);
    }
    if (round >= WARM_UP_ROUNDS) rounds.push(times);
  }
  const [without, settling] = [0, 1].map((i) => Math.round(median(rounds.map((each) => each[i]))));
  const factor = median(rounds.map(([plain, settled]) => settled / plain));
  return `${factor.toFixed(2)}× (${settling} against ${without} µs)`;
}

const directory = mkdtempSync(join(tmpdir(), 'quorate-settling-'));
const nodes = [];
const remote = connect({ servers: ADDRESSES, database: 'bench' });
try {
  for (const [i, address] of ADDRESSES.entries()) {
    const joining = i === 0 ? {} : { join: [ADDRESSES[0]] };
    nodes.push(await startNode({ dir: join(directory, String(i)), address, ...joining }));
    await nodes[i].ready();
  }
  await remote.execute('create table item (id integer primary key, name)');
  const clients = { connect: remote, "leader's process": nodes[0].database('bench') };
  for (const [client, database] of Object.entries(clients)) {
    for (const [write, statements] of Object.entries(WRITES)) {
      console.log(`${client}, ${write}: ${await compare(database, statements)}`);
    }
  }
} finally {
  await remote.close();
  for (const node of nodes.reverse()) await node.close();
  rmSync(directory, { recursive: true });
}
