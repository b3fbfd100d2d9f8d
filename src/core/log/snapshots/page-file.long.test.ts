import { describe, expect, it } from 'vitest';
import { encryptedDisk } from '../../../../proof/sim/platform.ts';
import { SimulatedDisk } from '../../../../proof/sim/twins/disk.ts';
import { IS_FULL_RUN } from '../../../../test/support/full-run.ts';
import { diskWith, failing, imageOf, WAYS } from '../../../../test/support/log/disk-faults.ts';
import { runsOr } from '../../../../test/support/seeds.ts';
import {
  type Disk,
  DiskError,
  logIndex,
  PAGE_SIZE_BYTES,
  randomBelow,
  SeededRandom,
  term,
} from '../../../common/base/index.ts';
import type { ChangedPages, StoredPages } from '../../../common/cluster/index.ts';
import { crc32 } from '../../../common/wire/index.ts';
import type { SnapshotInfo } from '../../raft/index.ts';
import { type Checkpoint, loadCheckpoint } from './checkpoint-file.ts';
import { PageFile } from './page-file.ts';

/** Number of runs with random changes and faults. */
const SEEDS = runsOr(IS_FULL_RUN ? 4 : 1);

/** For each database the numbers that fill its pages, page 1 first; 0 = an empty page. */
type State = Record<string, number[]>;

const COMMITTED = { index: 9, term: 2, checksum: 77 };
const TERMS = [
  { index: 0, term: 0 },
  { index: 1, term: 1 },
  { index: 4, term: 2 },
];

const AT: SnapshotInfo = {
  index: logIndex(7),
  term: term(2),
  configurationIndex: logIndex(1),
  configuration: { members: [{ id: 1n, address: '10.0.0.1:9001', role: 'voter' }] },
};

async function find(disk: Disk): Promise<Checkpoint | undefined> {
  const files = await disk.list();
  return await loadCheckpoint(disk, new Map(files.map(({ name, sizeBytes }) => [name, sizeBytes])));
}

/** The state that a start finds; undefined = none that is usable. */
async function stateOf(disk: SimulatedDisk): Promise<State | undefined> {
  const checkpoint = await find(disk.mount());
  if (checkpoint === undefined) return undefined;
  expect(checkpoint).toMatchObject({ state: AT, terms: TERMS });
  const state: State = {};
  for (const { name, places, checksums } of checkpoint.databases) {
    state[name] = [];
    for (const [i, place] of places.entries()) {
      const at = place * PAGE_SIZE_BYTES;
      const image =
        place === 0 ? undefined : disk.content('quorate-pages', at, at + PAGE_SIZE_BYTES).slice();
      if (image !== undefined && crc32(image) !== checksums[i]) return undefined;
      state[name].push(image === undefined ? 0 : new Int32Array(image.buffer)[0]);
    }
  }
  return state;
}

/** The changes from one state to the next, as the machine reports them: a few pages at a time. */
function* changes(from: State, to: State): Generator<ChangedPages> {
  for (const [database, pages] of Object.entries(to)) {
    const before = from[database];
    const changed = pages.flatMap((fill, i) => (fill === before?.[i] ? [] : [i + 1]));
    for (let at = 0; at < changed.length; at += 5) {
      const numbers = changed.slice(at, at + 5);
      const words = new Int32Array((numbers.length * PAGE_SIZE_BYTES) / 4);
      for (const [i, number] of numbers.entries()) {
        words.fill(pages[number - 1], (i * PAGE_SIZE_BYTES) / 4, ((i + 1) * PAGE_SIZE_BYTES) / 4);
      }
      const images = new Uint8Array(words.buffer);
      yield {
        database,
        pages: pages.length,
        isNew: at === 0 && before === undefined,
        numbers,
        images,
      };
    }
  }
}

async function store(
  file: PageFile,
  from: State,
  to: State,
  retained: number[] = [],
  hasUnpublishedPages = false,
): Promise<StoredPages[]> {
  const stored: StoredPages[] = [];
  const names = Object.keys(to);
  await file.begin(Int32Array.from(retained));
  for (const pages of changes(from, to)) stored.push(await file.write(pages));
  for await (const pages of file.move(names)) stored.push(pages);
  if (hasUnpublishedPages) await file.keep(names);
  else await file.finish({ state: AT, committed: COMMITTED, terms: TERMS }, names);
  return stored;
}

