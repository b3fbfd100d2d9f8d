import { expect, test } from 'vitest';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { CONFIGURATION, SEGMENT_BYTES } from '../../../test/support/log/log-driver.ts';
import {
  type Disk,
  type DiskFile,
  DiskLayer,
  type Entry,
  logIndex,
  type OpenMode,
  SeededRandom,
  term,
} from '../../common/base/index.ts';
import type { DurableLog } from './durable-log.ts';
import { openLog } from './index.ts';

const EVERYTHING = 1e9;

function simulated(): SimulatedDisk {
  return new SimulatedDisk({ random: new SeededRandom(1) });
}

async function opened(disk: Disk): Promise<DurableLog> {
  const { log } = await openLog(disk, { segmentBytes: SEGMENT_BYTES });
  return log;
}

function entry(ofTerm: number, bytes: number): Entry {
  return { term: term(ofTerm), type: 'command', data: new Uint8Array(bytes) };
}

async function append(log: DurableLog, first: number, ...entries: Entry[]): Promise<void> {
  await log.persist([{ kind: 'append', first: logIndex(first), entries }]);
}

test('entries can be read while their segment gets its final name', async () => {
  const disk = simulated().mount();
  let release = (): void => undefined;
  let held: Promise<void> | undefined;
  const slow: Disk = {
    path: disk.path,
    list: () => disk.list(),
    open: (name, mode) => disk.open(name, mode),
    remove: (name) => disk.remove(name),
    lock: () => disk.lock(),
    rename: async (from, to) => {
      await disk.rename(from, to);
      if (!from.startsWith('open-')) return;
      held ??= new Promise((resolve) => {
        release = resolve;
      });
    },
    syncDirectory: async () => {
      await held;
      await disk.syncDirectory();
    },
  };
  const log = await opened(slow);
  await log.bootstrap(CONFIGURATION);
  for (let i = 2; i < 7; i++) await append(log, i, entry(1, 1_000));
  // After a whole turn the log has seen the end of the renaming, and waits for the sync.
  do await new Promise((resolve) => setImmediate(resolve));
  while (held === undefined);
  const read = await log.readEntries(2, 2, EVERYTHING);
  release();
  await log.close();
  expect(read).toMatchObject([{ term: 1 }]);
});

test('a segment longer than its entries is read and shortened after a start', async () => {
  const disk = simulated();
  const before = await opened(disk.mount());
  await before.bootstrap(CONFIGURATION);
  await append(before, 2, entry(1, 800), entry(1, 800));
  await before.close();
  const name = disk.names().find((each) => /^\d+2-\d+3$/.test(each)) ?? '';
  const { content, size } = disk.image(name);
  const longer = new Uint8Array(SEGMENT_BYTES);
  longer.set(content.subarray(0, size));
  disk.put(name, longer);
  const log = await opened(disk.mount());
  expect(await log.readEntries(2, 2, EVERYTHING)).toMatchObject([{ term: 1 }]);
  await log.persist([{ kind: 'truncate', from: logIndex(3) }]);
  expect(log.lastIndex).toBe(2);
  await log.close();
});

test('entries refused by a full disk are never read, neither during the write nor after others replace them', async () => {
  const disk = simulated();
  const log = await opened(disk.mount());
  await log.bootstrap(CONFIGURATION);
  await append(log, 2, entry(1, 800));
  await new Promise((resolve) => setTimeout(resolve, 5));
  disk.setCapacity(disk.usedBytes);
  // One group over several segments; while it is written a follower needs the entry before it.
  const results: string[] = [];
  const appends = Array.from({ length: 10 }, (_, i) =>
    append(log, i + 3, entry(1, 1_600)).then(
      () => results.push('written'),
      () => results.push('refused'),
    ),
  );
  const ends = new Set<number>();
  while (results.length < appends.length) {
    expect(await log.readEntries(2, 2, EVERYTHING)).toMatchObject([{ term: 1 }]);
    ends.add(log.lastIndex);
  }
  expect(results).toEqual(appends.map(() => 'refused'));
  expect([...ends]).toEqual([2]);
  disk.setCapacity(Number.POSITIVE_INFINITY);
  const next = log.lastIndex + 1;
  await log.persist([{ kind: 'metadata', term: term(2), vote: 0n }]);
  for (let i = next; i < next + 6; i++) await append(log, i, entry(2, 800));
  expect(await log.readEntries(next, next, EVERYTHING)).toMatchObject([{ term: 2 }]);
  await log.close();
});

/** Counts the bytes that are read from a disk. */
class ReadCounter extends DiskLayer {
  bytes = 0;

  override async open(name: string, mode: OpenMode): Promise<DiskFile> {
    const file = await this.disk.open(name, mode);
    const read = file.read.bind(file);
    file.read = (offset, target) => {
      this.bytes += target.length;
      return read(offset, target);
    };
    return file;
  }
}

test('a reader that follows the open segment does not read it from its beginning each time', async () => {
  const disk = new ReadCounter(simulated().mount());
  const { log } = await openLog(disk, { segmentBytes: 2 ** 20 });
  await log.bootstrap(CONFIGURATION);
  disk.bytes = 0;
  for (let index = 2; index < 200; index += 2) {
    const entries = [index, index + 1].map((each) => entry(1, 1_000 + 8 * each));
    for (const [i, each] of entries.entries()) await append(log, index + i, each);
    // Like the archiver, it stops before the end, and asks for the rest at once.
    for (const [i, each] of entries.entries()) {
      const read = await log.readEntries(index + i, index + i, EVERYTHING);
      expect(read.map(({ data }) => data.length)).toEqual([each.data.length]);
    }
  }
  expect(disk.bytes).toBeLessThan(3 * 200 * 1_800);
  await log.close();
});

test('a backlog in the open segment is read from the disk once, however small the pieces are', async () => {
  const disk = new ReadCounter(simulated().mount());
  const { log } = await openLog(disk, { segmentBytes: 2 ** 20 });
  await log.bootstrap(CONFIGURATION);
  for (let index = 2; index < 200; index++) await append(log, index, entry(1, 1_000));
  disk.bytes = 0;
  for (let index = 2; index < 200; index++)
    expect(await log.readEntries(index, index, EVERYTHING)).toHaveLength(1);
  expect(disk.bytes).toBeLessThan(2 * 200 * 1_000);
  await log.close();
});
