// A scenario of the tour with applications that run with NODE_ENV=development.
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { LIMIT_MS, NOTES } from './site.js';

const ENTRY = new URL('../../../dist/app/quorate.js', import.meta.url);
/** Adds a note and prints the number of notes. With an argument, it then stays like a server. */
const APPLICATION = `import process from 'node:process';
import { openDatabase } from '${ENTRY}';
const db = await openDatabase({ name: 'app' });
await db.execute('${NOTES}');
await db.execute('INSERT INTO note DEFAULT VALUES');
console.log((await db.query('SELECT id FROM note')).length + ' notes');
if (process.argv.length > 2) setInterval(() => undefined, 1000);
else await db.close();
`;

/** A script beside a server, a copy of their project, and a data directory that is deleted under the server. */
export async function twoProjects(site) {
  const start = (project, ...args) =>
    site.application(project, ['app.mjs', ...args], { NODE_ENV: 'development' });
  const expectScript = async (project, notes) => {
    const script = start(project);
    assert.equal((await script.finish(LIMIT_MS)).code, 0, script.output);
    assert.equal(script.stdout.trim(), `${notes} notes`);
  };
  mkdirSync(site.path('shop'));
  writeFileSync(site.path('shop', 'app.mjs'), APPLICATION);
  await expectScript('shop', 1);
  await cp(site.path('shop'), site.path('copy'), { recursive: true });

  const server = start('shop', 'serve');
  await server.says('2 notes', LIMIT_MS);
  await expectScript('shop', 3);
  await expectScript('copy', 2);

  // Windows refuses to delete the lock file of a running node, so `rm -rf` removes only the others.
  for (const name of readdirSync(site.path('shop', 'quorate-data'))) {
    if (name !== 'dqlite-lock') rmSync(site.path('shop', 'quorate-data', name), { force: true });
  }
  assert.equal((await server.finish(LIMIT_MS)).code, 1, server.output);
  assert.match(server.output, /lost its lock on the data directory/);
}
