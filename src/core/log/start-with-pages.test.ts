import { expect, it } from 'vitest';
import { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { diskWith, type Image, imageOf } from '../../../test/support/log/disk-faults.ts';
import { raftOn } from '../../../test/support/log/raft-on.ts';
import {
  type Configuration,
  type Entry,
  logIndex,
  PAGE_SIZE_BYTES,
  SeededRandom,
  term,
} from '../../common/base/index.ts';
import { CHECKPOINT_NAME, encodeConfiguration, PAGES_NAME } from '../../common/cluster/index.ts';
import { type DurableLog, findCheckpoint, openLog, removeLog } from './index.ts';

const CONFIGURATION: Configuration = {
  members: [{ id: 1n, address: '10.0.0.1:9001', role: 'voter' }],
};

function entry(entryTerm: number, words = 1): Entry {
  return { term: term(entryTerm), type: 'command', data: new Uint8Array(8 * words).fill(words) };
}

const PAGE_FILES = [CHECKPOINT_NAME, PAGES_NAME];

/** Accepts any state of the page file. */
const SINK = {
  begin: () => undefined,
  chunk: () => Promise.resolve(),
  placed: () => Promise.resolve(true),
};

const MEMBERS: Entry = {
  term: term(1),
  type: 'configuration',
  data: encodeConfiguration(CONFIGURATION),
};

/** Begins a log with these entries. */
async function write(disk: SimulatedDisk, entries: readonly Entry[]): Promise<DurableLog> {
  const { log } = await openLog(disk.mount(), { segmentBytes: 4096 });
  await log.persist([{ kind: 'metadata', term: term(5), vote: 0n }]);
  for (const [i, each] of entries.entries()) {
    await log.persist([{ kind: 'append', first: logIndex(i + 1), entries: [each] }]);
  }
  return log;
}

/** A checkpoint before the last entry. */
async function checkpoint(log: DurableLog): Promise<void> {
  const last = log.lastIndex;
  const state = {
    index: logIndex(last - 1),
    term: term(5),
    configurationIndex: logIndex(3),
    configuration: CONFIGURATION,
  };
  await log.pages.begin();
  await log.finishCheckpoint(state, { index: last, entry: entry(5, 250) }, []);
  await log.close();
}

it('a start that does not read old entries adopts the terms of a recovered cluster', async () => {
  const disk = new SimulatedDisk({ random: new SeededRandom(1) });
  // dqlite's recovery writes the new members with term 1.
  const entries = [MEMBERS, entry(4), MEMBERS, ...Array.from({ length: 9 }, () => entry(5, 250))];
  await checkpoint(await write(disk, entries));
  const last = entries.length;
  let read = 0;
  let toRead = 0;
  const logRead = (bytes: number, totalBytes: number) => {
    read += bytes;
    toRead = totalBytes;
  };
  const { log: next, recovered } = await openLog(disk.mount(), { sink: { ...SINK, logRead } });
  expect(toRead).toBeGreaterThan(0);
  expect(read).toBe(toRead);
  expect(recovered.state?.index).toBe(last - 1);
  expect(recovered.readFrom).toBeGreaterThan(3);
  const raft = raftOn(recovered);
  expect(raft.log.lastIndex).toBe(last);
  await next.close();
});

it('a new log does not use the page file of a removed log', async () => {
  const disk = new SimulatedDisk({ random: new SeededRandom(1) });
  await checkpoint(await write(disk, [MEMBERS, entry(5, 1), entry(5, 2), entry(5, 250)]));
  await removeLog(disk.mount());
  expect(disk.names()).toEqual([]);
  // Barriers look alike in all clusters, and other entries may, too.
  const log = await write(disk, [MEMBERS, entry(5, 3), entry(5, 4), entry(5, 250)]);
  await log.close();
  const { log: next, recovered } = await openLog(disk.mount(), { sink: SINK });
  expect(recovered.state).toBeUndefined();
  await next.close();
});

it('a log without the entry that was committed at a checkpoint does not continue from it (L12)', async () => {
  const state = [MEMBERS, entry(5, 1), entry(5, 2)];
  const images = [250, 251].map(async (words, seed) => {
    const disk = new SimulatedDisk({ random: new SeededRandom(seed) });
    await checkpoint(await write(disk, [...state, entry(5, words)]));
    return imageOf(disk);
  });
  const [own = [], other = []] = await Promise.all(images);
  const isOfPages = ([name]: Image[number]): boolean => PAGE_FILES.includes(name);
  // This happens when another program has written the log since: it leaves these files as they are.
  const mixed = [...other.filter((file) => !isOfPages(file)), ...own.filter(isOfPages)];
  const withoutPages = own.filter(([name]) => name !== PAGES_NAME);
  for (const [image, index] of [
    [own, 3],
    [mixed, 0],
    [withoutPages, 0],
  ] as const) {
    expect(await findCheckpoint(diskWith(image, new SeededRandom(1)).mount())).toBe(index);
  }
  const { log, recovered } = await openLog(diskWith(mixed, new SeededRandom(1)).mount(), {
    sink: SINK,
  });
  expect(recovered.state).toBeUndefined();
  await log.close();
});

it.each(['damaged', 'too short'])(
  'a page file that is %s is reported at the start',
  async (what) => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    const log = await write(disk, [MEMBERS, entry(5), entry(5, 250)]);
    await log.pages.begin();
    const images = new Uint8Array(PAGE_SIZE_BYTES).fill(1);
    await log.pages.write({ database: 'app', pages: 1, numbers: [1], images, isNew: true });
    const state = {
      index: logIndex(2),
      term: term(5),
      configurationIndex: logIndex(1),
      configuration: CONFIGURATION,
    };
    await log.finishCheckpoint(state, { index: 3, entry: entry(5, 250) }, ['app']);
    await log.close();
    const start = async (isSound: boolean): Promise<readonly string[]> => {
      const sink = { ...SINK, placed: () => Promise.resolve(isSound) };
      const opened = await openLog(disk.mount(), { sink });
      await opened.log.close();
      return opened.recovered.notes;
    };
    expect(await start(true)).toEqual([]);
    if (what === 'too short') disk.put(PAGES_NAME, new Uint8Array(PAGE_SIZE_BYTES));
    expect(await start(what === 'too short')).toEqual([
      expect.stringMatching(new RegExp(`^quorate-pages is .*${what}, .*check the disk`)),
    ]);
  },
);
