// One instance of a notes service: a cluster node, Drizzle for the queries, and Hono for HTTP.
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { serve } from '@hono/node-server';
import { desc, eq } from 'drizzle-orm';
import { Hono } from 'hono';
import { migrationsFromFolder, quorateErrorOf, shutDownOnSignal, startNode } from 'quorate';
import { drizzle } from 'quorate/drizzle';
import { note } from './tables.mjs';

const { ADDRESS = '127.0.0.1:9001', PEERS, PORT = '8001', DATA = `data/${PORT}` } = process.env;

const migrations = await migrationsFromFolder(fileURLToPath(new URL('drizzle', import.meta.url)));
const node = await startNode({ dir: DATA, address: ADDRESS, peers: PEERS?.split(',') });
const database = node.database('notes', { schema: { migrations } });
await node.ready();
const db = drizzle({ database, schema: { note } });

const app = new Hono();
app.post('/notes', async (context) => {
  const { author, text } = await context.req.json();
  if (typeof author !== 'string' || typeof text !== 'string') {
    return context.json({ error: 'author and text must be texts' }, 400);
  }
  return context.json(await db.insert(note).values({ author, text }).returning().get(), 201);
});
app.get('/notes', async (context) => {
  const author = context.req.query('author');
  const notes = db.select().from(note).orderBy(desc(note.id)).limit(100);
  return context.json(await (author ? notes.where(eq(note.author, author)) : notes));
});
app.onError((error, context) => {
  // Drizzle's error wraps the QuorateError, which says whether to retry.
  const cause = quorateErrorOf(error) ?? error;
  return context.json({ error: cause.message, retryable: cause.retryable ?? false }, 503);
});

const server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port: Number(PORT) }, () => {
  console.log(`notes at http://127.0.0.1:${PORT}/notes, process ${process.pid}`);
});
shutDownOnSignal(node, server);
