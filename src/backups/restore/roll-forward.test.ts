import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { must, PAGE_SIZE_BYTES, term } from '../../common/base/index.ts';
import { encodeFrames } from '../../common/wire/index.ts';
import { encodeRun } from '../../core/log/index.ts';
import { DirectoryStorage } from '../storage/directory-storage.ts';
import { logFileName, logOf } from '../storage/log-files.ts';
import { backupName, type Manifest } from '../storage/manifest.ts';
import { logPointAt } from './log-point.ts';
import { rollForward } from './roll-forward.ts';

const root = directoryForFile('replay');

/** A database of one page, whose last byte tells which entry wrote it. */
function page(index: number): Uint8Array {
  const bytes = new Uint8Array(PAGE_SIZE_BYTES).fill(index);
  new DataView(bytes.buffer).setUint32(28, 1);
  return bytes;
}

const manifest: Manifest = {
  time: 1_000,
  index: 2,
  cluster: 'one',
  period: 0,
  node: 'n1:1',
  databases: [{ name: 'app', file: 'app.sqlite', bytes: PAGE_SIZE_BYTES, sha256: '' }],
  logAfter: 0,
};

/** A write to a database that was committed at an unknown moment of a span. */
type LateWrite = { since: number; time: number; database?: string };

/** Files of a log, each with runs of one entry that were committed at these moments. */
async function stateAt(
  files: readonly (readonly (number | LateWrite)[])[],
  at: number | undefined,
  meanwhile: (folder: string) => void = () => undefined,
) {
  const name = backupName(manifest);
  const storage = new DirectoryStorage(mkdtempSync(join(root, 'storage-')));
  const folder = join(storage.url, name);
  mkdirSync(folder);
  writeFileSync(join(folder, 'app.sqlite'), page(0));
  let index = 0;
  for (const writes of files) {
    const first = index + 1;
    const times = writes.map((each): Partial<LateWrite> & { time: number } =>
      typeof each === 'number' ? { time: each } : each,
    );
    const runs = times.map(({ since, time, database = 'app' }) => {
      index++;
      const data = encodeFrames(database, [1], (_, target) => target.set(page(index)));
      const entries = [{ term: term(1), type: 'command', data }] as const;
      return gzipSync(encodeRun({ first: index, previousTerm: 1, time, since, entries }));
    });
    const file = logFileName({ first, last: index, time: must(times.at(-1)).time });
    writeFileSync(join(folder, file), Buffer.concat(runs));
  }
  const temporary = mkdtempSync(join(root, 'temporary-'));
  const found = must(await storage.folder(name));
  meanwhile(folder);
  const backup = {
    storage,
    folder: found,
    manifest,
    temporary,
    signal: undefined,
    ...logOf([found], manifest),
  };
  const isWanted = (database: string): boolean => database === 'app';
  const stop = await logPointAt(backup, at, isWanted);
  if (stop === undefined) return undefined;
  const { app } = await rollForward(backup, [join(folder, 'app.sqlite')], stop, isWanted);
  return readFileSync(app).at(-1);
}

test('everything up to a moment is restored, and nothing later', async () => {
  const files = [[500, 900], [2_000, 3_000], [4_000]];
  expect(await stateAt(files, undefined)).toBe(5);
  expect(await stateAt(files, 9_000)).toBe(5);
  expect(await stateAt(files, 4_000)).toBe(5);
  expect(await stateAt(files, 3_999)).toBe(4);
  expect(await stateAt(files, 2_500)).toBe(3);
  // The backup itself.
  expect(await stateAt(files, 1_500)).toBe(2);
  expect(await stateAt(files, 1_000)).toBe(2);
  // The last database was copied between two marks, and all are restored to that moment.
  expect(await stateAt([[500, 2_000], [3_000]], 1_500)).toBe(2);
  expect(await stateAt([[500]], 1_500)).toBeUndefined();
});

