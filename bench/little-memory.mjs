// Measures the peak memory of each node while a cluster with little memory for pages goes through an operator's drills.
// Ends with 1 if a node exceeds `--goal` megabytes, or if rows are missing afterwards.
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { connect } from 'quorate';
import { freeAddress } from '../test/support/launch/free-port.js';
import { PROGRAM } from '../test/support/launch/program.js';
import { describeHost, startNode } from './servers/command-node.mjs';

const { values } = parseArgs({
  options: {
    mb: { type: 'string', default: '860' },
    memory: { type: 'string', default: '64MiB' },
    encrypt: { type: 'boolean', default: false },
    goal: { type: 'string', default: '350' },
    nodes: { type: 'string', default: '3' },
    only: { type: 'string', default: '' },
    dir: { type: 'string', default: tmpdir() },
  },
});
/** Each row takes a page. */
const ROWS_PER_STATEMENT = 2_500;
const ROWS = Math.ceil((Number(values.mb) * 1e6) / 4096 / ROWS_PER_STATEMENT) * ROWS_PER_STATEMENT;
const HOUR = { timeoutMs: 3_600_000 };
const REPORTS = [
  'SELECT grp, count(*), sum(length(body)) FROM big GROUP BY grp',
  'SELECT count(DISTINCT substr(body, 1, 2000)) FROM big',
  'SELECT max(place) FROM (SELECT row_number() OVER (ORDER BY body) AS place FROM big)',
];

const dir = mkdtempSync(join(values.dir, 'quorate-bench-memory-'));
const keyFile = join(dir, 'key');
writeFileSync(keyFile, randomBytes(32).toString('hex'), { mode: 0o600 });
const servers = await Promise.all(Array.from({ length: Number(values.nodes) }, freeAddress));
const nodes = [];
const db = connect({ servers, database: 'app', ...HOUR });
const start = (i, ...more) => {
  const place = ['--dir', join(dir, String(i)), '--address', servers[i]];
  if (values.encrypt) place.push('--key-file', keyFile);
  // The nodes start one after another, so the first cannot wait for the others.
  const peers = servers.slice(0, nodes.length + 1);
  return startNode(...place, '--peers', peers.join(), '--memory', values.memory, ...more);
};
const repeat = async (count, run) => {
  for (let i = 0; i < count; i++) await run();
};

const DRILLS = {
  'three reports at once': () => Promise.all(REPORTS.map((sql) => db.query(sql))),
  'all rows to a client': async () => {
    for await (const _ of db.stream('SELECT * FROM big ORDER BY grp', [], HOUR));
  },
  '16 clients update and read': () => {
    const id = () => 1 + Math.floor(Math.random() * ROWS);
    const client = () =>
      repeat(1_000, async () => {
        await db.execute('UPDATE big SET body = randomblob(3500) WHERE id = ?', [id()]);
        await db.query('SELECT body FROM big WHERE id = ?', [id()]);
      });
    return Promise.all(Array.from({ length: 16 }, client));
  },
  'CREATE INDEX': () => db.execute('CREATE INDEX start ON big (substr(body, 1, 200))'),
  'UPDATE of all rows': () => db.execute('UPDATE big SET grp = grp + 1'),
  VACUUM: () => db.execute('VACUUM'),
  'quorate backup': () => {
    const words = ['backup', '-s', servers.join(), 'app', join(dir, 'app.sqlite')];
    return promisify(execFile)(process.execPath, [PROGRAM, ...words]);
  },
  'a new member': async () => {
    servers.push(await freeAddress());
    nodes.push(await start(nodes.length));
  },
  'all killed, a scheduled backup': async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    const backups = ['--backup-every', '1d', '--backup-to', join(dir, 'backups')];
    if (values.encrypt) backups.push('--backup-key-file', keyFile);
    nodes.splice(
      0,
      nodes.length,
      ...(await Promise.all(nodes.map((_, i) => start(i, ...backups)))),
    );
    while (!nodes.some((node) => node.log().includes('backup made'))) await sleep(200);
  },
  'the reports again': () => DRILLS['three reports at once'](),
};

let most = 0;
try {
  nodes.push(await start(0));
  while (nodes.length < servers.length) nodes.push(await start(nodes.length));
  console.log(`${ROWS} rows, --memory ${values.memory}; peak memory of each node in MB`);
  await measure('filling', fill);
  for (const [name, drill] of Object.entries(DRILLS)) {
    if (new RegExp(values.only).test(name)) await measure(name, drill);
  }
  console.log(`${describeHost()}\nat most ${most} MB; the goal is ${values.goal}`);
} finally {
  await db.close();
  await Promise.all(nodes.map((node) => node.kill()));
  rmSync(dir, { recursive: true, force: true });
}
process.exit(most > Number(values.goal) ? 1 : 0);

async function fill() {
  await db.execute('CREATE TABLE big (id INTEGER PRIMARY KEY, grp INTEGER, body BLOB)');
  await repeat(ROWS / ROWS_PER_STATEMENT, () =>
    db.execute(
      `WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < ${ROWS_PER_STATEMENT})
       INSERT INTO big (grp, body) SELECT random() % 97, randomblob(3500) FROM c`,
    ),
  );
}

/** Waits until a node has applied everything, and checks that it has all rows. */
async function count(server) {
  const { rows } = await db.first('SELECT max(id) AS rows FROM big', [], { readFrom: server });
  if (rows !== ROWS) throw new Error(`${server} has ${rows} rows instead of ${ROWS}`);
}

async function measure(name, drill) {
  for (const node of nodes) node.resetPeak();
  const began = performance.now();
  await drill();
  const seconds = Math.round((performance.now() - began) / 1_000);
  await Promise.all(servers.map(count));
  const peaks = nodes.map((node) => node.megabytes('VmHWM'));
  most = Math.max(most, ...peaks);
  console.log(`${name.padEnd(32)}${String(seconds).padStart(5)} s   ${peaks.join('  ')}`);
}
