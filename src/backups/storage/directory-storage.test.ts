import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { removeOld } from '../schedule/retention.ts';
import { DirectoryStorage, leavesFreeSpace } from './directory-storage.ts';
import { logFileName } from './log-files.ts';
import { backupName, MANIFEST, type Manifest, manifestText } from './manifest.ts';

const root = directoryForFile('storage');

function manifestAt(index: number): Manifest {
  const databases = [{ name: 'app', file: 'app.sqlite', bytes: 1, sha256: 'a'.repeat(64) }];
  return { time: index * 1_000, index, cluster: 'one', period: 0, node: 'n1:1', databases };
}

test('a backup is found while files come and go beside it, as when SQLite opens its databases', async () => {
  const [old, newest] = [1, 2].map(manifestAt);
  for (const name of [old, newest].map(backupName)) {
    mkdirSync(join(root, name));
    for (const file of ['app.sqlite', MANIFEST]) writeFileSync(join(root, name, file), '1');
  }
  // Listed, and gone when it is looked at.
  symlinkSync('nowhere', join(root, backupName(old), 'app.sqlite-journal'));
  const storage = new DirectoryStorage(root);
  await removeOld(storage, newest, [24]);
  expect(readdirSync(root).sort()).toEqual([old, newest].map(backupName));
  expect(existsSync(join(root, backupName(old), MANIFEST))).toBe(true);
  await removeOld(storage, newest, [1]);
  expect(existsSync(join(root, backupName(old), MANIFEST))).toBe(false);
});

test('a backup that somebody has opened in the Finder is removed completely', async () => {
  const storage = new DirectoryStorage(mkdtempSync(join(root, 'finder-')));
  const [old, newest] = [1, 2].map(manifestAt);
  for (const manifest of [old, newest]) {
    const folder = join(storage.url, backupName(manifest));
    mkdirSync(folder);
    writeFileSync(join(folder, MANIFEST), manifestText(manifest));
    for (const file of ['app.sqlite', '.DS_Store']) writeFileSync(join(folder, file), '1');
  }
  await removeOld(storage, newest, [1]);
  expect(readdirSync(storage.url)).toEqual([backupName(newest)]);
});

test('nothing is removed from an unreadable folder', async () => {
  const name = backupName({ time: 3_000, index: 3, cluster: 'one' });
  mkdirSync(join(root, name));
  writeFileSync(join(root, name, MANIFEST), '1');
  await new DirectoryStorage(root).remove(name, []);
  expect(readdirSync(join(root, name))).toEqual([MANIFEST]);
});

test('old backups are removed even if a storage server has put folders of its own into them', async () => {
  const storage = new DirectoryStorage(mkdtempSync(join(root, 'nas-')));
  const names = [1, 2].map(manifestAt);
  for (const name of names.map(backupName)) {
    mkdirSync(join(storage.url, name, '@eaDir'), { recursive: true });
    for (const file of ['app.sqlite', MANIFEST]) writeFileSync(join(storage.url, name, file), '1');
  }
  await removeOld(storage, names[1], [1]);
  expect(names.map((name) => readdirSync(join(storage.url, backupName(name))).sort())).toEqual([
    ['@eaDir'],
    ['@eaDir', 'app.sqlite', MANIFEST].sort(),
  ]);
});

test('files that a user has put beside a backup remain when the backup is removed', async () => {
  const storage = new DirectoryStorage(mkdtempSync(join(root, 'notes-')));
  const [old, newest] = [manifestAt(1), manifestAt(2)];
  const log = logFileName({ first: 2, last: 3, time: 4_000 });
  const own = ['app.sqlite', 'app.sqlite-wal', log, `${log}.0123abcd.partial`];
  const strange = ['app.sqlite.old', 'log.gz', 'mine.sqlite', 'notes.txt'];
  const folder = join(storage.url, backupName(old));
  mkdirSync(folder);
  for (const file of [...own, ...strange]) writeFileSync(join(folder, file), '1');
  writeFileSync(join(folder, MANIFEST), manifestText(old));
  mkdirSync(join(storage.url, backupName(newest)));
  for (const file of ['app.sqlite', MANIFEST])
    writeFileSync(join(storage.url, backupName(newest), file), '1');
  // The second time nothing says any more what was in the backup.
  for (let i = 0; i < 2; i++) {
    await removeOld(storage, newest, [1]);
    expect(readdirSync(folder).sort()).toEqual(strange);
  }
});

test('the mount point of a disk is found even before the directory is created', async () => {
  const outside = await new DirectoryStorage(root).mount();
  expect(root.startsWith(outside)).toBe(true);
  const disk = join(root, 'disk');
  mkdirSync(disk);
  const storage = new DirectoryStorage(join(disk, 'backups'));
  expect(await storage.mount()).toBe(outside);
});

test('the backup log leaves some free space on the disk', () => {
  const disk = (gigabytes: number, free: number) => {
    return { diskBytes: gigabytes * 2 ** 30, freeBytes: free * 2 ** 30 };
  };
  expect(leavesFreeSpace(disk(40, 4.1), 2 ** 20)).toBe(true);
  expect(leavesFreeSpace(disk(40, 4), 2 ** 20)).toBe(false);
  expect(leavesFreeSpace(disk(4_000, 11), 2 ** 20)).toBe(true);
  expect(leavesFreeSpace(disk(4_000, 10), 2 ** 20)).toBe(false);
});

test('a missing directory is blamed on the disk only if its parent is missing too', async () => {
  await expect(new DirectoryStorage(join(root, 'new')).folders()).rejects.toMatchObject({
    code: 'FILE_FAILED',
    message: expect.stringContaining('no backup until it has a database'),
  });
  await expect(new DirectoryStorage(join(root, 'gone', 'new')).folders()).rejects.toThrow(
    'it does not exist; check whether its disk is mounted',
  );
});
