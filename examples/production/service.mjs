// service.mjs: one instance of a notes service. Every host runs the same code.
import process from 'node:process';
import { serve } from '@hono/node-server';
import { Hono } from 'hono';
import { healthChecks, openDatabase, quorateErrorOf, shutDownOnSignal } from 'quorate';
import { drizzle } from 'quorate/drizzle';
import { note } from './tables.mjs';

const { env } = process;
const database = await openDatabase({
  name: 'notes',
  migrations: 'drizzle',
  consistency: 'lease',
  release: env.RELEASE,
});
const db = drizzle({ database });

const app = new Hono();
const health = healthChecks(database);
app.on('GET', ['/serving', '/readyz', '/available'], (c) => health(c.req.raw));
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
shutDownOnSignal(database, server);
