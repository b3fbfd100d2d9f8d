import { expect, test } from 'vitest';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import {
  type Disk,
  type Entry,
  PAGE_SIZE_BYTES,
  randomBelow,
  SeededRandom,
  term,
} from '../../common/base/index.ts';
import { encodeFrames } from '../../common/wire/index.ts';
import { FileReplay } from './file-replay.ts';

/** Pages by number, from 1; each is identified by the number that fills it. */
type Databases = ReadonlyMap<string, readonly number[]>;

interface Step {
  readonly entry: Entry;
  /** All databases after it. */
  readonly after: Databases;
  /** Whether no transaction is committed in part. */
  readonly isWhole: boolean;
}

const barrier: Entry = { term: term(1), type: 'barrier', data: new Uint8Array(8) };

function image(pageNumber: number, fill: number, pages: number): Uint8Array {
  const bytes = new Uint8Array(PAGE_SIZE_BYTES).fill(fill);
  if (pageNumber === 1) new DataView(bytes.buffer).setUint32(28, pages);
  return bytes;
}

/** A log as leaders write it: databases grow, shrink, go and return; transactions may be long, or never end. */
function randomLog(random: SeededRandom): readonly Step[] {
  const steps: Step[] = [];
  let databases = new Map<string, readonly number[]>();
  const command = (data: Uint8Array, isWhole: boolean): void => {
    const entry: Entry = { term: term(1), type: 'command', data };
    steps.push({ entry, after: databases, isWhole });
  };
  for (let fill = 1; fill < 200; fill++) {
    const name = ['one', 'two'][randomBelow(random, 2)];
    const old = databases.get(name) ?? [];
    if (old.length > 0 && randomBelow(random, 12) === 0) {
      databases = new Map([...databases].filter(([other]) => other !== name));
      command(
        encodeFrames(name, [1], (_, target) => target.set(image(1, fill, 0))),
        true,
      );
      continue;
    }
    const size = 1 + randomBelow(random, 12);
    const changed = Array.from({ length: size }, (_, i) => i + 1).filter((page) => {
      return page === 1 || page > old.length || randomBelow(random, 3) === 0;
    });
    const pages = Array.from({ length: size }, (_, i) => {
      return changed.includes(i + 1) ? fill : old[i];
    });
    const write = (some: readonly number[], before: number, isLast: boolean): Uint8Array => {
      const copy = (page: number, target: Uint8Array) => target.set(image(page, fill, size));
      return encodeFrames(name, some, copy, { before, isLast });
    };
    const parts = changed.length > 3 && randomBelow(random, 2) === 0 ? 3 : 1;
    const rest = changed.toReversed();
    for (let part = 1, before = 0; part <= parts; part++) {
      const some = part === parts ? rest.splice(0) : rest.splice(0, 1);
      if (part === parts) databases = new Map([...databases, [name, pages]]);
      command(write(some, before, part === parts), part === parts);
      before += some.length;
      if (part < parts && randomBelow(random, 6) === 0) {
        steps.push({ entry: barrier, after: databases, isWhole: true });
        break;
      }
    }
  }
  return steps;
}

async function found(disk: Disk, replay: FileReplay): Promise<Databases> {
  const sizes = new Map((await disk.list()).map(({ name, sizeBytes }) => [name, sizeBytes]));
  const databases = new Map<string, readonly number[]>();
  for (const [name, fileName] of replay.files) {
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
    const log = randomLog(random);
    let begin = randomBelow(random, log.length - 30);
    while (!log[begin].isWhole) begin++;
    // Each database is copied at a different moment.
    const disk = new SimulatedDisk({ random });
    const replay = new FileReplay(disk.mount(), (name) => name === 'left out');
    const names = [...log[begin].after.keys()];
    let copiedTo = begin;
    for (const name of names) {
      copiedTo += randomBelow(random, 10);
      const pages = log[copiedTo].after.get(name);
      if (pages === undefined) continue;
      const images = pages.map((fill, i) => image(i + 1, fill, pages.length));
      disk.put(`${name}.sqlite`, new Uint8Array(Buffer.concat(images)));
      await replay.add(name, `${name}.sqlite`, pages.length);
    }
    const end = copiedTo + randomBelow(random, log.length - copiedTo);
    const entries = log.slice(begin + 1, end + 1).map(({ entry }) => entry);
    await replay.apply({ entries });
    expect(sorted(await found(disk.mount(), replay))).toEqual(sorted(log[end].after));
    await replay.close();
  },
);

test('the file of a database in a backup does not clash with that of a database which the log creates', async () => {
  const disk = new SimulatedDisk({ random: new SeededRandom(1) });
  const replay = new FileReplay(disk.mount(), () => false);
  disk.put('new-1.sqlite', image(1, 7, 1));
  await replay.add('new-1', 'new-1.sqlite', 1);
  const data = encodeFrames('other', [1], (_, target) => target.set(image(1, 8, 1)));
  await replay.apply({ entries: [{ term: term(1), type: 'command', data }] });
  expect(sorted(await found(disk.mount(), replay))).toEqual({ 'new-1': [7], other: [8] });
  await replay.close();
});

test('entries of a database that the backup lacks are skipped until the log deletes it', async () => {
  const frames = (page: number, fill: number, size: number): Entry => {
    const copy = (_: number, target: Uint8Array) => target.set(image(page, fill, size));
    return { term: term(1), type: 'command', data: encodeFrames('one', [page], copy) };
  };
  const disk = new SimulatedDisk({ random: new SeededRandom(1) }).mount();
  const replay = new FileReplay(disk, () => false);
  replay.skipUntilDeleted('one');
  await replay.apply({ entries: [frames(2, 1, 2), frames(1, 2, 2)] });
  expect(replay.files.size).toBe(0);
  await replay.apply({ entries: [frames(1, 3, 0), frames(1, 4, 1)] });
  expect(await found(disk, replay)).toEqual(new Map([['one', [4]]]));
  await replay.close();
});
