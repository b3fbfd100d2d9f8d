// Compares calls with a token to calls with a certificate, against one node in a process of its own. A second client with
// the certificate shows the noise. The clients take turns, and each figure is the median of all rounds.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { connect } from 'quorate';
import { freeAddress } from '../test/support/launch/free-port.js';
import { startNodeProcess } from '../test/support/launch/program.js';

const ROUNDS = 61;
const WARM_UP_ROUNDS = 10;
const CALLS = 16;
const read = (db) => db.query('select name from item where id = ?', [1]);
const insert = (db) => db.execute('insert into item (name) values (?)', ['x']);
const WORKS = {
  read,
  insert,
  transaction: (db) => db.transaction((tx) => read(tx).then(() => insert(tx))),
  '16 reads at once': (db) => Promise.all(Array.from({ length: 16 }, () => read(db))),
};

const pathOf = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));
const [cert, key] = ['crt', 'key'].map((end) => pathOf(`testdata/tls/shared.${end}`));
const dir = mkdtempSync(join(tmpdir(), 'quorate-bench-tokens-'));
const address = await freeAddress();
const flags = ['--dir', dir, '--address', address, '--cert', cert, '--key', key, '--accept-tokens'];
const node = await startNodeProcess(flags);
const clients = [];
try {
  const place = { servers: [address], database: 'app' };
  const tls = { cert: readFileSync(cert), key: readFileSync(key) };
  clients.push(connect({ ...place, tls }), connect({ ...place, tls }));
  await clients[0].execute('create table item (id integer primary key, name text)');
  await insert(clients[0]);
  const token = await clients[0].cluster.tokens.add('bench', { databases: 'app' });
  clients.push(connect({ ...place, token, tls: { ca: tls.cert } }));
  console.log(`${cpus().length} x ${cpus()[0].model}, Node ${process.version}`);
  const table = {};
  for (const [name, work] of Object.entries(WORKS)) table[name] = await compare(work);
  console.table(table);
} finally {
  await Promise.all(clients.map((db) => db.close()));
  await node.stop();
  rmSync(dir, { recursive: true, force: true });
}

async function compare(work) {
  const micros = clients.map(() => []);
  for (let round = -WARM_UP_ROUNDS; round < ROUNDS; round++) {
    // The order rotates, so that no client profits from it.
    for (let turn = 0; turn < clients.length; turn++) {
      const at = (round + WARM_UP_ROUNDS + turn) % clients.length;
      const began = performance.now();
      for (let i = 0; i < CALLS; i++) await work(clients[at]);
      if (round >= 0) micros[at].push(((performance.now() - began) * 1000) / CALLS);
    }
  }
  const [certificate, again, token] = micros;
  const ratio = (other) => Number(median(other.map((each, i) => each / certificate[i])).toFixed(2));
  return {
    'certificate, µs': Math.round(median(certificate)),
    'token, µs': Math.round(median(token)),
    ratio: ratio(token),
    noise: ratio(again),
  };
}

function median(values) {
  return values.toSorted((one, other) => one - other)[values.length >> 1];
}