/** Where the databases read each page, and the number that fills it. The key is made of database and page. */
type Reading = ReadonlyMap<string, { readonly place: number; readonly fill: number }>;

/** The pages that a start reads in the page file. */
async function readingOf(disk: SimulatedDisk, state: State): Promise<Reading> {
  const reading = new Map<string, { place: number; fill: number }>();
  for (const { name, places } of (await find(disk.mount()))?.databases ?? []) {
    for (const [i, place] of places.entries()) {
      if (place !== 0) reading.set(`${name} ${i + 1}`, { place, fill: state[name][i] });
    }
  }
  return reading;
}

function expectReadable(disk: SimulatedDisk, readings: readonly Reading[]): void {
  const wrong: string[] = [];
  for (const reading of readings) {
    for (const [key, { place, fill }] of reading) {
      const at = place * PAGE_SIZE_BYTES;
      const word = disk.content('quorate-pages', at, at + 16).slice();
      if (word.length < 16 || new Int32Array(word.buffer)[0] !== fill) wrong.push(key);
    }
  }
  expect(wrong).toEqual([]);
}

/** Databases come, go, grow, shrink and change; page 1 changes whenever the size does. */
function next(random: SeededRandom, state: State, fill: number): State {
  const result: State = {};
  for (const name of ['a', 'b', 'c']) {
    const before = state[name];
    const draw = randomBelow(random, 10);
    if (draw === 0) continue;
    if (before === undefined || draw === 1) {
      if (before !== undefined || draw < 5)
        result[name] = Array(1 + randomBelow(random, 60)).fill(fill);
      continue;
    }
    const size = draw < 5 ? before.length : 1 + randomBelow(random, 60);
    const pages = Array.from({ length: size }, (_, i) => before[i] ?? fill);
    for (let i = 0; i < randomBelow(random, 12); i++) pages[randomBelow(random, size)] = fill;
    if (size !== before.length) pages[0] = fill;
    if (size > 2 && draw === 6) pages[1] = 0;
    result[name] = pages;
  }
  return result;
}

