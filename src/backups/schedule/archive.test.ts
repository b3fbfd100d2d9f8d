import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { directoryForTest } from '../../../test/support/temporary-directory.ts';
import { DirectoryStorage } from '../storage/directory-storage.ts';
import { logFileName } from '../storage/log-files.ts';
import { backupName, MANIFEST, manifestText } from '../storage/manifest.ts';
import { type Archive, endOf, extendArchive, readArchive } from './archive.ts';

const { signal } = new AbortController();
const manifest = {
  time: 1_000,
  index: 2,
  cluster: 'one',
  period: 0,
  node: 'n1:1',
  databases: [{ name: 'app', file: 'app.sqlite', bytes: 4, sha256: '0'.repeat(64) }],
  logAfter: 2,
};
const name = backupName(manifest);

/** Returns a destination whose backup has these log files, each given as `FIRST-LAST`. */
function destinationWith(log: readonly string[]): DirectoryStorage {
  const root = directoryForTest('archive');
  mkdirSync(join(root, name));
  writeFileSync(join(root, name, MANIFEST), manifestText(manifest));
  writeFileSync(join(root, name, 'app.sqlite'), 'four');
  for (const range of log) {
    const [first, last] = range.split('-').map(Number);
    writeFileSync(join(root, name, logFileName({ first, last, time: 2_000 })), '');
  }
  return new DirectoryStorage(root);
}

function archiveOf(found: Archive | string): Archive {
  if (typeof found === 'string') throw new Error(`the backup is ${found}`);
  return found;
}

test.each<[string, string[], number]>([
  ['is unchanged', ['3-10', '11-20'], 20],
  ['has grown', ['3-10', '11-25', '26-30'], 30],
  ['was replaced by an older copy', ['3-10', '11-15'], 15],
  ['has lost its last file', ['3-10'], 10],
  ['has lost the last known file, and has a later one', ['3-10', '21-30'], 10],
  ['has lost all files', [], 2],
])('a log that %s ends where a restore would end', async (_, log, end) => {
  const known = archiveOf(await readArchive(destinationWith(['3-10', '11-20']), name, signal));
  const found = await extendArchive(destinationWith(log), known, 0, signal);
  expect(endOf(archiveOf(found)).last).toBe(end);
});

test('an idle member finds a file whose name sorts earlier, because its index has another digit (LINE)', async () => {
  const known = archiveOf(await readArchive(destinationWith(['3-9']), name, signal));
  const storage = destinationWith(['3-9', '10-11']);
  const listAll = storage.folder.bind(storage);
  // Unlike a directory, a bucket leaves out the earlier names.
  storage.folder = async (folder, _, after = '') => {
    const files = [...((await listAll(folder))?.files ?? [])];
    return { name: folder, files: new Map(files.filter(([file]) => file > after)) };
  };
  expect(endOf(archiveOf(await extendArchive(storage, known, 0, signal))).last).toBe(11);
});
