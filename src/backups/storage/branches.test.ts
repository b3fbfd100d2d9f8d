import { expect, test } from 'vitest';
import { anchorOf, WrittenArchive } from '../../../test/support/backups/written-archive.ts';
import { removeOld } from '../schedule/retention.ts';
import { liveParentsOf } from './branches.ts';
import { listBackups, openSource } from './catalogue.ts';
import { hostReader } from './log-entries.ts';

/** The first line ends at entry 20 when the second begins, and then gets more entries of the history `continued`. */
function twoLines(continued?: string) {
  const archive = new WrittenArchive();
  const first = archive.addBackup(2);
  archive.addLog(first, 'a', 3, 20);
  const branch = { parents: [{ line: 'one', end: 20 }], anchor: anchorOf('b', 22) };
  const second = archive.addBackup(22, { cluster: 'oneline2', branch });
  if (continued !== undefined) archive.addLog(first, continued, 21, 25);
  const retainOne = async (): Promise<readonly string[]> => {
    const { storage } = archive;
    await removeOld(storage, second, 1, undefined, (folders, line) =>
      liveParentsOf(hostReader(storage), folders, line, undefined),
    );
    return await storage.folderNames();
  };
  return { archive, retainOne };
}

test.each([
  ['has not grown', undefined],
  ['has grown only by the history of the new one', 'b'],
])('a line that %s is abandoned (LINE)', async (_, continued) => {
  const { archive, retainOne } = twoLines(continued);
  expect((await archive.restorePoint()).backup.manifest.cluster).toBe('oneline2');
  expect(await retainOne()).toHaveLength(1);
});

test('a line that still grows is kept, and a restore asks for a line (LINE)', async () => {
  const { archive, retainOne } = twoLines('a');
  expect(await retainOne()).toHaveLength(2);
  // A member of 0.5.0 does not repeat how the line began.
  archive.addBackup(30, { cluster: 'oneline2' });
  await expect(archive.restorePoint()).rejects.toThrow(
    /--cluster oneline1:.*entry 25.*--cluster oneline2:/s,
  );
  const { stop, notes } = await archive.restorePoint(undefined, 'oneline1');
  expect(stop?.last).toBe(25);
  expect(notes.join()).not.toContain('ABANDONED');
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
