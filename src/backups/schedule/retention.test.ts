import { describe, expect, test } from 'vitest';
import { must } from '../../common/base/index.ts';
import { logFileName } from '../storage/log-files.ts';
import {
  backupName,
  MANIFEST,
  type Manifest,
  manifestText,
  UPLOAD_PLAN,
} from '../storage/manifest.ts';
import { ANSWER_MS } from './line-watch.ts';
import type { BackupContext } from './make-backup.ts';
import { Retention, removeOld, removeUnfinished, type Scope } from './retention.ts';

/** Folders in memory, each file with its text. */
class Destination {
  readonly content = new Map<string, Map<string, string>>();
  /** Number of files that can still be removed. */
  removals = Number.POSITIVE_INFINITY;

  add(index: number, more: Partial<Manifest> = {}, database = 'app'): Manifest {
    const file = `${database}.sqlite`;
    const databases = [{ name: database, file, bytes: 1, sha256: 'a'.repeat(64) }];
    const name = { time: index * 1_000, index, cluster: 'one' };
    const manifest = { ...name, period: 0, node: 'n1:1', databases, logAfter: index, ...more };
    const files = { [file]: '1', [MANIFEST]: manifestText(manifest) };
    this.content.set(backupName(manifest), new Map(Object.entries(files)));
    return manifest;
  }

  filesOf(manifest: Manifest): Map<string, string> {
    return must(this.content.get(backupName(manifest)));
  }

  get indexes(): number[] {
    return [...this.content.keys()].map((name) => Number(name.split('-').at(-2)));
  }

  async folders() {
    return [...this.content].map(([name, files]) => {
      return { name, files: new Map([...files].map(([file, text]) => [file, text.length])) };
    });
  }

  async folder(name: string) {
    return (await this.folders()).find((each) => each.name === name);
  }

  async removeStaged(): Promise<void> {}

  async text(folder: string, file: string): Promise<string> {
    return must(this.content.get(folder)?.get(file));
  }

  async remove(folder: string, files: readonly string[]): Promise<void> {
    for (const file of files) {
      if (this.removals-- <= 0) throw new Error('interrupted');
      this.content.get(folder)?.delete(file);
    }
    if (this.content.get(folder)?.size === 0) this.content.delete(folder);
  }
}

test('KEPT: nothing is removed for a backup that the destination does not list whole', async () => {
  const destination = new Destination();
  destination.add(1);
  const newest = destination.add(2);
  destination.filesOf(newest).delete('app.sqlite');
  await expect(removeOld(destination, newest, [1])).rejects.toMatchObject({
    code: 'BACKUP_DAMAGED',
  });
  expect(destination.indexes).toEqual([1, 2]);
  // Nor does that backup count later.
  await removeOld(destination, destination.add(3), [2]);
  expect(destination.indexes).toEqual([1, 3]);
});

test('TIDY: a backup that lacks one of its databases stays for its usual time, and displaces no intact one', async () => {
  const destination = new Destination();
  const [app] = destination.add(1).databases;
  destination.add(2, { databases: [app, { ...app, name: 'lost', file: 'lost.sqlite' }] });
  await removeOld(destination, destination.add(3), [2]);
  expect(destination.indexes).toEqual([1, 2, 3]);
  await removeOld(destination, destination.add(4), [2]);
  expect(destination.indexes).toEqual([3, 4]);
});

test('KEPT: a backup stays while its log reaches further than that of the newest', async () => {
  const destination = new Destination();
  const [old, newest] = [destination.add(1), destination.add(10)];
  destination.filesOf(old).set(logFileName({ first: 2, last: 15, time: 15_000 }), '');
  expect(await removeOld(destination, newest, [1])).toMatchObject({ isDone: false });
  expect(destination.indexes).toEqual([1, 10]);
  destination.filesOf(newest).set(logFileName({ first: 11, last: 15, time: 15_000 }), '');
  expect(await removeOld(destination, newest, [1])).toMatchObject({ isDone: true });
  expect(destination.indexes).toEqual([10]);
});

test('KEPT: a later backup or upload stays although a slow clock has dated it earlier', async () => {
  const destination = new Destination();
  const newest = destination.add(10);
  destination.add(20, { time: 1_000 });
  const upload = destination.add(30, { time: 2_000 });
  destination.filesOf(upload).set(UPLOAD_PLAN, manifestText(upload)).delete(MANIFEST);
  await removeOld(destination, newest, [1]);
  expect(destination.indexes).toEqual([10, 20, 30]);
});

