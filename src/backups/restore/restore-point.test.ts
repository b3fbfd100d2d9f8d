import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { directoryForTest } from '../../../test/support/temporary-directory.ts';
import { term } from '../../common/base/index.ts';
import { encodeRun } from '../../core/log/index.ts';
import { openSource, type RestoreTarget } from '../storage/catalogue.ts';
import { logFileName } from '../storage/log-files.ts';
import { backupName, MANIFEST, type Manifest, manifestText } from '../storage/manifest.ts';
import { DamagedFiles, findRestorePoint } from './restore-point.ts';

test('a restore warns if the log of the newest backup is missing or left out', async () => {
  const root = mkdtempSync(join(tmpdir(), 'quorate-point-'));
  try {
    const database = { name: 'app', file: 'app.sqlite', bytes: 4, sha256: '0'.repeat(64) };
    const common = { index: 2, cluster: 'one', period: 0, node: 'n1:1', databases: [database] };
    const notesOf = async (manifest: Manifest, log?: string): Promise<readonly string[]> => {
      const folder = join(root, backupName(manifest));
      mkdirSync(folder);
      writeFileSync(join(folder, database.file), 'text');
      writeFileSync(join(folder, MANIFEST), manifestText(manifest));
      if (log !== undefined) writeFileSync(join(folder, log), '');
      // With a log the backup itself is named.
      const from = log === undefined ? root : folder;
      const source = await openSource(from, undefined);
      return (await findRestorePoint(source, undefined, root, undefined)).notes;
    };
    // The backup was made without a log.
    expect(await notesOf({ ...common, time: 1_000 })).toEqual([]);
    const [note] = await notesOf({ ...common, time: 2_000, logAfter: 1 });
    expect(note).toContain('has no archived log, so writes after 1970-01-01T00:00:02.000Z are not');
    const log = 'log-2-9-1970-01-01T000007.000Z.gz';
    const named = await notesOf({ ...common, time: 3_000, logAfter: 1 }, log);
    expect(named).toEqual([
      expect.stringMatching(/was not applied.* with --at-index 9 \S+-2-one$/),
    ]);
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
});

test('a gap begins at the last recorded time, and the writes archived after that can be asked for', async () => {
  const root = directoryForTest('point');
  const databases = [{ name: 'app', file: 'app.sqlite', bytes: 4, sha256: '0'.repeat(64) }];
  const [folder] = [2, 50].map((index) => {
    const time = index * 2_000;
    const manifest = {
      time,
      index,
      logAfter: index,
      cluster: 'one',
      period: 0,
      node: 'n1:1',
      databases,
    };
    const path = join(root, backupName(manifest));
    mkdirSync(path);
    writeFileSync(join(path, 'app.sqlite'), 'text');
    writeFileSync(join(path, MANIFEST), manifestText(manifest));
    return path;
  });
  const entries = [{ term: term(1), type: 'barrier', data: new Uint8Array(8) }] as const;
  const runs = [
    encodeRun({ first: 3, previousTerm: 1, time: 5_000, entries }),
    encodeRun({ first: 4, previousTerm: 1, since: 5_000, time: 60_000, entries }),
  ];
  const file = logFileName({ first: 3, last: 4, time: 60_000 });
  writeFileSync(join(folder, file), Buffer.concat(runs.map((run) => gzipSync(run))));
  const stopAt = async (from: string, at: RestoreTarget) =>
    (await findRestorePoint(await openSource(from, undefined), at, root, undefined)).stop?.last;

  for (const at of [30_000, 60_000, 70_000])
    await expect(stopAt(root, at)).rejects.toThrow(
      /--at-index 4\. .*can be restored is --at 1970-01-01T00:00:05.000Z$/,
    );
  expect(await stopAt(root, 5_000)).toBe(3);
  expect(await stopAt(root, { index: 4 })).toBe(4);
  // Earlier releases have advised this.
  expect(await stopAt(folder, 60_000)).toBe(4);
});

test.each([
  ['has no log yet', true],
  ['was made without a log', false],
])(
  'a backup that %s is restored although the previous manifest is damaged',
  async (_, keepsLog) => {
    const root = directoryForTest('point');
    const databases = [{ name: 'app', file: 'app.sqlite', bytes: 4, sha256: '0'.repeat(64) }];
    const common = { cluster: 'one', period: 0, node: 'n1:1', databases };
    const [previous, newest] = [2, 50].map((index) => {
      const manifest = {
        ...common,
        time: index * 1_000,
        index,
        ...(keepsLog && { logAfter: index }),
      };
      const name = backupName(manifest);
      mkdirSync(join(root, name));
      writeFileSync(join(root, name, 'app.sqlite'), 'text');
      writeFileSync(join(root, name, MANIFEST), manifestText(manifest));
      return name;
    });
    writeFileSync(join(root, previous, MANIFEST), '{');
    const chosenFor = async (at?: number): Promise<string> =>
      (await findRestorePoint(await openSource(root, undefined), at, root, undefined)).backup.folder
        .name;

    expect(await chosenFor()).toBe(newest);
    expect(await chosenFor(60_000)).toBe(newest);
    await expect(chosenFor(10_000)).rejects.toThrow(`${previous} cannot be used`);
    rmSync(join(root, newest, 'app.sqlite'));
    await expect(chosenFor()).rejects.toThrow(DamagedFiles);
  },
);

test.each([
  ['has no log yet is restored by itself', 50, 50],
  ['was made without a log is reached by the log of the previous one', undefined, 2],
])('a backup that %s (SAVED)', async (_, logAfter, chosenIndex) => {
  const root = directoryForTest('point');
  const databases = [{ name: 'app', file: 'app.sqlite', bytes: 4, sha256: '0'.repeat(64) }];
  const common = { cluster: 'one', period: 0, node: 'n1:1', databases };
  const previous = { ...common, time: 2_000, index: 2, logAfter: 2 };
  for (const manifest of [previous, { ...common, time: 50_000, index: 50, logAfter }]) {
    const folder = join(root, backupName(manifest));
    mkdirSync(folder);
    writeFileSync(join(folder, 'app.sqlite'), 'text');
    writeFileSync(join(folder, MANIFEST), manifestText(manifest));
  }
  const log = logFileName({ first: 3, last: 50, time: 50_000 });
  writeFileSync(join(root, backupName(previous), log), 'noise');
  const source = await openSource(root, undefined);
  const { backup } = await findRestorePoint(source, undefined, root, undefined);
  expect(backup.manifest.index).toBe(chosenIndex);
});
