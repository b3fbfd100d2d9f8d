// One copy of a service with its node inside, as the guide of migrations says: FOLDER RELEASE DIR ADDRESS HTTP-ADDRESS PORT [JOIN…]. POST /ID/NAME adds a row,
// GET /ID finds its name. The statements for that are the code of the release.
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import process from 'node:process';
import { migrationsFromFolder, startNode } from 'quorate';

const [folder, release, dir, address, http, port, ...join] = process.argv.slice(2);
const { add, find } = JSON.parse(await readFile(`${folder}/code.json`, 'utf8'));
const migrations = await migrationsFromFolder(`${folder}/migrations`);
const options = join.length > 0 ? { join } : {};
const node = await startNode({ dir, address, http: { address: http }, ...options });
const db = node.database('app', { schema: { migrations, release } });

/** @param {import('node:http').IncomingMessage} request */
async function answer({ method, url = '' }) {
  const [id, name] = url.slice(1).split('/').map(decodeURIComponent);
  const call = { timeoutMs: 2_000 };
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

process.on('SIGTERM', async () => {
  const answered = new Promise((resolve) => server.close(resolve));
  server.closeIdleConnections();
  await answered;
  await db.close();
  await node.close();
  process.exit(0);
});
