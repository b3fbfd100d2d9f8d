import { expect, test } from 'vitest';
import { anchorOf, WrittenArchive } from '../../../test/support/backups/written-archive.ts';

const FAR_AHEAD = { time: 900_000_000 };

test.each([
  ['has its anchor', 'a', 3, { ...FAR_AHEAD, anchor: anchorOf('a', 9) }, 20],
  ['has another entry at its anchor', 'b', 3, { anchor: anchorOf('a', 9) }, 12],
  ['overlaps with its log', 'a', 3, FAR_AHEAD, 20],
  ['differs from its log', 'b', 3, {}, 12],
  ['cannot be compared with a backup of 0.5.0', 'a', 13, { ...FAR_AHEAD, commitMs: 1 }, 20],
  ['cannot be compared with a backup of 0.4.0, and is dated later', 'a', 13, {}, 20],
  ['cannot be compared with a backup of 0.4.0, and is dated earlier', 'b', 13, FAR_AHEAD, 12],
])(
  'entries decide whether an earlier folder continues a backup (LINE): it %s',
  async (_, history, first, more, end) => {
    const archive = new WrittenArchive();
    archive.addLog(archive.addBackup(2), history, first, 20);
    archive.addLog(archive.addBackup(10, more), 'a', 11, 12);
    const { stop, notes } = await archive.restorePoint();
    expect(stop?.last).toBe(end);
    expect(notes).toEqual(end === 20 ? [] : [expect.stringContaining('left out')]);
  },
);

test('the anchor alone reveals another history, if the backup has no log yet (LINE)', async () => {
  const archive = new WrittenArchive();
  archive.addLog(archive.addBackup(2), 'b', 3, 20);
  archive.addBackup(10, { anchor: anchorOf('a', 9) });
  const { backup, stop } = await archive.restorePoint();
  expect([backup.manifest.index, stop]).toEqual([10, undefined]);
});

test('a restore without commit times says that it may contain later writes (WHEN)', async () => {
  const archive = new WrittenArchive();
  const backup = archive.addBackup(2);
  const notes = async (): Promise<string> => (await archive.restorePoint(60_000)).notes.join();
  expect(await notes()).toContain('may contain writes from after');
  archive.addLog(backup, 'a', 3, 5);
  expect(await notes()).toContain('may contain writes from after');
});
