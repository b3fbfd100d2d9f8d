// One instance of a service, as the guide of migrations says: FOLDER RELEASE DIR ADDRESS HTTP-ADDRESS PORT [JOIN…]. POST /ID/NAME adds a row,
// GET /ID finds its name. The statements for that are the code of the release. With `servers`, it is a client of these and has no node inside.
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import process from 'node:process';
import { connect, migrationsFromFolder, startNode } from 'quorate';

const [folder, release, dir, address, http, port, ...join] = process.argv.slice(2);
const { add, find, servers, policy, timeoutMs } = JSON.parse(
  await readFile(`${folder}/code.json`, 'utf8'),
);
const migrations = await migrationsFromFolder(`${folder}/migrations`);
const options = join.length > 0 ? { join } : {};
const node = servers
  ? undefined
  : await startNode({ dir, address, http: { address: http }, ...options });
const schema = { migrations, release, policy };
const db = node?.database('app', { schema }) ?? connect({ servers, database: 'app', schema });

/** @param {import('node:http').IncomingMessage} request */
async function answer({ method, url = '' }) {
  const [id, name] = url.slice(1).split('/').map(decodeURIComponent);
  const call = { timeoutMs };
  if (method === 'GET') return (await db.first(find, [Number(id)], call))?.name ?? 'nothing';
  await db.execute(add, [Number(id), name], call);
  return name;
}

const server = createServer((request, response) => {
  answer(request)
    .then(
      (text) => response.writeHead(200).write(text),
      ({ code, message }) => response.writeHead(500).write(`${code} ${message}`),
    )
    .finally(() => response.end());
});
server.listen(Number(port), '127.0.0.1');

if (node === undefined) {
  // A client has its own health checks. SIGTERM ends it without `close()`, which is Node's default.
  createServer(({ url }, response) => {
    const { state, reason } = db.schema?.readiness ?? {};
    const passes = state === 'serving' || (url === '/readyz' && state === 'waiting');
    response.writeHead(passes ? 200 : 503).end(reason);
  }).listen(Number(http.split(':')[1]), '127.0.0.1');
} else {
  process.on('SIGTERM', async () => {
    const answered = new Promise((resolve) => server.close(resolve));
    server.closeIdleConnections();
    await answered;
    await db.close();
    await node.close();
    process.exit(0);
  });
}
