import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { directoryForTest } from '../../../test/support/temporary-directory.ts';
import { DirectoryStorage } from './directory-storage.ts';
import { backupsHolding } from './holding-backups.ts';
import { logFileName } from './log-files.ts';
import { backupName, MANIFEST, manifestText } from './manifest.ts';

test('a backup is listed unless it cannot hold the deleted database', async () => {
  const root = directoryForTest('holding');
  let time = 0;
  const write = (cluster: string, index: number, database: string, hasLog: boolean): string => {
    time += 1_000;
    const databases = [{ name: database, file: 'a.sqlite', bytes: 4, sha256: '0'.repeat(64) }];
    const manifest = { time, index, cluster, period: 0, node: 'n1:1', databases };
    const name = backupName(manifest);
    mkdirSync(join(root, name));
    writeFileSync(join(root, name, MANIFEST), manifestText(manifest));
    if (hasLog)
      writeFileSync(join(root, name, logFileName({ first: index, last: index + 9, time })), '');
    return name;
  };
  const foreign = write('earlier', 900, 'other', true);
  write('own', 10, 'other', false);
  const logged = write('own', 20, 'other', true);
  const copied = write('own', 30, 'gone', true);
  const unreadable = write('own', 40, 'other', false);
  writeFileSync(join(root, unreadable, MANIFEST), '{');
  const newest = write('own', 60, 'other', true);
  for (const folder of ['own-1.partial', 'photos']) mkdirSync(join(root, folder));
  expect(
    await backupsHolding(new DirectoryStorage(root), { database: 'gone', index: 50, newest }),
  ).toEqual([
    { name: foreign, holds: 'log' },
    { name: logged, holds: 'log' },
    { name: copied, holds: 'copy' },
    { name: unreadable, holds: 'unknown' },
    { name: 'own-1.partial', holds: 'unknown' },
  ]);
});
