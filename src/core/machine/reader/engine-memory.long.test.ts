import { expect, test } from 'vitest';
import { onSqlThread, ReaderWorld, World } from '../../../../test/support/machine/world.ts';
import { TemporaryDisk } from '../../../../test/support/temporary-disk.ts';
import { ENGINE_IDLE_BYTES, ENGINE_REPLACE_DELAY_MS } from '../../engine/index.ts';

const LARGE = 'select length(hex(zeroblob(30000000)))';

test('the SQL thread gives back the memory that a large value has taken', () => {
  const world = new World();
  world.lead();
  world.run('create table t(x)');
  world.settle();
  expect(world.rows(onSqlThread(LARGE))[0]?.[0]).toBe(60_000_000);
  expect(world.machine.statistics().wasmBytes).toBeGreaterThan(ENGINE_IDLE_BYTES);
  world.clock.advance(ENGINE_REPLACE_DELAY_MS);
  expect(world.machine.statistics().wasmBytes).toBeLessThan(ENGINE_IDLE_BYTES);
  world.run('insert into t values (1)');
});

test('a reader gives back its memory when none of its connections is in use', () => {
  const world = new World();
  const readers = new ReaderWorld(world.machine.directory, world.clock);
  const { reader } = readers;
  const { engine } = reader;
  readers.rows('begin', { session: 1, transactionTotalMs: 2 * ENGINE_REPLACE_DELAY_MS });
  readers.rows(LARGE);
  expect(engine.memory.buffer.byteLength).toBeGreaterThan(ENGINE_IDLE_BYTES);
  for (let waited = 0; waited <= ENGINE_REPLACE_DELAY_MS; waited += 1000) {
    readers.rows('select 1', { session: 1 });
    world.clock.advance(1000);
  }
  expect(reader.engine).toBe(engine);
  readers.rows('commit', { session: 1 });
  world.clock.advance(ENGINE_REPLACE_DELAY_MS);
  expect(reader.engine).not.toBe(engine);
  expect(reader.engine.memory.buffer.byteLength).toBeLessThan(ENGINE_IDLE_BYTES);
});

test('a reader goes on afterwards', () => {
  const world = new World();
  world.lead();
  const reader = new ReaderWorld(world.machine.directory, world.clock);
  expect(reader.rows(LARGE)).toEqual([[60_000_000]]);
  expect(world.clock.pending).toBeGreaterThan(0);
  world.clock.advance(ENGINE_REPLACE_DELAY_MS);
  expect(reader.rows('select 1')).toEqual([[1]]);
});

test('what a query sorts is in temporary files, not in the memory of a reader', () => {
  const world = new World();
  world.lead();
  world.run('create table t(x)');
  world.run(
    'with recursive c(n) as (select 1 union all select n + 1 from c where n < 3000) insert into t select randomblob(2000) from c',
  );
  world.settle();
  const disk = new TemporaryDisk();
  const reader = new ReaderWorld(world.machine.directory, world.clock, 0, {}, () => disk.file());
  const sorted = reader.statement(
    'select count(*), max(x) from t group by substr(x, 1, 1) limit 1',
  );
  expect(reader.code(sorted)).toBe('done');
  expect(disk.opened).toBeGreaterThan(0);
  expect(disk.open).toBe(0);
});

test('connections that nobody uses are closed before they fill the memory of SQLite', () => {
  const world = new World();
  world.lead();
  for (let i = 0; i < 80; i++) {
    const database = `customer-${i}`;
    world.run('create table t(x)', [], { database });
    world.run('insert into t values (zeroblob(1000000))', [], { database });
    world.settle();
  }
  expect(world.machine.statistics().wasmBytes).toBeLessThan(ENGINE_IDLE_BYTES);
});

test('a connection to a small database takes little memory', () => {
  const world = new World();
  world.lead();
  const before = world.machine.statistics().wasmBytes;
  for (let i = 0; i < 200; i++) {
    world.run('create table t(x)', [], { database: `customer-${i}` });
  }
  expect(world.machine.statistics().wasmBytes - before).toBeLessThan(200 * 50_000);
});
