import { describe, expect, it } from 'vitest';
import { TestPageFile } from '../../../../test/support/machine/page-file.ts';
import { content, ReaderWorld, readCut, World } from '../../../../test/support/machine/world.ts';
import {
  ByteWriter,
  logIndex,
  PAGE_SIZE_BYTES,
  randomBelow,
  SeededRandom,
} from '../../../common/base/index.ts';

/** Quicker than `toEqual` for so many bytes. */
function expectSame(found: Uint8Array, expected: Uint8Array): void {
  expect(Buffer.compare(found, expected)).toBe(0);
}

/** A snapshot of C before 1.17: an image of one database, and a WAL with all pages of another, the last first. */
function withWal(main: Uint8Array, last: Uint8Array): Uint8Array {
  const count = last.length / PAGE_SIZE_BYTES;
  const wal = new Uint8Array(32 + count * (24 + PAGE_SIZE_BYTES));
  const view = new DataView(wal.buffer);
  view.setUint32(0, 0x377f0682);
  view.setUint32(8, PAGE_SIZE_BYTES);
  for (let i = 0; i < count; i++) {
    const at = 32 + i * (24 + PAGE_SIZE_BYTES);
    const page = count - i;
    view.setUint32(at, page);
    view.setUint32(at + 4, page === 1 ? count : 0);
    wal.set(last.subarray((page - 1) * PAGE_SIZE_BYTES, page * PAGE_SIZE_BYTES), at + 24);
  }
  const head = new ByteWriter().safe(1).safe(1).text('main.db').safe(main.length).safe(wal.length);
  return new Uint8Array(Buffer.concat([head.finish(), main, wal]));
}

function write(world: World, random: SeededRandom, database: string): void {
  const run = (sql: string): unknown => world.run(sql, [], { database });
  const kind = randomBelow(random, 12);
  run('create table if not exists t(id integer primary key, x)');
  run('create index if not exists i on t(x)');
  if (kind < 6) {
    run(
      `with recursive c(n) as (select 1 union all select n + 1 from c where n < ${1 + randomBelow(random, 60)})
       insert into t(x) select randomblob(${randomBelow(random, 900)}) from c`,
    );
  } else if (kind < 9) run(`update t set x = randomblob(500) where id % 7 = ${kind - 6}`);
  else if (kind === 9) run('delete from t where id % 3 = 0');
  else if (kind === 10) run('vacuum');
  else run('drop table t');
}

