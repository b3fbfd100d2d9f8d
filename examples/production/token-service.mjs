// token-service.mjs: the notes service as a client of a cluster. It has a token, and no node or private key.
import { readFileSync } from 'node:fs';
import process from 'node:process';
import { serve } from '@hono/node-server';
import { Hono } from 'hono';
import { connect, migrationsFromFolder, quorateErrorOf, shutDownOnSignal } from 'quorate';
import { drizzle } from 'quorate/drizzle';
import { note } from './tables.mjs';

const { env } = process;
const database = connect({
  servers: env.SERVERS.split(','),
  database: 'notes',
  token: readFileSync(env.TOKEN_FILE, 'utf8'),
  tls: { ca: readFileSync(env.CA_FILE) },
  schema: { migrations: await migrationsFromFolder('drizzle') },
});
const db = drizzle({ database, settleOutcomes: true, strictDates: true });

const app = new Hono();
app.get('/readyz', (c) => {
  const { state, reason } = database.schema.readiness;
  return c.text(reason, state === 'not-ready' ? 503 : 200);
});
app.get('/notes', async (c) => c.json(await db.select().from(note).limit(100)));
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
shutDownOnSignal(database, server);
