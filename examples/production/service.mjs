// service.mjs: one instance of a notes service. Every host runs the same code.
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { serve } from '@hono/node-server';
import { Hono } from 'hono';
import { migrationsFromFolder, quorateErrorOf, shutDownOnSignal, startNode } from 'quorate';
import { drizzle } from 'quorate/drizzle';
import { note } from './tables.mjs';

const { env } = process;
const secret = (name) => readFileSync(`${env.SECRETS}/${name}`, 'utf8').trim();

const migrations = await migrationsFromFolder('drizzle');
const node = await startNode({
  dir: env.DATA,
  address: env.ADDRESS,
  bind: env.BIND,
  peers: env.PEERS.split(','),
  tls: { cert: secret('cluster.crt'), key: secret('cluster.key'), ca: secret('ca.crt') },
  encryptionKey: secret('data.key'),
  backup: { everyMs: 3_600_000, to: env.BACKUP_TO, encryptionKey: secret('backup.key') },
  http: { address: env.ADMIN, tokens: [secret('admin.token')] },
  log: (record) => console.log(JSON.stringify(record)),
});
const database = node.database('notes', { schema: { migrations } });
const db = drizzle({ database, settleOutcomes: true, strictDates: true });

const app = new Hono();
app.get('/notes', async (c) => c.json(await db.select().from(note).limit(100)));
// The client chooses the id, so it can repeat the request on any instance.
app.put('/notes/:id', async (c) => {
  const values = { id: c.req.param('id'), text: await c.req.text() };
  await db.insert(note).values(values).onConflictDoNothing();
  return c.body(null, 204);
});
app.onError((error, c) => {
  const cause = quorateErrorOf(error);
  console.error(cause ?? error);
  return c.body(null, cause?.retryable || cause?.outcome === 'unknown' ? 503 : 500);
});

const server = serve({ fetch: app.fetch, hostname: env.HOST, port: Number(env.PORT) });
shutDownOnSignal(node, server);
