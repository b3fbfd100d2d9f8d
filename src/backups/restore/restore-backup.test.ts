import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { hasSqlite3 } from '../../../test/support/engine-pair.ts';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { backupName, MANIFEST, type Manifest, manifestText } from '../storage/manifest.ts';
import { restoreBackup } from './restore-backup.ts';

const root = directoryForFile('restore-test');

/** A backup with one database, whose file is a text. */
function writeBackup(): string {
  const database = { name: 'app', file: 'app.sqlite', bytes: 4, sha256: '0'.repeat(64) };
  const common = { time: 1_000, index: 2, cluster: 'one', period: 0, node: 'n1:1' };
  const manifest: Manifest = { ...common, databases: [database] };
  const folder = join(root, backupName(manifest));
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, database.file), 'text');
  writeFileSync(join(folder, MANIFEST), manifestText(manifest));
  return folder;
}

test('if a backup is removed while it is being restored, that is reported, and nothing is left behind', async () => {
  const folder = writeBackup();
  // Asked just before the files are read.
  const { signal } = new AbortController();
  signal.addEventListener = () => rmSync(folder, { recursive: true, force: true });
  const dir = join(root, 'restored');
  const restoring = restoreBackup({ from: root, dir, address: '127.0.0.1:9001', signal });
  await expect(restoring).rejects.toMatchObject({
    code: 'BACKUP_NOT_FOUND',
    message: expect.stringMatching(/was deleted during the restore/),
  });
  expect(existsSync(dir)).toBe(false);
});

test('the backup directory is refused as the data directory', async () => {
  const folder = writeBackup();
  for (const dir of [root, folder, join(folder, 'data')]) {
    for (const from of [root, folder]) {
      const restoring = restoreBackup({ from, dir, address: '127.0.0.1:9001' });
      await expect(restoring).rejects.toMatchObject({ code: 'OPTIONS' });
    }
  }
  expect(readdirSync(folder)).toHaveLength(2);
});

test.skipIf(!hasSqlite3)('several patterns choose databases, and each must match one', async () => {
  const from = join(root, 'several');
  const common = { time: 1_000, index: 2, cluster: 'one', period: 0, node: 'n1:1' };
  const folder = join(from, backupName(common));
  mkdirSync(folder, { recursive: true });
  const databases = ['app', 'customer-1', 'customer-2', 'log'].map((name) => {
    const file = `${name}.sqlite`;
    execFileSync('sqlite3', [join(folder, file), 'create table t(a)']);
    const content = readFileSync(join(folder, file));
    const sha256 = createHash('sha256').update(content).digest('hex');
    return { name, file, bytes: content.length, sha256 };
  });
  writeFileSync(join(folder, MANIFEST), manifestText({ ...common, databases }));
  const options = { from, dir: join(root, 'chosen'), address: '127.0.0.1:9001' };
  await expect(restoreBackup({ ...options, only: ['app', 'shop'] })).rejects.toThrow(
    'matches shop',
  );
  const restored = await restoreBackup({ ...options, only: ['customer-*', 'app', 'app'] });
  const names = restored.databases.map(({ name }) => name).toSorted();
  expect(names).toEqual(['app', 'customer-1', 'customer-2']);
});