describe('a machine that begins with a page file', () => {
  it('has the stored data, and reads pages on demand', () => {
    const pages = new TestPageFile();
    const first = new World();
    first.lead();
    first.run('create table t(id integer primary key, x)');
    first.run(
      'with recursive c(n) as (select 1 union all select n + 1 from c where n < 3000) insert into t(x) select randomblob(300) from c',
    );
    first.settle();
    pages.store(first, 7);
    const world = pages.start(2 ** 26);
    const { pages: size } = world.machine.statistics().databases[0];
    expect(pages.reads).toBe(1);
    const reader = new ReaderWorld(world.machine.directory, world.clock);
    expect(reader.rows('select length(x) from t where id = 1500')).toEqual([[300]]);
    expect(pages.reads).toBeLessThan(10);
    const before = pages.reads;
    // Copying everything loads nothing into memory.
    expectSame(content(world), content(first));
    expectSame(content(world), content(first));
    expect(pages.reads - before).toBeGreaterThan(1.5 * size);
    expect(reader.rows('select count(*) from t')).toEqual([[3000]]);
    const after = pages.reads;
    expect(reader.rows('select sum(length(x)) from t')).toEqual([[900_000]]);
    expect(pages.reads).toBe(after);
  });

  it.each([
    ['a snapshot with more than fits', 3, 900],
    ['one of many small databases', 40, 60],
  ])('restores with little memory: %s', (_, databases, rows) => {
    const first = new World();
    first.lead();
    const names = Array.from({ length: databases }, (_, i) => `d${i}.db`);
    for (const database of names) {
      first.run('create table t(id integer primary key, x)', [], { database });
      first.run(
        `with recursive c(n) as (select 1 union all select n + 1 from c where n < ${rows}) insert into t(x) select randomblob(600) from c`,
        [],
        { database },
      );
      first.settle();
    }
    const bytes = content(first);
    const pages = new TestPageFile();
    const memoryBytes = bytes.length / 4;
    const world = new World({ readPlace: pages.read, memoryBytes });
    const step = 2 ** 15;
    let most = 0;
    world.send({ kind: 'restore-begin', id: 1, index: logIndex(50) });
    for (let at = 0; at < bytes.length; at += step) {
      world.send({ kind: 'restore-chunk', id: 1, bytes: bytes.slice(at, at + step) });
      pages.takeSurplus(world, 1);
      const { slots, slotsFree } = world.machine.statistics();
      most = Math.max(most, (slots - slotsFree) * PAGE_SIZE_BYTES);
    }
    // Half of the memory caches pages that were read. Page 1 and the tables of each database always stay.
    expect(most).toBeLessThan(memoryBytes / 2 + step + databases * 4 * PAGE_SIZE_BYTES);
    world.send({ kind: 'restore-end', id: 1, commit: true });
    expect(world.others).toContainEqual({ kind: 'restored', id: 1, error: undefined });
    world.index = logIndex(50);
    expectSame(content(world), bytes);
    world.lead();
    world.run('insert into t(x) values(1)', [], { database: names[1] });
    world.settle();
    const expected = content(world);
    pages.store(world, 2);
    expectSame(content(world), expected);
    expectSame(content(pages.start(memoryBytes)), expected);
  });

  it.each([
    ['brings pages again', 2000],
    ['makes the database larger', 1200],
    ['makes the database smaller', 2800],
  ])('restores with little memory a snapshot of a C node whose WAL part %s', (_, rows) => {
    const image = (count: number): Uint8Array => {
      const world = new World();
      world.lead();
      world.run('create table t(id integer primary key, x)');
      world.run(
        `with recursive c(n) as (select 1 union all select n + 1 from c where n < ${count}) insert into t(x) select randomblob(3000) from c`,
      );
      world.settle();
      const bytes = content(world);
      // Behind the header and the name of the database.
      return bytes.subarray(bytes.length % PAGE_SIZE_BYTES);
    };
    const [before, after] = [image(rows), image(2000)];
    const bytes = withWal(before, after);
    const pages = new TestPageFile();
    const memoryBytes = before.length / 2;
    const world = new World({ readPlace: pages.read, memoryBytes });
    const step = 2 ** 18;
    world.send({ kind: 'restore-begin', id: 1, index: logIndex(50) });
    for (let at = 0; at < bytes.length; at += step) {
      world.send({ kind: 'restore-chunk', id: 1, bytes: bytes.slice(at, at + step) });
      pages.takeSurplus(world, 1);
    }
    world.send({ kind: 'restore-end', id: 1, commit: true });
    expect(world.others).toContainEqual({ kind: 'restored', id: 1, error: undefined });
    world.index = logIndex(50);
    const isSame = (other: World): void =>
      expectSame(content(other).subarray(-after.length), after);
    isSame(world);
    pages.store(world, 2);
    isSame(world);
    isSame(pages.start(memoryBytes));
    // Pages that no version refers to are overwritten.
    world.lead();
    for (let id = 3; id < 6; id++) {
      world.run(`update t set x = randomblob(3000) where id % 3 = ${id % 3}`);
      world.settle();
      const expected = content(world);
      pages.store(world, id);
      expectSame(content(world), expected);
      expectSame(content(pages.start(memoryBytes)), expected);
    }
  });

  it('stores all of a restored database if its surplus pages could not be written during the restore', () => {
    const first = new World();
    first.lead();
    first.run('create table t(id integer primary key, x)');
    first.run(
      'with recursive c(n) as (select 1 union all select n + 1 from c where n < 900) insert into t(x) select randomblob(600) from c',
    );
    first.settle();
    const bytes = content(first);
    const pages = new TestPageFile();
    const world = new World({ readPlace: pages.read, memoryBytes: bytes.length / 4 });
    world.send({ kind: 'restore-begin', id: 1, index: logIndex(50) });
    world.send({ kind: 'restore-chunk', id: 1, bytes: bytes.slice() });
    world.send({ kind: 'restore-surplus', id: 1 });
    expect(world.others.at(-1)).toMatchObject({ kind: 'cut-changes', changes: [{ isNew: true }] });
    world.send({ kind: 'restore-end', id: 1, commit: true });
    world.index = logIndex(50);
    pages.store(world, 2);
    expectSame(content(world), bytes);
    expectSame(content(pages.start()), bytes);
  });

  it('lets writers wait while a checkpoint frees memory that is short, and says so', () => {
    const pages = new TestPageFile();
    const world = new World({ readPlace: pages.read, memoryBytes: 2 ** 20 });
    world.lead();
    world.run('create table t(id integer primary key, x)');
    const rows = 'with recursive c(n) as (select 1 union all select n + 1 from c where n < 300)';
    world.run(`${rows} insert into t(x) select randomblob(3000) from c`);
    world.settle();
    const saysFull = (): unknown =>
      world.port.sent.findLast((message) => message.kind === 'applied')?.isMemoryFull;
    let waits: number[] = [];
    expect(saysFull()).toBe(false);
    pages.store(world, 2, true, () => {
      // Earlier changes make nobody wait.
      world.run('insert into t(x) values(1)');
      world.run('begin', [], { session: 1 });
      world.run(`${rows} insert into t(x) select randomblob(3000) from c`, [], { session: 1 });
      // A transaction that has begun continues.
      world.run('insert into t(x) values(2)', [], { session: 1 });
      world.run('commit', [], { session: 1 });
      const write = 'insert into t(x) values(3)';
      waits = [world.statement(write), ...world.together([[write], [write]])];
      expect(waits.map((request) => world.isDone(request))).toEqual([false, false, false]);
      expect(saysFull()).toBe(true);
    });
    expect(saysFull()).toBe(false);
    world.settle();
    expect(waits.map((request) => world.code(request))).toEqual(['done', 'done', 'done']);
    const reader = new ReaderWorld(world.machine.directory, world.clock);
    expect(reader.rows('select count(*) from t')).toEqual([[605]]);
  });

  it('resumes writers and snapshots that waited while much memory was being freed', () => {
    const pages = new TestPageFile();
    const world = new World({ readPlace: pages.read, memoryBytes: 2 ** 20 });
    const insert = (rows: number): string =>
      `with recursive c(n) as (select 1 union all select n + 1 from c where n < ${rows}) insert into t(x) select randomblob(3000) from c`;
    world.lead();
    world.run('create table t(id integer primary key, x)');
    world.run(insert(5000));
    world.settle();
    let waits = 0;
    pages.store(world, 2, true, () => {
      world.run(insert(300));
      // No publication is pending that would wake the waiting requests.
      world.settle();
      waits = world.statement('insert into t(x) values(1)');
      expect(world.isDone(waits)).toBe(false);
      world.clock.after(0, () => {
        world.send({ kind: 'cut', id: 3 });
        expect(world.others.filter(({ kind }) => kind === 'cut')).toEqual([]);
      });
    });
    world.collect();
    expect(world.isDone(waits)).toBe(true);
    expect(world.others).toContainEqual(expect.objectContaining({ kind: 'cut', id: 3 }));
  });

  it.each(Array.from({ length: 12 }, (_, i) => i + 1))(
    'is as if it had gone on, whoever reads old versions, with little memory or much: seed %i (P10)',
    (seed) => {
      const random = new SeededRandom(seed);
      const pages = new TestPageFile();
      const memoryBytes = [undefined, 2 ** 17, 2 ** 20][seed % 3];
      // This tests writes during a checkpoint, so writers never wait for its end.
      const impatient = (one: World): World => {
        Object.defineProperty(one.arena, 'mustBlockWriters', { value: false });
        return one;
      };
      const temporaryFile = seed % 2 === 0 ? pages.temporaryFile : undefined;
      let world = impatient(new World({ readPlace: pages.read, memoryBytes, temporaryFile }));
      let id = 10;
      for (let life = 0; life < 5; life++) {
        world.lead();
        /** Cuts that are read later, with the bytes that they must hold. */
        const held: { readonly id: number; readonly bytes: Uint8Array }[] = [];
        for (let step = 0; step < 14; step++) {
          write(world, random, randomBelow(random, 3) === 0 ? 'a.db' : 'b.db');
          world.settle();
          let isLost = false;
          const meanwhile = () => {
            const what = randomBelow(random, 5);
            const has = world.machine.statistics().databases.some(({ name }) => name === 'a.db');
            for (const sql of ['begin immediate', 'pragma delete_database', 'commit']) {
              if (what === 0 && has) world.run(sql, [], { database: 'a.db', session: 1 });
            }
            if (what > 2) write(world, random, 'b.db');
            isLost = what === 4;
            if (isLost) return;
            world.settle();
            // A cut may be taken away when others need the memory (S5).
            if (what === 3 && held.length === 0) {
              for (let i = 0; i < 3; i++) write(world, random, 'b.db');
              world.settle();
              world.machine.directory.find('b.db')?.enforceBudget(0);
              for (let i = 0; i < 3; i++) write(world, random, 'b.db');
              world.settle();
            }
          };
          if (randomBelow(random, 3) === 0) {
            pages.store(world, id++, randomBelow(random, 4) > 0, meanwhile);
          }
          if (isLost) {
            world.unlead();
            world.lead();
          }
          if (randomBelow(random, 4) === 0) {
            const bytes = content(world);
            held.push({ id, bytes });
            world.send({ kind: 'cut', id: id++ });
          }
        }
        for (const cut of held) {
          expectSame(readCut(world, cut.id), cut.bytes);
          world.send({ kind: 'release-cut', id: cut.id });
        }
        pages.store(world, id++);
        const expected = content(world);
        world = impatient(pages.start(memoryBytes, temporaryFile));
        expectSame(content(world), expected);
        for (const database of ['a.db', 'b.db']) {
          if (!world.machine.statistics().databases.some(({ name }) => name === database)) continue;
          const reader = new ReaderWorld(world.machine.directory, world.clock);
          expect(reader.rows('pragma integrity_check', { database })).toEqual([['ok']]);
        }
      }
    },
  );
});