test('KEPT: an interrupted upload keeps its log while that continues the newest backup', async () => {
  const destination = new Destination();
  const [newest, upload] = [destination.add(1), destination.add(10)];
  destination.filesOf(newest).set(logFileName({ first: 2, last: 10, time: 10_000 }), '');
  const files = destination.filesOf(upload);
  const log = logFileName({ first: 11, last: 12, time: 12_000 });
  files.set(UPLOAD_PLAN, manifestText(upload)).set(log, '').delete(MANIFEST);
  const tidy = async () =>
    removeUnfinished(destination, await destination.folders(), 'one', new AbortController().signal);
  await tidy();
  expect([...files.keys()]).toEqual([UPLOAD_PLAN, log]);
  destination.filesOf(newest).set(logFileName({ first: 11, last: 13, time: 13_000 }), '');
  await tidy();
  expect(destination.indexes).toEqual([1]);
});

describe('before a backup', () => {
  async function indexesAfter(storage: Destination, claimIndex: number) {
    const retention = new Retention(
      { storage, schedule: {} } as unknown as BackupContext,
      async () => [],
    );
    const { signal } = new AbortController();
    await retention.makeSpace(await storage.folders(), 'one', claimIndex, signal);
    return storage.indexes;
  }

  function withUploads(...indexes: number[]) {
    const destination = new Destination();
    destination.add(1);
    for (const upload of indexes.map((index) => destination.add(index)))
      destination.filesOf(upload).set(UPLOAD_PLAN, manifestText(upload)).delete(MANIFEST);
    return destination;
  }

  test('KEPT: a backup that has lost its manifest stays, also one that a revert has left beyond the claim', async () => {
    const destination = new Destination();
    for (const index of [10, 30]) destination.filesOf(destination.add(index)).delete(MANIFEST);
    expect(await indexesAfter(destination, 20)).toEqual([10, 30]);
  });

  test('LINE: an upload beyond the claim stays until its cluster has moved to another line', async () => {
    const destination = withUploads(10, 9_000);
    expect(await indexesAfter(destination, 20)).toEqual([1, 9_000]);
    destination.add(9_010, { cluster: 'oneline2', branch: { parents: [{ line: 'one', end: 1 }] } });
    expect(await indexesAfter(destination, 30)).toEqual([1, 9_010]);
  });

  test('TIDY: an interrupted upload goes although the leader reports no index', async () => {
    expect(await indexesAfter(withUploads(10), 0)).toEqual([1]);
  });
});

test.each([0, 1, 2])(
  'TIDY: the copy of a deleted database goes although its removal stopped after %i files',
  async (removals) => {
    const destination = new Destination();
    const old = destination.add(1, {}, 'deleted');
    destination.filesOf(old).set(logFileName({ first: 2, last: 3, time: 3_000 }), '');
    const newest = destination.add(10);
    destination.removals = removals;
    await expect(removeOld(destination, newest, [1])).rejects.toThrow('interrupted');
    destination.removals = Number.POSITIVE_INFINITY;
    await removeOld(destination, newest, [1]);
    expect(destination.indexes).toEqual([10]);
  },
);

test('a series of extra backups displaces only a quarter of the scheduled ones', async () => {
  const destination = new Destination();
  for (let index = 1; index <= 8; index++) destination.add(index);
  for (let index = 9; index <= 20; index++)
    await removeOld(destination, destination.add(index, { isExtra: true }), [8]);
  expect(destination.indexes).toEqual([3, 4, 5, 6, 7, 8, 19, 20]);
});

test('LINE: only scheduled backups displace those of an abandoned line', async () => {
  const destination = new Destination();
  for (const index of [50, 60]) destination.add(index);
  const left: number[][] = [];
  for (const index of [10, 20, 30]) {
    const newest = destination.add(index, { cluster: 'oneline2', isExtra: index === 10 });
    const scope = { sharedUpTo: 0, displaced: ['one'], displacingAfter: 0 };
    await removeOld(destination, newest, [2], undefined, async () => scope);
    left.push(destination.indexes);
  }
  expect(left).toEqual([
    [50, 60, 10],
    [60, 10, 20],
    [20, 30],
  ]);
});

test('LINE: the backups of a retired copy do not displace those from before a later revert', async () => {
  const destination = new Destination();
  const ends = [
    { line: 'one', end: 60 },
    { line: 'oneline2', end: 56 },
  ];
  for (const index of [50, 60]) destination.add(index);
  const copy = { cluster: 'oneline2', branch: { parents: [{ line: 'one', end: 50 }] } };
  for (const index of [55, 56]) destination.add(index, copy);
  const decision = new Map([['quorate-lines.json', JSON.stringify({ format: 1, ends })]]);
  destination.content.set('kept-1-oneline1-of-2', decision);
  const reverted = { cluster: 'oneline3', isExtra: true, branch: { parents: ends } };
  const newest = backupName(destination.add(52, reverted));
  let now = 0;
  const platform = { clock: { now: () => now } };
  const context = { storage: destination, schedule: { keep: 2 }, platform };
  const retention = new Retention(context as unknown as BackupContext, async () => []);
  for (now of [0, ANSWER_MS]) await retention.apply(newest, new AbortController().signal);
  expect(destination.indexes.filter(Number.isInteger)).toEqual([50, 60, 52]);
});

