// Scenarios of the tour that use the command line.
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { freeAddress } from '../../../test/support/launch/free-port.js';
import { addNotes, expectNotes, NOTES, waitFor } from './site.js';

export async function everyday(site) {
  const address = await freeAddress();
  const server = ['-s', address];
  const node = await site.start('data', address);
  await site.run('migrate', 'new', 'note', '-m', 'migrations', '--sql', NOTES);
  await site.run('migrate', 'up', '-m', 'migrations', '-d', 'app', ...server);
  // On Windows these paths contain \t, \n and \r.
  mkdirSync(site.path('temp'));
  const [table, script] = ['rows.csv', 'new.sql'].map((name) => site.path('temp', name));
  writeFileSync(table, 'id,body\r\n1,Jürgen\r\n2,Mei\r\n');
  writeFileSync(
    script,
    "INSERT INTO note VALUES (3, 'Ola');\r\nSELECT group_concat(body) FROM note;\r\n",
  );
  const printed = await site.run(
    'shell',
    ...server,
    'app',
    `.import "${table}" note`,
    `.read "${script}"`,
  );
  assert.match(printed, /Jürgen,Mei,Ola/);
  await site.run('status', ...server);
  await site.run('backup', ...server, 'app', site.path('saved.sqlite'));
  assert.match(await site.run('inspect', 'data'), /in use by/);
  await node.stop('SIGKILL');
  await site.run('dump', 'data', 'app', 'dumped.sqlite');
  await site.run(
    'restore',
    '--dir',
    'restored',
    '--address',
    address,
    `app=${site.path('saved.sqlite')}`,
  );
  await site.withNode('restored', { address }, (db) => expectNotes(db, 3));
}

export async function directoryInUse(site) {
  const address = await freeAddress();
  await site.withNode('data', { address }, async (db) => {
    const second = await site.fail('start', '--dir', 'data', '--address', address);
    assert.match(second, /is using the data directory/);
    await addNotes(db, 1);
  });
  assert.doesNotMatch(await site.run('inspect', 'data'), /in use by/);
}

export async function scheduledBackups(site) {
  const address = await freeAddress();
  const to = site.path('backups');
  const finished = () =>
    (existsSync(to) ? readdirSync(to) : []).filter((name) => /^\d[^.]*$/.test(name));
  await site.withNode('data', { address, backup: { everyMs: 2_000, to, keep: 2 } }, async (db) => {
    await addNotes(db, 5);
    await db.executeMultiple(`CREATE TABLE place (name TEXT); INSERT INTO place VALUES ('Łódź');
      CREATE UNIQUE INDEX place_name ON place (quorate_search_key(name))`);
    // The third backup from now began after the writes, and makes the node remove an older one.
    const before = finished();
    const later = new Set();
    await waitFor('three more backups', () => {
      for (const name of finished()) if (!before.includes(name)) later.add(name);
      return later.size >= 3 && finished().length <= 2;
    });
  });
  await site.run('restore', '--dir', 'restored', '--address', address, to);
  await site.withNode('restored', { address }, async (db) => {
    await expectNotes(db, 5);
    const sql =
      "SELECT name FROM place WHERE quorate_search_key(name) = 'lodz' AND name REGEXP '(?i)^łó'";
    assert.equal((await db.first(sql)).name, 'Łódź');
  });
}