describe('the page file', () => {
  it('builds on pages kept without a checkpoint, and the last checkpoint stays valid meanwhile', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    const random = new SeededRandom(3);
    let file = new PageFile(disk.mount(), undefined);
    let state: State = { a: [1] };
    await store(file, {}, state);
    for (let fill = 2; fill < 60; fill++) {
      const all = next(random, state, fill);
      const before = state;
      const way = randomBelow(random, 3);
      if (way > 0) {
        // As when a node gets all data anew, or applies entries that may not last.
        await file.begin();
        for (const pages of changes(way === 1 ? {} : state, all)) await file.write(pages);
        if (way === 1) await file.keep();
        else await file.keep(Object.keys(all));
        expect(await stateOf(disk)).toEqual(before);
        if (randomBelow(random, 3) === 0) {
          file = new PageFile(disk.mount(), await find(disk.mount()));
          continue;
        }
        expect(file.hasUnpublishedPages).toBe(true);
        // A start would begin with the snapshot.
        expect(file.checkpointIndex).toBe(0);
        state = all;
      }
      const to = next(random, state, 100 + fill);
      await store(file, state, to);
      expect(await stateOf(disk)).toEqual(to);
      expect(file.hasUnpublishedPages).toBe(false);
      state = to;
    }
  });

  it('keeps the pages of a refused checkpoint, and publishes them with a later one (L11)', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    const random = new SeededRandom(4);
    const file = new PageFile(disk.mount(), undefined);
    let state: State = { a: [1] };
    await store(file, {}, state);
    let published = state;
    for (let fill = 2; fill < 60; fill++) {
      const isHeld = randomBelow(random, 3) > 0;
      const release = disk.hold(isHeld ? ['quorate-checkpoint'] : [], 'reader');
      const to = next(random, state, fill);
      await store(file, state, to);
      release();
      state = to;
      if (!isHeld) published = to;
      expect(file.hasUnpublishedPages).toBe(isHeld);
      expect(await stateOf(disk.afterWorstCrash())).toEqual(published);
      expect(await stateOf(disk)).toEqual(published);
    }
  });

  it('accepts a database whose size changes while it is written', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    const file = new PageFile(disk.mount(), undefined);
    const write = async (pages: number, isNew: boolean, numbers: number[]): Promise<number[]> => {
      const images = new Uint8Array(numbers.length * PAGE_SIZE_BYTES).fill(pages);
      const { places } = await file.write({ database: 'a', pages, isNew, numbers, images });
      return [...places];
    };
    await file.begin();
    expect(await write(3, true, [1, 2, 3])).toEqual([1, 2, 3]);
    expect(await write(5, false, [1, 5])).toEqual([4, 5]);
    expect(await write(2, false, [1])).toEqual([6]);
    await file.finish({ state: AT, committed: COMMITTED, terms: TERMS }, ['a']);
    expect((await find(disk.mount()))?.databases[0].places).toEqual(Int32Array.of(6, 2));
    await file.begin();
    // All others are free again.
    const places: number[] = [];
    for (const number of [1, 3, 4, 5, 6]) places.push(...(await write(6, false, [number])));
    expect(places).toEqual([1, 3, 4, 5, 7]);
  });

  it('writes a large checkpoint to the disk in parts, so that the log need not wait for all of it', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    const file = new PageFile(disk.mount(), undefined);
    const calls: string[] = [];
    disk.setFault(({ kind, name }) => {
      if (name === 'quorate-pages') calls.push(kind);
      return undefined;
    });
    await file.begin();
    const images = new Uint8Array(1024 * PAGE_SIZE_BYTES).fill(1);
    for (let piece = 0; piece < 5; piece++) {
      const numbers = Array.from({ length: 1024 }, (_, i) => piece * 1024 + i + 1);
      await file.write({ database: 'a', pages: 5 * 1024, isNew: piece === 0, numbers, images });
    }
    await file.finish({ state: AT, committed: COMMITTED, terms: TERMS }, ['a']);
    const stored = calls.filter((kind) => kind === 'write' || kind === 'sync');
    expect(stored.join(' ')).toBe('write write sync write write sync write sync');
  });

  it('contains the last stored data, whatever came before', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    const random = new SeededRandom(2);
    let state: State = {};
    let file = new PageFile(disk.mount(), undefined);
    for (let fill = 1; fill < 100; fill++) {
      const to = next(random, state, fill);
      await store(file, state, to);
      state = to;
      expect(await stateOf(disk)).toEqual(state);
      if (fill % 7 === 0) file = new PageFile(disk.mount(), await find(disk.mount()));
    }
    // Free places are used again.
    expect(disk.image('quorate-pages').size / PAGE_SIZE_BYTES).toBeLessThan(1200);
  });

  it.each(WAYS)(
    '$name: a start finds the last checkpoint, the next one, or none (L11)',
    async (way) => {
      for (let seed = 1; seed <= 25; seed++) {
        const random = new SeededRandom(seed);
        const disk = new SimulatedDisk({ random });
        let state: State = {};
        for (let life = 0; life < 4; life++) {
          const file = new PageFile(disk.mount(), await find(disk.mount()));
          const stored = await stateOf(disk);
          expect(stored ?? {}).toEqual(state);
          state = stored ?? {};
          const to = next(random, state, seed * 10 + life + 1);
          disk.setFault(failing(way, disk.calls + 1 + randomBelow(random, 40)));
          const isStored = await store(file, state, to).then(
            () => true,
            (error: unknown) => {
              if (error instanceof DiskError) return false;
              throw error;
            },
          );
          disk.setFault(undefined);
          if (randomBelow(random, 2) === 0) disk.crash();
          else disk.kill();
          const found = await stateOf(disk);
          if (isStored) expect(found).toEqual(to);
          else expect([state, to]).toContainEqual(found ?? {});
          state = found ?? {};
        }
      }
    },
  );

  it('frees the positions of a checkpoint that failed on a full disk, and continues when there is space', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    const small = { a: [1, 2, 3] };
    const file = new PageFile(disk.mount(), undefined);
    await store(file, {}, small);
    const before = disk.usedBytes;
    const large = { ...small, b: Array(60).fill(4) };
    // The disk has no space for all pages, or for the index of their places.
    for (const places of [20, 60]) {
      disk.setCapacity(before + places * PAGE_SIZE_BYTES + 200);
      await expect(store(file, small, large)).rejects.toMatchObject({ code: 'ENOSPC' });
      await file.abort();
      expect(disk.usedBytes).toBe(before);
      expect(await stateOf(disk)).toEqual(small);
    }
    disk.setCapacity(Number.POSITIVE_INFINITY);
    await store(file, small, large);
    expect(await stateOf(disk)).toEqual(large);
    // The places of a deleted database are freed with the next checkpoint.
    await store(file, large, small);
    await store(file, small, small);
    expect(disk.usedBytes).toBeLessThan(before + 2 * PAGE_SIZE_BYTES);
  });

  it.each([false, true])(
    'outlives a first sync that failed, encrypted: %s',
    async (isEncrypted) => {
      for (let seed = 1; seed <= 20; seed++) {
        const view = isEncrypted ? encryptedDisk() : undefined;
        const disk = new SimulatedDisk({ random: new SeededRandom(seed), view });
        const file = new PageFile(disk.mount(), undefined);
        disk.setFault(({ kind }) => (kind === 'sync' ? { kind: 'lost', code: 'EIO' } : undefined));
        await expect(store(file, {}, { a: [1] })).rejects.toMatchObject({ code: 'EIO' });
        await file.abort();
        disk.setFault(undefined);
        await store(file, {}, { a: [2, 3] });
        disk.crash();
        expect(await stateOf(disk)).toEqual({ a: [2, 3] });
      }
    },
  );

  it('does not reuse a position that an older version still reads (L11)', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    const file = new PageFile(disk.mount(), undefined);
    const filling = (place: number) =>
      new Int32Array(disk.image('quorate-pages').content.slice().buffer)[place * 1024];
    await store(file, {}, { a: [1, 2, 3] });
    const place = (await find(disk.mount()))?.databases[0]?.places[0] ?? 0;
    expect(filling(place)).toBe(1);
    let first = 1;
    for (const retained of [[place], [place], []]) {
      await store(file, { a: [first, 2, 3] }, { a: [++first, 2, 3] }, retained);
      await store(file, { a: [first, 2, 3] }, { a: [++first, 2, 3] }, retained);
      expect(filling(place) === 1).toBe(retained.length > 0);
    }
  });

  it('shrinks after most pages are deleted, even if the remaining pages do not change', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    const file = new PageFile(disk.mount(), undefined);
    const large = { a: Array.from({ length: 1000 }, (_, i) => i + 1), b: [7, 8, 9] };
    await store(file, {}, large);
    const { b } = large;
    await store(file, large, { b });
    const placesBefore = [...((await find(disk.mount()))?.databases[0]?.places ?? [])];
    expect(Math.min(...placesBefore)).toBeGreaterThan(1000);
    const moved: number[][] = [];
    await file.begin();
    for await (const { numbers } of file.move(['b'])) moved.push([...numbers]);
    expect(moved).toEqual([[1, 2, 3]]);
    await file.finish({ state: AT, committed: COMMITTED, terms: TERMS }, ['b']);
    expect(await stateOf(disk)).toEqual({ b });
    // Until here the databases may have read these pages at their old places.
    await store(file, { b }, { b });
    await store(file, { b }, { b });
    expect(await stateOf(disk)).toEqual({ b });
    expect(disk.image('quorate-pages').size / PAGE_SIZE_BYTES).toBeLessThan(100);
  });

  it.each(WAYS.flatMap((way) => [false, true].map((isEncrypted) => ({ ...way, isEncrypted }))))(
    '$name, encrypted: $isEncrypted: moves pages, and none is lost or overwritten while somebody reads it (L11)',
    async ({ isEncrypted, ...way }) => {
      let moved = 0;
      // Encryption takes most of the time.
      for (let seed = 1; seed <= (isEncrypted ? SEEDS / 4 : SEEDS) || moved === 0; seed++) {
        const random = new SeededRandom(seed);
        const disk = new SimulatedDisk({ random, view: isEncrypted ? encryptedDisk() : undefined });
        let file = new PageFile(disk.mount(), undefined);
        /** The states that the next start finds, that the page file has, and that the databases have. */
        let [durable, stored, now]: State[] = [{}, {}, {}];
        let newest: Reading = new Map();
        /** Older versions that are still being read. */
        let older: Reading[] = [];
        const round = async (fill: number, isLast: boolean): Promise<void> => {
          // Most of the file is free after a large database was deleted.
          const { large, ...others } = now;
          const to: State = {};
          if (!isLast && fill % 5 < 2) {
            to.large = large ?? Array(200 + randomBelow(random, 150)).fill(fill);
          }
          Object.assign(to, isLast ? others : next(random, others, fill));
          now = to;
          if (randomBelow(random, 3) === 0) older = [...older.slice(-1), newest];
          if (randomBelow(random, 3) === 0) older = older.slice(1);
          if (isLast) older = [];
          const isSame = ([key, { fill }]: [string, { fill: number }]): boolean => {
            const [name, number] = key.split(' ');
            return to[name]?.[Number(number) - 1] === fill;
          };
          newest = new Map([...newest].filter(isSame));
          const seen = new Set([...newest.values()].map(({ place }) => place));
          const retained = older.flatMap((one) => [...one.values()].map(({ place }) => place));
          const hasUnpublishedPages = !isLast && randomBelow(random, 4) === 0;
          if (!isLast) disk.setFault(failing(way, disk.calls + 1 + randomBelow(random, 160)));
          let isRunning = true;
          const pieces = await store(
            file,
            stored,
            to,
            retained.filter((place) => !seen.has(place)),
            hasUnpublishedPages,
          ).catch((error: unknown) => {
            if (!(error instanceof DiskError)) throw error;
            isRunning = error.code !== 'ECRASHED';
          });
          disk.setFault(undefined);
          if (isRunning) expectReadable(disk, [newest, ...older]);
          if (pieces !== undefined) {
            const reading = new Map(newest);
            for (const { database, numbers, places } of pieces) {
              for (const [i, number] of numbers.entries()) {
                const key = `${database} ${number}`;
                if (reading.has(key)) moved++;
                if (places[i] === 0) continue;
                reading.set(key, { place: places[i], fill: to[database][number - 1] });
              }
            }
            newest = reading;
            stored = to;
            if (!hasUnpublishedPages) durable = to;
            expectReadable(disk, [newest, ...older]);
          }
          await file.abort().catch(() => undefined);
          if (isRunning && file.isUsable && randomBelow(random, 6) > 0) return;
          if (randomBelow(random, 2) === 0) disk.crash();
          else disk.kill();
          const found = (await stateOf(disk)) ?? {};
          if (pieces !== undefined || hasUnpublishedPages) expect(found).toEqual(durable);
          else expect([durable, to]).toContainEqual(found);
          [durable, stored, now] = [found, found, found];
          newest = await readingOf(disk, found);
          older = [];
          file = new PageFile(disk.mount(), await find(disk.mount()));
        };
        for (let fill = 1; fill <= 24; fill++) await round(fill, false);
        for (let fill = 25; fill <= 29; fill++) await round(fill, true);
        const count = [...newest.values()].length;
        const places = disk.image('quorate-pages').size / PAGE_SIZE_BYTES;
        expect(places).toBeLessThan(2 * count + 64 + 4);
      }
    },
  );

  it.each(WAYS)('$name at any disk call while pages move: a start has all pages', async (way) => {
    const view = encryptedDisk();
    const b = Array.from({ length: 30 }, (_, i) => i + 7);
    const before = { a: Array(250).fill(1), b };
    const prepared = [undefined, view].map(async (one) => {
      const disk = new SimulatedDisk({ random: new SeededRandom(1), view: one });
      const file = new PageFile(disk.mount(), undefined);
      await store(file, {}, before);
      await store(file, before, { b });
      return imageOf(disk);
    });
    const images = await Promise.all(prepared);
    /** One page changes with each checkpoint. The first checkpoint moves all others. */
    const states = [50, 51, 52, 53].map((fill) => ({ b: [fill, ...b.slice(1)] }));
    for (let turn = 2, isOver = false; !isOver; turn++) {
      const call = Math.floor(turn / 2);
      const isEncrypted = turn % 2;
      const random = new SeededRandom(turn);
      const disk = diskWith(images[isEncrypted], random, isEncrypted ? view : undefined);
      let file = new PageFile(disk.mount(), await find(disk.mount()));
      const first = disk.calls;
      disk.setFault(failing(way, first + call));
      let [from, to]: State[] = [{ b }, { b }];
      try {
        for (to of states) {
          await store(file, from, to);
          from = to;
        }
        // With encryption there are more calls.
        isOver = isEncrypted === 1 && disk.calls < first + call;
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        await file.abort().catch(() => undefined);
      }
      disk.setFault(undefined);
      if (turn % 4 < 2 || randomBelow(random, 2) === 0) disk.crash();
      else disk.kill();
      const found = await stateOf(disk);
      expect([from, to]).toContainEqual(found);
      file = new PageFile(disk.mount(), await find(disk.mount()));
      for (let round = 0; round < 4; round++) await store(file, found ?? {}, found ?? {});
      expect(await stateOf(disk)).toEqual(found);
      expect(disk.image('quorate-pages').size / PAGE_SIZE_BYTES).toBeLessThan(2 * 30 + 64 + 4);
    }
  });

  it.each([false, true])(
    'writes nothing any more when the databases are not told of moved pages, unnamed: %s',
    async (hasUnpublishedPages) => {
      const disk = new SimulatedDisk({ random: new SeededRandom(1) });
      const file = new PageFile(disk.mount(), undefined);
      const b = [7, 8, 9];
      await store(file, {}, { a: Array(1000).fill(1), b });
      await store(file, { a: Array(1000).fill(1), b }, { b });
      disk.setFault(({ kind, name }) =>
        kind === 'close' && name === 'quorate-pages' ? { kind: 'error', code: 'EIO' } : undefined,
      );
      await expect(store(file, { b }, { b }, [], hasUnpublishedPages)).rejects.toMatchObject({
        code: 'EIO',
      });
      disk.setFault(undefined);
      await file.abort();
      expect(file.isUsable).toBe(false);
      expect(await stateOf(disk)).toEqual({ b });
    },
  );

  it('moves each page once, also into small gaps', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    const file = new PageFile(disk.mount(), undefined);
    const all = Array.from({ length: 2600 }, (_, i) => i + 1);
    await store(file, {}, { a: [1], b: all });
    // Every other page is gone, and a few at the end.
    const b = all.map((fill, i) => (i % 2 === 0 || (i > 2300 && i < 2590) ? 0 : fill));
    await store(file, { a: [1], b: all }, { a: [1], b });
    const moved: number[] = [];
    for (let round = 0; round < 6; round++) {
      const pieces = await store(file, { a: [1], b }, { a: [1], b });
      moved.push(pieces.reduce((sum, { numbers }) => sum + numbers.length, 0));
    }
    expect(moved.filter((count) => count > 0)).toHaveLength(1);
    expect(await stateOf(disk)).toEqual({ a: [1], b });
    expect(disk.image('quorate-pages').size / PAGE_SIZE_BYTES).toBeLessThan(1900);
  });

  it('never refers again to a page that was found damaged', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    const file = new PageFile(disk.mount(), undefined);
    await store(file, {}, { a: [1, 2, 3] });
    // A thread that reads a damaged page erases the checkpoint like this.
    disk.erase('quorate-checkpoint');
    await expect(store(file, { a: [1, 2, 3] }, { a: [4, 2, 3] })).rejects.toThrow('damaged');
    await file.abort();
    expect(file.isUsable).toBe(false);
    expect(await stateOf(disk)).toBeUndefined();
  });

  it('works again after a start that found it damaged and did not use it', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    await store(new PageFile(disk.mount(), undefined), {}, { a: [1, 2, 3] });
    const file = new PageFile(disk.mount(), await find(disk.mount()), false);
    disk.erase('quorate-checkpoint');
    await store(file, {}, { a: [4, 2, 3] });
    expect(await stateOf(disk)).toEqual({ a: [4, 2, 3] });
  });

  it('is not used if a page differs from the written one', async () => {
    const disk = new SimulatedDisk({ random: new SeededRandom(1) });
    const state = { a: [1, 2, 3, 4] };
    await store(new PageFile(disk.mount(), undefined), {}, state);
    const whole = disk.image('quorate-pages').content.slice();
    for (const at of [4096, 3 * 4096 + 17, whole.length - 1]) {
      const damaged = whole.slice();
      damaged[at] ^= 1;
      disk.put('quorate-pages', damaged);
      expect(await stateOf(disk)).toBeUndefined();
    }
    disk.put('quorate-pages', whole.slice(0, -PAGE_SIZE_BYTES));
    expect(await stateOf(disk)).toBeUndefined();
    disk.put('quorate-pages', whole);
    expect(await stateOf(disk)).toEqual(state);
  });
});
