import { expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import { anchorOf, WrittenArchive } from '../../../test/support/backups/written-archive.ts';
import { describeLines, keepLine } from '../restore/keep-line.ts';
import { ANSWER_MS } from '../schedule/line-watch.ts';
import type { BackupContext } from '../schedule/make-backup.ts';
import { Retention } from '../schedule/retention.ts';
import { listBackups, openSource } from './catalogue.ts';
import { listLines } from './line-listing.ts';
import { hostReader } from './log-entries.ts';
import { backupName, MANIFEST, type Manifest } from './manifest.ts';

/** Runs the retention of the cluster that has made `newest`, and returns the folders that are left. */
async function retain(
  { storage }: WrittenArchive,
  newest: Manifest,
  keep: number | 'all' = 1,
  waitMs = ANSWER_MS,
): Promise<string[]> {
  const clock = new TestClock();
  const platform = { ...hostReader(storage).platform, clock };
  const context: unknown = { storage, platform, schedule: { keep }, log: () => undefined };
  const retention = new Retention(context as BackupContext, async () => []);
  const { signal } = new AbortController();
  await retention.apply(backupName(newest), signal);
  await clock.advance(waitMs);
  await retention.apply(backupName(newest), signal);
  return (await storage.folderNames()).map((name) => name.replace(/.*Z-/, '')).sort();
}

/** The first line ends at entry 20 when the second begins, and then gets more entries of the history `continued`. */
function twoLines(continued?: string) {
  const archive = new WrittenArchive();
  const first = archive.addBackup(2);
  archive.addLog(first, 'a', 3, 20);
  const branch = { parents: [{ line: 'one', end: 20 }], anchor: anchorOf('b', 22) };
  const second = archive.addBackup(22, { cluster: 'oneline2', branch });
  if (continued !== undefined) archive.addLog(first, continued, 21, 25);
  return { archive, first, second, branch };
}

test.each([
  ['has not grown', undefined],
  ['has grown only by the history of the new one', 'b'],
])('a line that %s is abandoned (LINE)', async (_, continued) => {
  const { archive, second } = twoLines(continued);
  expect((await archive.restorePoint()).backup.manifest.cluster).toBe('oneline2');
  expect(await retain(archive, second, 1, ANSWER_MS - 1)).toHaveLength(2);
  expect(await retain(archive, second, 'all')).toHaveLength(2);
  expect(await retain(archive, second)).toHaveLength(1);
});

test('a line that has some history of the new one is kept if another cluster continues it (LINE)', async () => {
  const { archive, second } = twoLines('b');
  archive.addBackup(40);
  expect(await retain(archive, second)).toEqual(['2-one', '22-oneline2', '40-one']);
  await expect(archive.restorePoint()).rejects.toThrow('--cluster oneline1');
});

test('a line that still grows is kept, and a restore asks for a line (LINE)', async () => {
  const { archive, second } = twoLines('a');
  expect(await retain(archive, second)).toHaveLength(2);
  // A member of 0.5.0 does not repeat how the line began.
  archive.addBackup(30, { cluster: 'oneline2' });
  await expect(archive.restorePoint()).rejects.toThrow(
    /--cluster oneline1:.*entry 25.*--cluster oneline2:/s,
  );
  const { stop, notes } = await archive.restorePoint(undefined, 'oneline1');
  expect(stop?.last).toBe(25);
  expect(notes.join()).not.toContain('ABANDONED');
});

test('each of two clusters applies --keep only to what it has written since they parted (LINE)', async () => {
  const { archive, branch } = twoLines();
  const [, earlier] = [30, 40].map((index) => archive.addBackup(index));
  const later = archive.addBackup(35, { cluster: 'oneline2', branch });
  expect(await retain(archive, earlier)).toEqual(['2-one', '22-oneline2', '35-oneline2', '40-one']);
  expect(await retain(archive, later)).toEqual(['2-one', '35-oneline2', '40-one']);
});

test('the kept line is restored without a flag, and its later backups displace the retired one (LINE)', async () => {
  const { archive, second } = twoLines('a');
  const { storage } = archive;
  await expect(keepLine(storage, 'one')).rejects.toThrow('Its lines are oneline1, oneline2');
  await keepLine(storage, 'oneline2');
  expect((await archive.restorePoint()).backup.manifest).toMatchObject({ cluster: 'oneline2' });
  expect(await keepLine(storage, 'oneline1')).toEqual(['oneline2']);
  const { stop, notes } = await archive.restorePoint();
  expect([stop?.last, notes.length]).toEqual([25, 1]);
  expect((await archive.restorePoint(undefined, 'oneline2')).notes.join()).toContain('RETIRED');
  expect(await listBackups(await openSource(storage.url, undefined))).toHaveLength(2);

  // The retired cluster still runs, so its line is spared until the command is repeated.
  archive.addLog(second, 'b', 23, 24);
  const newest = archive.addBackup(30);
  expect(await retain(archive, newest)).toContain('22-oneline2');
  expect(await describeLines(storage)).toMatchObject([
    { line: 'oneline1', state: 'current' },
    {
      line: 'oneline2',
      state: 'retired but in use',
      description: expect.stringContaining('newest write is from 1970'),
    },
  ]);
  await keepLine(storage, 'oneline1');
  expect(await retain(archive, newest)).toContain('22-oneline2');
  expect(await retain(archive, archive.addBackup(40))).not.toContain('22-oneline2');
  expect(await retain(archive, archive.addBackup(50))).toEqual(['50-one']);
});

test('backups are listed by line and index, whatever their dates (NEWEST)', async () => {
  const archive = new WrittenArchive();
  archive.addBackup(5, { time: 9_000 });
  archive.addBackup(7, { time: 8_000 });
  archive.addBackup(3, { cluster: 'oneline2' });
  archive.addBackup(1, { cluster: 'other', time: 20_000 });
  const listed = await listBackups(await openSource(archive.storage.url, undefined));
  expect(listed.map(({ name }) => name.split('Z-')[1])).toEqual([
    '5-one',
    '7-one',
    '3-oneline2',
    '1-other',
  ]);
});

test('a restore that asks for one of two clusters shows which line is retired (LINE)', async () => {
  const { archive } = twoLines('a');
  archive.addBackup(5, { cluster: 'two' });
  await keepLine(archive.storage, 'oneline2');
  await expect(archive.restorePoint()).rejects.toThrow(
    /--cluster oneline1 \(retired\):.*--cluster oneline2:.*--cluster two:/s,
  );
});

test('a backup that is removed after the listing does not fail the verdict (LINE)', async () => {
  const { archive, branch } = twoLines();
  const { storage } = archive;
  const removed = archive.addBackup(30, { cluster: 'oneline2', branch });
  const folders = await storage.folders();
  await storage.remove(backupName(removed), [MANIFEST]);
  const { lines } = await listLines(hostReader(storage), folders, 'one', undefined);
  expect(lines[1].branch).toEqual(branch);
});
