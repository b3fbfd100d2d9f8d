import { expect, test } from 'vitest';
import { anchorOf, WrittenArchive } from '../../../test/support/backups/written-archive.ts';
import { describeLines } from '../restore/keep-line.ts';
import { partingOf } from './line-parting.ts';
import { hostReader } from './log-entries.ts';

interface TwoLines {
  /** The term of each entry of the first line, from index 11 on. Entry N is from second N. */
  readonly terms: readonly number[];
  /** The index and the term at which the second line begins. */
  readonly anchor: number;
  readonly laterTerm: number;
}

function archiveOf({ terms, anchor, laterTerm }: TwoLines): WrittenArchive {
  const archive = new WrittenArchive();
  const first = archive.addBackup(10);
  for (const [i, term] of terms.entries()) archive.addLog(first, 'app', 11 + i, 11 + i, () => term);
  const parents = [{ line: 'one', end: 10 + terms.length }];
  const branch = { parents, anchor: anchorOf('other', anchor) };
  const second = archive.addBackup(anchor, { cluster: 'oneline2', time: 100_000, branch });
  archive.addLog(second, 'other', anchor + 1, anchor + 1, () => laterTerm);
  return archive;
}

test.each([
  ['a revert', { terms: [1, 1, 1, 1, 1, 1], anchor: 14, laterTerm: 2 }, 14, undefined],
  [
    'a copy beside its original',
    { terms: [1, 1, 2, 2, 2], anchor: 19, laterTerm: 1 },
    13,
    undefined,
  ],
  ['a copy of a stopped node', { terms: [1, 1, 2, 2, 2, 2], anchor: 15, laterTerm: 2 }, 15, 13],
  ['a copy that has written little', { terms: [1, 1, 2, 2], anchor: 19, laterTerm: 3 }, 14, 13],
])('finds when the lines parted after %s (LINE)', async (_, lines, latest, electedAt) => {
  const { storage } = archiveOf(lines);
  const parting = await partingOf(
    hostReader(storage),
    await storage.folders(),
    { earlier: 'one', later: 'oneline2' },
    undefined,
  );
  expect(parting).toMatchObject({
    latest: latest * 1_000,
    electedAt: electedAt && electedAt * 1_000,
  });
});

test('the list of lines, the refusal and a restore from the earlier line say when they parted (LINE)', async () => {
  const archive = archiveOf({ terms: [1, 1, 2, 2, 2, 2], anchor: 15, laterTerm: 2 });
  const parted =
    /oneline1 and oneline2 parted at \S+:15\.000Z at the latest, or already at \S+:13\.000Z/;
  expect((await describeLines(archive.storage))[1].description).toMatch(parted);
  await expect(archive.restorePoint(14_000)).rejects.toThrow(parted);
  const notesAt = async (time: number) =>
    (await archive.restorePoint(time, 'oneline1')).notes.join('\n');
  expect(await notesAt(14_000)).toMatch(/warning: .*another cluster's writes.*before \S+:13\.000Z/);
  expect(await notesAt(12_000)).toMatch(parted);
  expect(await notesAt(12_000)).not.toContain('warning');
});
