// Runs in the guest: power-writer.mjs DIRECTORY ADDRESS ACKNOWLEDGED check|write. Checks the writes whose ids are in the file
// ACKNOWLEDGED, which is on the host. Then it writes, with frequent snapshots and backups, until the power is cut.
import { createHash, randomBytes } from 'node:crypto';
import { appendFileSync, readFileSync } from 'node:fs';
import process from 'node:process';

const { startNode } = await import('/usr/local/lib/node_modules/quorate/dist/app/quorate.js');
const [directory, address, acknowledged, mode] = process.argv.slice(2);
const KEPT_BODIES = 200;
const digest = (body) => createHash('sha256').update(body).digest('hex');
const encryptionKey = 'ab'.repeat(32);

const node = await startNode({
  dir: `${directory}/data`,
  address,
  encryptionKey,
  memoryBytes: 32 * 2 ** 20,
  limits: { snapshotLogBytes: 2 ** 20, logTailBytes: 2 ** 20 },
  backup: { everyMs: 3_000, to: `${directory}/backups`, keep: 3, encryptionKey },
});
await node.ready();
const db = node.database('app', { timeoutMs: 120_000 });
await db.execute('CREATE TABLE IF NOT EXISTS item (id INTEGER PRIMARY KEY, digest, body)');

const rows = await db.query('SELECT * FROM item ORDER BY id');
const intact = rows.filter((row) => row.body === null || digest(row.body) === row.digest);
const ids = new Set(intact.map(({ id }) => String(id)));
const expected = readFileSync(acknowledged, 'utf8').split('\n').slice(0, -1);
const { integrity_check: integrity } = await db.first('PRAGMA integrity_check');
const lost = expected.filter((id) => !ids.has(id));
console.log(JSON.stringify({ lost, damaged: rows.length - intact.length, integrity }));

let lastId = rows.at(-1)?.id ?? 0;

async function write() {
  for (;;) {
    const id = ++lastId;
    const body = randomBytes(id % 7 === 0 ? 120_000 : 3_000);
    await db.batch([
      ['INSERT INTO item VALUES (?, ?, ?)', [id, digest(body), body]],
      ['UPDATE item SET body = NULL WHERE id = ?', [id - KEPT_BODIES]],
    ]);
    appendFileSync(acknowledged, `${id}\n`);
  }
}

if (mode === 'write') await Promise.all([write(), write(), write()]);
await node.close();
