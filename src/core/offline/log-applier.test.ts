import { expect, test } from 'vitest';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { digests, randomHistory } from '../../../test/support/offline/history.ts';
import { filesOf } from '../../../test/support/offline/written-directory.ts';
import {
  type Disk,
  type Entry,
  must,
  PAGE_SIZE_BYTES,
  randomBelow,
  SeededRandom,
  term,
} from '../../common/base/index.ts';
import { encodeFrames } from '../../common/wire/index.ts';
import { LogApplier } from './log-applier.ts';

/** Pages by number, from 1; each is identified by the number that fills it. */
type Databases = ReadonlyMap<string, readonly number[]>;

function image(pageNumber: number, fill: number, pages: number): Uint8Array {
  const bytes = new Uint8Array(PAGE_SIZE_BYTES).fill(fill);
  if (pageNumber === 1) new DataView(bytes.buffer).setUint32(28, pages);
  return bytes;
}

async function found(disk: Disk, applier: LogApplier): Promise<Databases> {
  await applier.flush();
  const sizes = new Map((await disk.list()).map(({ name, sizeBytes }) => [name, sizeBytes]));
  const databases = new Map<string, readonly number[]>();
  for (const [name, fileName] of applier.files) {
    const bytes = new Uint8Array(sizes.get(fileName) ?? 0);
    await (await disk.open(fileName, 'read')).read(0, bytes);
    const pages = Array.from({ length: bytes.length / PAGE_SIZE_BYTES }, (_, i) => {
      return bytes[(i + 1) * PAGE_SIZE_BYTES - 1];
    });
    databases.set(name, pages);
  }
  return databases;
}

const sorted = (databases: Databases) => Object.fromEntries([...databases].sort());

test.each(Array.from({ length: 60 }, (_, seed) => seed))(
  'copies made during writes are correct after applying the log since before them: seed %i',
  async (seed) => {
    const random = new SeededRandom(seed);
    const format = seed % 2 === 0 ? 1 : 2;
    const log = randomHistory(random, format, 200);
    let begin = randomBelow(random, log.length - 30);
    while (!log[begin].isWhole) begin++;
    // Each database is copied at a different moment.
    const disk = new SimulatedDisk({ random });
    const applier = new LogApplier(disk.mount(), (name) => name === 'left out');
    let copiedTo = begin;
    for (const name of log[begin].after.keys()) {
      copiedTo += randomBelow(random, 10);
      const images = log[copiedTo].after.get(name);
      if (images === undefined) {
        applier.skipUntilDeleted(name);
        continue;
      }
      disk.put(`${name}.sqlite`, new Uint8Array(Buffer.concat(images)));
      // Older backups do not record the index of a copy. Their entries hold whole pages, which may be applied twice.
      await applier.add(name, `${name}.sqlite`, images.length, format === 1 ? 0 : copiedTo + 1);
    }
    const end = copiedTo + randomBelow(random, log.length - copiedTo);
    for (let at = begin + 1; at <= end; at++) {
      await applier.apply({ first: at + 1, entries: [log[at].entry] });
      if (randomBelow(random, 10) === 0) await applier.flush();
    }
    await applier.flush();
    const files = await filesOf(disk.mount());
    const result = new Map(
      [...applier.files].map(([name, file]) => [name, [must(files.get(file))]]),
    );
    expect(digests(result)).toEqual(digests(log[end].after));
    await applier.close();
  },
);

test('the file of a database in a backup does not clash with that of a database which the log creates', async () => {
  const disk = new SimulatedDisk({ random: new SeededRandom(1) });
  const applier = new LogApplier(disk.mount(), () => false);
  disk.put('new-1.sqlite', image(1, 7, 1));
  await applier.add('new-1', 'new-1.sqlite', 1);
  const data = encodeFrames('other', [1], (_, target) => target.set(image(1, 8, 1)));
  await applier.apply({ first: 1, entries: [{ term: term(1), type: 'command', data }] });
  expect(sorted(await found(disk.mount(), applier))).toEqual({ 'new-1': [7], other: [8] });
  await applier.close();
});

test('entries of a database that the backup lacks are skipped until the log deletes it', async () => {
  const frames = (page: number, fill: number, size: number): Entry => {
    const copy = (_: number, target: Uint8Array) => target.set(image(page, fill, size));
    return { term: term(1), type: 'command', data: encodeFrames('one', [page], copy) };
  };
  const disk = new SimulatedDisk({ random: new SeededRandom(1) }).mount();
  const applier = new LogApplier(disk, () => false);
  applier.skipUntilDeleted('one');
  await applier.apply({ first: 1, entries: [frames(2, 1, 2), frames(1, 2, 2)] });
  expect(applier.files.size).toBe(0);
  await applier.apply({ first: 1, entries: [frames(1, 3, 0), frames(1, 4, 1)] });
  expect(await found(disk, applier)).toEqual(new Map([['one', [4]]]));
  await applier.close();
});
