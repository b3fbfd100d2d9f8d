import { expect, it } from 'vitest';
import { one, testEngine } from '../../../test/support/engine-pair.ts';
import { TemporaryDisk } from '../../../test/support/temporary-disk.ts';
import {
  ForkStore,
  type Overflow,
  PageStore,
  type Pin,
  SlotArena,
  SpilledPages,
} from '../pages/index.ts';
import type { Connection } from './index.ts';

const engine = testEngine();

/** A store with 200 rows of about a page each. */
function below(): PageStore {
  const store = new PageStore(new SlotArena({ poison: true }));
  const connection = engine.open(store);
  connection.pinPolicy = 'head';
  connection.execute(
    'create table t(id integer primary key, x); with recursive c(n) as (select 1 union all select n + 1 from c where n < 200) ' +
      'insert into t select n, zeroblob(3000) from c',
  );
  connection.close();
  const seal = store.seal();
  if (seal !== undefined) store.publish(seal, 7);
  return store;
}

function fork(store: PageStore, overflow?: Overflow): { copy: ForkStore; pin: Pin } {
  const copy = new ForkStore(store.memory, overflow);
  const pin = store.pinPublished();
  copy.begin(pin.version, pin);
  return { copy, pin };
}

function open(copy: ForkStore): Connection {
  const connection = engine.open(copy);
  connection.pinPolicy = 'head';
  return connection;
}

it('a fork starts as its base version, keeps its writes private, and survives shrinking and growing', () => {
  const store = below();
  const { copy, pin } = fork(store);
  expect(copy.head.index).toBe(7);
  const connection = open(copy);
  connection.execute("delete from t where id > 3; update t set x = 'new' where id = 1; vacuum");
  expect(copy.head.pages).toBeLessThan(store.published.pages);
  expect(copy.memory.find(copy.head.root, store.published.pages)).toBe(0);
  // Old content that was cut off below must not show through when the file grows again.
  connection.execute(
    'create table u as select * from t; insert into u select id, zeroblob(9000) from u',
  );
  expect(one(connection, 'pragma integrity_check')).toBe('ok');
  expect(one(connection, "select group_concat(x) from t where typeof(x) = 'text'")).toBe('new');
  const reader = engine.open(store);
  expect(one(reader, 'select count(*) from t')).toBe(200);
  expect(one(reader, 'pragma integrity_check')).toBe('ok');
  reader.close();
  connection.close();
  store.release(pin);
});

it('a fork commits a transaction whose page 1 is beyond its memory', () => {
  const store = below();
  const file = new SpilledPages(() => new TemporaryDisk().file());
  const { copy, pin } = fork(store, { memoryPages: 16, file });
  const connection = open(copy);
  // This outgrows SQLite's cache, which writes page 1 only at the commit.
  connection.execute('update t set x = zeroblob(60000)');
  expect(one(connection, 'select sum(length(x)) from t')).toBe(200 * 60_000);
  expect(one(connection, 'pragma integrity_check')).toBe('ok');
  connection.close();
  store.release(pin);
});

it('a fork reports that its memory is used up, and its base version stays intact', () => {
  const store = below();
  const file = new SpilledPages(undefined);
  const { copy, pin } = fork(store, { memoryPages: 256, file });
  const connection = open(copy);
  expect(() => connection.execute('update t set x = zeroblob(9000)')).toThrow();
  expect(file.failure).toMatch(/no directory/);
  connection.close();
  store.release(pin);
  const reader = engine.open(store);
  expect(one(reader, 'select sum(length(x)) from t')).toBe(600_000);
  reader.close();
});

it('a fork refuses further reads once its base version is revoked', () => {
  const store = below();
  const { copy, pin } = fork(store);
  const connection = open(copy);
  const writer = engine.open(store);
  writer.pinPolicy = 'head';
  writer.execute('update t set x = 1');
  const seal = store.seal();
  if (seal !== undefined) store.publish(seal, 8);
  store.enforceBudget(0);
  expect(() => one(connection, 'select sum(length(x)) from t')).toThrow('discarded to free memory');
  writer.close();
  connection.close();
  store.release(pin);
});

it('a fork lists the pages that a query has taken from the cache as read (M26)', () => {
  const store = below();
  const { copy, pin } = fork(store);
  const connection = open(copy);
  const query = 'select length(x) from t where id = 100';
  one(connection, query);
  const first = [...(copy.memory.read ?? [])];
  expect(first.length).toBeGreaterThan(1);
  copy.begin(pin.version, pin);
  one(connection, query);
  expect(copy.memory.read).toEqual(expect.arrayContaining(first));
});
