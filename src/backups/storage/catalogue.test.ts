import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { removeOld } from '../schedule/retention.ts';
import { chooseBackup, openSource } from './catalogue.ts';
import { backupName, MANIFEST, manifestText } from './manifest.ts';
import type { BackupFolder, BackupStorage } from './storage.ts';

const at = (hour: number): number => Date.UTC(2026, 11, 20, hour);

function backup(hour: number, index: number, cluster = 'one', files = [MANIFEST]): BackupFolder {
  const name = backupName({ time: at(hour), index, cluster });
  return { name, files: new Map(files.map((file) => [file, 1])) };
}

const others: readonly BackupFolder[] = [
  { name: 'photos', files: new Map([['cat.jpg', 1]]) },
  { name: 'one-7.partial', files: new Map([['app.sqlite', 1]]) },
  backup(9, 90, 'one', ['app.sqlite']),
];

test('the newest complete backup is selected, or the last one before a moment, and unusable ones are named', () => {
  const folders = [backup(3, 30), backup(1, 10), ...others, backup(2, 20)];
  const newest = chooseBackup(folders, 'storage');
  expect(newest).toMatchObject({ name: backup(3, 30).name, previous: backup(2, 20).name });
  expect(newest.skipped).toHaveLength(3);
  expect(chooseBackup(folders, 'storage', at(3) - 1).name).toBe(backup(2, 20).name);
  expect(chooseBackup(folders, 'storage', at(2)).name).toBe(backup(2, 20).name);
  expect(() => chooseBackup(folders, 'storage', at(1) - 1)).toThrow(
    /no backup from before 2026-12-20T/,
  );
  expect(() => chooseBackup(others, 'storage')).toThrow(/photos is not a backup/);
});

test('unusable folders are reported with the reason, and a long list of them is shortened', () => {
  const forbidden = { ...backup(4, 40, 'one', []), isForbidden: true };
  expect(() => chooseBackup([forbidden], 'storage')).toThrow(/cannot be read by this user/);
  const photos = Array.from({ length: 1_000 }, (_, i) => ({ name: `${i}`, files: new Map() }));
  const { skipped } = chooseBackup([...photos, backup(1, 10)], 'storage');
  expect(skipped).toHaveLength(11);
  expect(skipped.at(-1)).toBe('and 990 more, which --list shows');
});

test('a backup in a renamed folder is recognised by its manifest', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-renamed-'));
  const database = { name: 'app', file: 'app.sqlite', bytes: 1, sha256: 'a'.repeat(64) };
  const common = { period: 0, node: 'n1:1', databases: [database] };
  const manifest = { time: at(1), index: 10, cluster: 'one', ...common };
  writeFileSync(join(directory, MANIFEST), manifestText(manifest));
  await expect(openSource(directory, undefined)).rejects.toThrow(
    `rename it back to ${backupName(manifest)}`,
  );
  rmSync(directory, { recursive: true });
});

test('the path of a backup selects that backup alone, or with a time all backups of its cluster', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-named-'));
  const [first, other, last] = [backup(1, 10), backup(2, 20, 'two'), backup(3, 30)];
  for (const { name } of [first, other, last]) mkdirSync(join(directory, name));
  const source = await openSource(join(directory, last.name), undefined);
  const names = async (moment?: number): Promise<readonly string[]> =>
    (await source.folders(undefined, moment)).map(({ name }) => name).sort();
  expect(await names()).toEqual([last.name]);
  expect(await names(at(2))).toEqual([first.name, last.name]);
  rmSync(directory, { recursive: true });
});

test('a backup made while a clock was ahead is not mistaken for the newest', () => {
  const folders = [backup(1, 10), backup(23, 20), backup(2, 30)];
  expect(chooseBackup(folders, 'storage').name).toBe(backup(2, 30).name);
});

test('a backup made while a clock was behind is not mistaken for an earlier one', () => {
  const folders = [backup(3, 10), backup(1, 20), backup(4, 30), backup(5, 40)];
  expect(chooseBackup(folders, 'storage', at(3)).name).toBe(backup(3, 10).name);
  expect(() => chooseBackup(folders, 'storage', at(2))).toThrow(/no backup from before/);
  // Nothing contradicts the newest backup.
  expect(chooseBackup([...folders, backup(2, 50)], 'storage', at(6)).name).toBe(backup(2, 50).name);
});

test.each([1, 2, 5])(
  '%i are kept, always including the new one, and files of others are never removed',
  async (keep) => {
    const own = [backup(2, 10), backup(1, 8), backup(23, 5), backup(1, 3)];
    const interrupted = backup(1, 4, 'one', ['app.sqlite']);
    const later = [backup(1, 20), backup(3, 30), others[2]];
    const strangers = [others[0], backup(1, 10, 'two'), backup(9, 90, 'two', ['app.sqlite'])];
    const left = new Set([...own, ...strangers, ...later, interrupted]);
    const storage: Pick<BackupStorage, 'folders' | 'text' | 'remove'> = {
      folders: () => Promise.resolve([...left]),
      text: () => Promise.resolve('damaged'),
      remove: async (name) => {
        for (const folder of left) if (folder.name === name) left.delete(folder);
      },
    };
    // The clock was set back after the third. Later backups are another member's.
    const newest = { time: at(2), index: 10, cluster: 'one', period: 0, node: '', databases: [] };
    await removeOld(storage, newest, [keep]);
    const kept = own.slice(0, keep);
    expect(left).toEqual(new Set([...kept, ...strangers, ...later]));
  },
);
