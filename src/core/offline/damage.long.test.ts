import { isDeepStrictEqual } from 'node:util';
import { describe, expect, test } from 'vitest';
import { damage, intactReach } from '../../../test/support/offline/damage.ts';
import { digests, MEMBER, randomHistory } from '../../../test/support/offline/history.ts';
import {
  diskWith,
  filesOf,
  mount,
  writeDirectory,
} from '../../../test/support/offline/written-directory.ts';
import { seedsOr } from '../../../test/support/seeds.ts';
import {
  type Disk,
  DiskError,
  logIndex,
  must,
  QuorateError,
  randomBelow,
  SeededRandom,
} from '../../common/base/index.ts';
import { encodeDelta, stampCommitTime } from '../../common/wire/index.ts';
import { DirectoryView, findLog, ignoreDamage, openLog, sortListing } from '../log/index.ts';
import { databaseImages } from './database-images.ts';
import { readDirectory } from './read-directory.ts';
import { rebuildCluster } from './rebuild-cluster.ts';
import { inspectDirectory } from './report.ts';

/** For a longer search: QUORATE_RUNS=100 npx vitest run src/core/offline/damage */
const SEEDS = seedsOr(2);
const LOST_SEGMENT = /(-\d{16}|open-\d): (remove|empty)/;
const OWNER = { ...MEMBER, isWaiting: false };

async function dump(disk: Disk) {
  const content = await readDirectory(await DirectoryView.take(disk));
  const found = new Map<string, Uint8Array[]>();
  for await (const { database, images } of databaseImages(content))
    found.set(database.name, [...(found.get(database.name) ?? []), images]);
  return { ...content, data: digests(found) };
}

async function recover(disk: Disk): Promise<void> {
  const { lastTerm, lastIndex } = await readDirectory(disk);
  await rebuildCluster(disk, {
    member: MEMBER,
    lastTerm,
    lastIndex,
    index: 1000,
    progress: () => undefined,
  });
}

/** The last entry that a node would serve; 0 = it would not start, or be quarantined. */
async function served(disk: Disk, hasIntactPages: boolean): Promise<number> {
  const sink = {
    begin: () => undefined,
    chunk: async () => undefined,
    placed: async () => hasIntactPages,
  };
  const loaded = await findLog(disk, sink).catch(ignoreDamage);
  return loaded?.quarantined === false ? loaded.lastIndex : 0;
}

async function directory(seed: number, format: 1 | 2, isEncrypted: boolean) {
  const random = new SeededRandom(4 * seed + 2 * format + Number(isEncrypted));
  const history = randomHistory(random, format, 50);
  const disk = diskWith(new Map());
  const original = mount(disk, isEncrypted);
  await writeDirectory(original, history, random);
  const stateAt = (index: number) => digests(index === 0 ? new Map() : history[index - 1].after);
  return {
    random,
    original,
    stateAt,
    end: history.length,
    files: await filesOf(disk.mount()),
  };
}

describe.each([
  [1, false],
  [1, true],
  [2, false],
  [2, true],
] as const)('log format %i, encrypted: %s', (format, isEncrypted) => {
  test.each(SEEDS)(
    'one damaged file costs only what no other file holds: seed %i',
    async (seed) => {
      const { random, original, stateAt, end, files } = await directory(seed, format, isEncrypted);
      expect(await dump(original)).toMatchObject({
        data: stateAt(end),
        damage: undefined,
        missing: undefined,
        doubt: undefined,
      });
      for (const [name, { length }] of files) {
        for (let round = 0; round < (length > 5000 ? 4 : 2); round++) {
          const changed = new Map(files);
          const what = damage(changed, name, random);
          const disk = mount(diskWith(changed), isEncrypted);
          const { data, lastIndex, missing, damage: found } = await dump(disk);
          expect(data, what).toEqual(stateAt(lastIndex));
          expect(lastIndex, what).toBeGreaterThanOrEqual(
            await intactReach(original, await filesOf(disk), format),
          );
          expect(lastIndex, what).toBeGreaterThanOrEqual(
            await served(disk, name !== 'quorate-pages'),
          );
          if (lastIndex < end)
            expect(missing, what).toMatchObject({ first: lastIndex + 1, last: end });
          else expect(missing?.last, what).toBeUndefined();
          if (round > 0) continue;
          const report = await inspectDirectory(disk, OWNER);
          expect(report, what).toMatchObject({ lastIndex, missing });
          expect(report.ok && lastIndex < end, what).toBe(false);
          // A damaged version number looks like the file of a newer release, which a recovery must not remove.
          if (found?.code === 'FORMAT_UNSUPPORTED') {
            await expect(recover(disk), what).rejects.toThrow(/newer release/);
            continue;
          }
          await recover(disk);
          expect((await dump(disk)).data, what).toEqual(data);
          expect((await inspectDirectory(disk, OWNER)).problems, what).toEqual([]);
        }
      }
    },
  );

  test.each(SEEDS)(
    'several damaged files give a state of the history, or say that they may not: seed %i',
    async (seed) => {
      const { random, stateAt, files } = await directory(seed, format, isEncrypted);
      for (let round = 0; round < 15; round++) {
        const changed = new Map(files);
        const any = (): string => [...changed.keys()][randomBelow(random, changed.size)];
        const what = [1, 2, 3].map(() => damage(changed, any(), random)).join('; ');
        const result = await dump(mount(diskWith(changed), isEncrypted)).catch((error: unknown) => {
          // A header whose key id and key are both damaged looks like that of a file with another key.
          expect(error, what).toMatchObject({ code: 'ENOKEY' });
        });
        if (result === undefined) continue;
        const { data, lastIndex, doubt } = result;
        // Once its landmarks are damaged too, nothing shows that the file before an open segment is gone.
        if (isDeepStrictEqual(data, stateAt(lastIndex))) continue;
        expect(what).toMatch(LOST_SEGMENT);
        expect(doubt, what).toContain('inconsistent');
      }
    },
  );
});