test('a moment among writes of unknown times is refused, and both moments in the message work', async () => {
  const late = { since: 10_000, time: 60_000 };
  const files = [
    [500, 900],
    [2_000, late],
    [late, 90_000],
  ];
  await expect(stateAt(files, 30_000)).rejects.toMatchObject({
    code: 'BACKUP_NOT_FOUND',
    message: expect.stringMatching(/--at 1970-01-01T00:00:10.000Z.*--at 1970-01-01T00:01:00.000Z/),
  });
  expect(await stateAt(files, 9_000)).toBe(3);
  expect(await stateAt(files, 10_000)).toBe(3);
  expect(await stateAt(files, 60_000)).toBe(5);
  expect(await stateAt(files, 80_000)).toBe(5);
  expect(await stateAt(files, undefined)).toBe(6);
  // After a restart, the span begins at the last time that is known, and may end in several steps.
  const steps = [[500, 900], [5_000], [{ since: 0, time: 60_000 }], [{ since: 0, time: 61_000 }]];
  for (const at of [30_000, 60_000, 60_500])
    await expect(stateAt(steps, at)).rejects.toThrow(/--at \S+00:05.000Z.*--at \S+01:01.000Z/);
  expect(await stateAt(steps, 5_000)).toBe(3);
  expect(await stateAt(steps, 61_000)).toBe(5);
  // Only writes to the databases that are restored count.
  const other = { ...late, database: 'other' };
  expect(await stateAt([[500, 900], [2_000, other], [90_000]], 30_000)).toBe(3);
  await expect(stateAt([[500, 900], [2_000, other], [late]], 30_000)).rejects.toThrow(
    'not recorded',
  );
});

test('the times of the member that took over count, although the one that woke up has dated earlier writes later', async () => {
  for (const database of ['app', 'other']) {
    const files = [
      [500, 900],
      [2_000, { since: 2_000, time: 20_000, database }],
      [3_000, 10_000, 19_000, 21_000],
    ];
    expect(await stateAt(files, 12_000)).toBe(6);
    for (const at of [19_500, 20_000, 20_500]) expect(await stateAt(files, at)).toBe(7);
    expect(await stateAt(files, 21_000)).toBe(8);
  }
});

test('a restore works while the running cluster replaces its newest log file by longer ones', async () => {
  const grow = (folder: string): void => {
    const last = must(readdirSync(folder).find((name) => name.startsWith('log-3-')));
    const run = encodeRun({
      first: 5,
      previousTerm: 1,
      time: 3_000,
      entries: [{ term: term(1), type: 'barrier', data: new Uint8Array(8) }],
    });
    const content = Buffer.concat([readFileSync(join(folder, last)), gzipSync(run)]);
    writeFileSync(join(folder, last), content);
    renameSync(join(folder, last), join(folder, logFileName({ first: 3, last: 5, time: 3_000 })));
  };
  const files = [
    [500, 900],
    [2_000, 3_000],
  ];
  for (const at of [undefined, 3_000]) expect(await stateAt(files, at, grow)).toBe(4);
  expect(await stateAt(files, 2_500, grow)).toBe(3);
});

test('a clock that was wrong for a while does not hide earlier and later writes', async () => {
  const ahead = [[2_000], [3_000], [90_000], [91_000], [4_000], [5_000], [6_000]];
  expect(await stateAt(ahead, 3_500)).toBe(2);
  expect(await stateAt(ahead, 4_500)).toBe(5);
  expect(await stateAt(ahead, 5_500)).toBe(6);
  expect(await stateAt(ahead, 50_000)).toBe(7);
  const behind = [[20_000, 30_000], [40_000, 100, 200, 50_000], [60_000]];
  expect(await stateAt(behind, 35_000)).toBe(2);
  expect(await stateAt(behind, 45_000)).toBe(3);
  expect(await stateAt(behind, 55_000)).toBe(6);
  // It is unknown whose clock is right: better too little than later changes.
  expect(await stateAt([[1_000, 20_000], [30_000, 10_000], [40_000]], 25_000)).toBe(2);
  // The last write may be from any time after the one before it.
  await expect(stateAt([[20_000], [30_000], [10_000]], 40_000)).rejects.toThrow('set back');
});
