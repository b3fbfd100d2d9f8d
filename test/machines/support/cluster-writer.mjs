// cluster-writer.mjs quorate|notes: writes to the pods of that StatefulSet until SIGTERM, and prints the outcome of each write.
// Then it prints what was lost.
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../../dist/index.js';

const ENDPOINTS =
  'http://127.0.0.1:8001/apis/discovery.k8s.io/v1/namespaces/default/endpointslices?labelSelector=kubernetes.io/service-name=notes-http';
const TARGETS = {
  quorate: { database: 'app', table: 'item', write: insert },
  notes: { database: 'notes', table: 'note', write: putNote },
};

const name = process.argv[2];
const { database, table, write } = TARGETS[name];
const [cert, key] = ['cluster.crt', 'cluster.key'].map((file) => readFileSync(file));
const servers = [0, 1, 2].map((i) => `${name}-${i}.${name}:9001`);
const db = connect({ servers, database, tls: { cert, key } });
const acknowledged = [];
let isStopped = false;
let longestPauseMs = 0;
let lastAt;

async function insert(id) {
  if (id === 1) await db.execute('CREATE TABLE item (id INTEGER PRIMARY KEY)');
  await db.execute('INSERT INTO item VALUES (?)', [id]);
}

/** Sends the request to one of the ready pods, as the Service would. */
async function putNote(id) {
  const { items } = await (await fetch(ENDPOINTS)).json();
  const ready = items.flatMap(({ endpoints, ports }) =>
    (endpoints ?? [])
      .filter(({ conditions }) => conditions.ready)
      .map(({ addresses }) => `${addresses[0]}:${ports[0].port}`),
  );
  if (ready.length === 0) throw new Error('no pod is ready');
  const request = { method: 'PUT', body: `note ${id}`, signal: AbortSignal.timeout(30_000) };
  const { status } = await fetch(`http://${ready[id % ready.length]}/notes/${id}`, request);
  if (status !== 204) throw new Error(`status ${status}`);
}

process.on('SIGTERM', () => {
  isStopped = true;
});

for (let id = 1; !isStopped; id++) {
  try {
    await write(id);
    acknowledged.push(id);
    console.log(`wrote ${id}`);
    const now = performance.now();
    longestPauseMs = Math.max(longestPauseMs, Math.round(now - (lastAt ?? now)));
    lastAt = now;
  } catch (error) {
    console.log(`failed: ${error.code ?? error.cause?.code ?? error.message}`);
  }
  await sleep(50);
}
const stored = new Set((await db.query(`SELECT id FROM ${table}`)).map(({ id }) => Number(id)));
const lost = acknowledged.filter((id) => !stored.has(id));
console.log(JSON.stringify({ acknowledged: acknowledged.length, lost, longestPauseMs }));
await db.close();
