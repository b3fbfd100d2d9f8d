// One instance of the service: a node of the cluster and an HTTP server in one process. Its first argument names the release.
// The runner starts it, stops it, and receives its migration events.
import { once } from 'node:events';
import { createServer } from 'node:http';
import process from 'node:process';
import { healthChecks, startNode } from 'quorate';

const [version, dir, address, port, ...peers] = process.argv.slice(2);
const { release, migrations, handlers } = await import(`./releases/${version}.mjs`);

/** @param {object} message */
const tell = (message) => process.connected && process.send?.(message);

// Ctrl-C reaches the whole group of processes: the runner decides when this one ends.
process.on('SIGINT', () => undefined);
process.on('disconnect', () => process.exit(1));
process.on('message', (message) => void (message === 'stop' ? stop() : handOver()));

const then = 'alert';
const node = await startNode({ dir, address, peers });
const db = node.database('shop', {
  schema: {
    migrations,
    release,
    // Migrations wait for a lost instance until an operator decides. By default, they would go ahead after 5 s.
    policy: { absent: { waitMs: 60_000, then } },
    onEvent: ({ kind, name, error }) => tell({ kind, name, text: error?.message }),
  },
});
try {
  // The next instance may now be replaced: this one is serving, or is only waiting for the older instances to stop.
  await node.ready();
} catch (error) {
  // A release that is too old for the schema exits here, before it has served any request.
  tell({ kind: 'turned away', text: `${error.code}: ${error.message}` });
  await node.close();
  process.exit(2);
}

const shop = handlers(db);
const health = healthChecks(node);
let stopping = false;
let isWarm = false;

/** @type {Record<string, (id: number, body: any) => Promise<unknown>>} */
const routes = {
  'POST /users': (_, body) => shop.addUser(body),
  'GET /users/:id': (id) => shop.user(id),
  'POST /orders': (_, body) => shop.addOrder(body),
  'GET /users/:id/total': (id) => shop.total(id),
  'GET /schema': () => db.schema?.status(),
};

/** @param {import('node:http').IncomingMessage} request */
async function answer(request) {
  if (request.url === '/serving') return { status: 503, body: { error: 'warming up' } };
  const [, id] = /\/(\d+)/.exec(request.url ?? '') ?? [];
  const route = routes[`${request.method} ${request.url?.replace(/\d+/, ':id')}`];
  if (route === undefined) return { status: 404, body: { error: 'no such route' } };
  let text = '';
  for await (const chunk of request) text += chunk;
  try {
    const body = await route(Number(id), text === '' ? undefined : JSON.parse(text));
    return { status: 200, body: body ?? null };
  } catch (error) {
    return { status: 500, body: { error: `${error.code}: ${error.message}` } };
  }
}

const server = createServer((request, response) => {
  if (request.url === '/serving' && isWarm) return void health.listener(request, response);
  void answer(request).then(({ status, body }) => {
    // Otherwise a keep-alive connection would delay the shutdown.
    response.shouldKeepAlive = !stopping;
    response.writeHead(status, { 'content-type': 'application/json' });
    response.end(JSON.stringify(body));
  });
});
server.listen(Number(port), '127.0.0.1');
await once(server, 'listening');
tell({ kind: 'ready', id: String(node.id) });
await db.schema?.ready();
// The first requests of a process are the slowest, so warm up before accepting real ones.
for (let i = 0; i < 10; i++) await Promise.all([shop.user(0), shop.total(0)]);
isWarm = true;

/** Graceful shutdown: stop accepting requests, finish the running ones, then close the node. */
async function stop() {
  await drain();
  await db.close();
  await node.close();
  process.exit(0);
}

async function drain() {
  stopping = true;
  server.close();
  server.closeIdleConnections();
  await once(server, 'close');
}

/** Runs before the example switches off a host. Lost requests and leader elections are not what this example shows. */
async function handOver() {
  await drain();
  const leader = await node.cluster.leader();
  if (leader?.id === node.id) await node.cluster.transfer();
  tell({ kind: 'follows' });
}