test.each([1, 2] as const)(
  'without the segment before an open one, the data is exact or reported as unconfirmed: format %i',
  async (format) => {
    const witnesses = ['quorate-commit', 'quorate-floor', 'quorate-checkpoint'];
    let inexact = 0;
    for (let seed = 1; seed <= 8; seed++) {
      const { original, stateAt, files } = await directory(seed, format, false);
      const { closed, open } = sortListing(await original.list());
      const before = [...closed, ...open].at(-2);
      if (open.length === 0 || before === undefined) continue;
      for (let bits = 0; bits < 2 ** witnesses.length; bits++) {
        const gone = [before.name, ...witnesses.filter((_, i) => (bits >> i) & 1)];
        const left = new Map([...files].filter(([name]) => !gone.includes(name)));
        const disk = diskWith(left).mount();
        const { data, lastIndex } = await dump(disk);
        if (isDeepStrictEqual(data, stateAt(lastIndex))) continue;
        inexact++;
        const { notes, problems } = await inspectDirectory(disk, OWNER);
        expect([...notes, ...problems].join(), `seed ${seed}: ${gone}`).toContain('inconsistent');
      }
    }
    expect(inexact).toBeGreaterThan(0);
  },
);

test('an interrupted recovery of a damaged directory loses nothing more, and can be repeated', async () => {
  const { files } = await directory(1, 2, false);
  const last = must(
    [...files.keys()]
      .filter((name) => /^(\d|open)/.test(name))
      .sort()
      .at(-1),
  );
  const changed = new Map([
    ...files,
    [last, must(files.get(last)).subarray(0, 100)],
    ['metadata1', new Uint8Array(32).fill(7)],
  ]);
  const before = await dump(diskWith(changed).mount());
  expect(before).toMatchObject({ loaded: undefined, missing: { first: before.lastIndex + 1 } });
  const ends = new Set<number>();
  for (let failing = 1, isDone = false; !isDone; failing++) {
    const disk = diskWith(changed, failing);
    const progress = (): void => {
      const at = disk.calls + failing;
      disk.setFault(() => (disk.calls >= at ? { kind: 'error', code: 'EIO' } : undefined));
    };
    try {
      await rebuildCluster(disk.mount(), { ...before, member: MEMBER, index: 1000, progress });
      isDone = true;
    } catch (error) {
      if (!(error instanceof QuorateError || error instanceof DiskError)) throw error;
    }
    disk.setFault(undefined);
    disk.crash();
    const { data, lastIndex } = await dump(disk.mount());
    expect(data).toEqual(before.data);
    ends.add(lastIndex);
    // Once the recovery has taken effect, a start finishes it too.
    if (lastIndex === 1000 && failing % 2 === 0) await (await openLog(disk.mount())).log.close();
    else await recover(disk.mount());
    expect(await dump(disk.mount())).toMatchObject({
      data,
      damage: undefined,
      loaded: { quarantined: false },
    });
  }
  expect([...ends]).toEqual([before.lastIndex, 1000]);
});

test('a delta that does not fit its pages ends the data, although its batch is intact', async () => {
  const random = new SeededRandom(1);
  const history = randomHistory(random, 2, 20);
  const disk = diskWith(new Map()).mount();
  await writeDirectory(disk, history, random);
  const { entry, after } = must(history.at(-1));
  const other = (_: number, target: Uint8Array): void => target.set(target.map((_, i) => i));
  const data = must(encodeDelta([...after.keys()][0], [2], other, other));
  stampCommitTime(data, 2e12);
  const first = logIndex(history.length + 1);
  const { log } = await openLog(disk);
  await log.persist([{ kind: 'append', first, entries: [{ ...entry, data }] }]);
  await log.close();
  const missing = { first, last: first };
  expect(await dump(disk)).toMatchObject({
    data: digests(after),
    damage: { code: 'MALFORMED' },
    missing,
  });
  expect(await inspectDirectory(disk, OWNER)).toMatchObject({
    ok: false,
    isDamaged: true,
    missing,
  });
});