test('LINE: the backups of a retired copy do not displace those from before the lines parted', async () => {
  const destination = new Destination();
  for (const index of [2, 4, 6, 30, 32, 34]) destination.add(index);
  const ends = [
    { line: 'one', end: 34 },
    { line: 'oneline2', end: 20 },
  ];
  const decision = new Map([['quorate-lines.json', JSON.stringify({ format: 1, ends })]]);
  destination.content.set('kept-1-oneline2-of-2', decision);
  const kept = { cluster: 'oneline2', branch: { parents: [{ line: 'one', end: 10 }] } };
  let now = 0;
  const platform = { clock: { now: () => now } };
  const context = { storage: destination, schedule: { keep: 3 }, platform, log: () => undefined };
  const retention = new Retention(context as unknown as BackupContext, async () => []);
  const left: number[][] = [];
  for (const index of [20, 40, 41, 42]) {
    const newest = backupName(destination.add(index, { ...kept, isExtra: index === 20 }));
    for (const _ of [1, 2]) {
      now += ANSWER_MS;
      await retention.apply(newest, new AbortController().signal);
    }
    left.push(destination.indexes.filter(Number.isInteger));
  }
  expect(left).toEqual([
    [2, 4, 6, 30, 32, 34, 20],
    [4, 6, 32, 34, 20, 40],
    [6, 34, 20, 40, 41],
    [40, 41, 42],
  ]);
});

test.each([
  [
    [2, { periodMs: 20_000, intervalMs: 10_000 }],
    [40, 50, 60, 70, 80],
  ],
  [
    [6, { periodMs: 20_000, intervalMs: 10_000 }],
    [30, 40, 50, 60, 70, 80],
  ],
  [
    [3, 1],
    [60, 70, 80],
  ],
])('AGREED: a backup stays if any member keeps it: %j', async (keeps, left) => {
  const destination = new Destination();
  for (const index of [10, 20, 30, 40, 50, 60, 70]) destination.add(index);
  await removeOld(destination, destination.add(80), keeps);
  expect(destination.indexes).toEqual(left);
});

describe('with a period to keep (PERIOD)', () => {
  /** A backup is dated by its index in seconds, so 30 s and two steps of 10 s reach back by 50. */
  const PERIOD = { periodMs: 30_000, intervalMs: 10_000 };

  async function indexesAfter(
    destination: Destination,
    indexes: readonly number[],
    scope: Partial<Scope> = {},
  ): Promise<number[]> {
    const whole = { sharedUpTo: 0, displaced: [], displacingAfter: 0, ...scope };
    for (const index of indexes)
      await removeOld(destination, destination.add(index), [PERIOD], undefined, async () => whole);
    return destination.indexes;
  }

  test('the period begins with an intact backup, and keeps the log of every later folder', async () => {
    const destination = new Destination();
    const [, , damaged, unlisted] = [10, 20, 30, 40].map((index) => destination.add(index));
    destination.filesOf(damaged).delete('app.sqlite');
    const log = logFileName({ first: 41, last: 50, time: 40_000 });
    destination.filesOf(unlisted).set(log, '').delete(MANIFEST);
    const left = await indexesAfter(destination, [50, 60, 70, 80]);
    expect(left).toEqual([20, 30, 40, 50, 60, 70, 80]);
    expect(await indexesAfter(destination, [90, 100])).toEqual([50, 60, 70, 80, 90, 100]);
  });

  test('LINE: the backups from before two lines parted stay', async () => {
    const indexes = [10, 20, 30, 40, 50, 60, 70, 80, 90];
    const left = await indexesAfter(new Destination(), indexes, { sharedUpTo: 20 });
    expect(left).toEqual([10, 20, 40, 50, 60, 70, 80, 90]);
  });

  test('LINE: a retired line stays whole until the period begins after the decision', async () => {
    const destination = new Destination();
    for (const index of [1, 2]) destination.add(index, { cluster: 'oneline2' });
    const scope = { displaced: ['oneline2'], displacingAfter: 15 };
    const left = await indexesAfter(destination, [10, 20, 30, 40, 50, 60], scope);
    expect(left).toEqual([1, 2, 10, 20, 30, 40, 50, 60]);
    expect(await indexesAfter(destination, [70], scope)).toEqual([20, 30, 40, 50, 60, 70]);
  });
});
