import { expect, it } from 'vitest';
import { one, testEngine } from '../../../test/support/engine-pair.ts';
import { LIMITS, PAGE_SIZE_BYTES, SQLITE } from '../../common/base/index.ts';
import { PageStore, SlotArena } from '../pages/index.ts';
import type { Connection } from './index.ts';
import { sqliteError } from './wasm/sqlite-library.ts';

const engine = testEngine();
/** Offset in page 1 of the number of pages. */
const SIZE_AT = 28;
const FILL = 'insert into t select null, zeroblob(9000)';

function open(store: PageStore): Connection {
  const connection = engine.open(store);
  connection.pinPolicy = 'head';
  return connection;
}

/** The same database with this number of pages; the added ones take no memory. */
function full(small: PageStore, pages: number): PageStore {
  const { head } = small;
  const store = new PageStore(new SlotArena());
  const page = new Uint8Array(PAGE_SIZE_BYTES);
  for (let number = 1; number <= head.pages; number++) {
    small.copyPage(head, number, page, 0);
    if (number === 1) new DataView(page.buffer).setUint32(SIZE_AT, pages);
    store.loadPage(number, page, 0);
  }
  store.finishLoad(pages, 1);
  return store;
}

it('a database at its page limit cannot grow, but can update and reuse its pages; other databases still grow', () => {
  const small = new PageStore(new SlotArena());
  const other = open(small);
  other.execute(`create table t(id integer primary key, x); ${FILL}`);
  const connection = open(full(small, LIMITS.databasePages));
  expect(() => connection.execute(FILL)).toThrow(expect.objectContaining({ code: 'SQLITE_FULL' }));
  expect(one(connection, 'select count(*) from t')).toBe(1);
  connection.execute('update t set x = 1');
  connection.execute('delete from t');
  connection.execute(FILL);
  expect(one(connection, 'select sum(length(x)) from t')).toBe(9000);
  other.execute(FILL);
  expect(one(other, 'select count(*) from t')).toBe(2);
  connection.close();
  other.close();
});

it('a full database is not blamed on a temporary file whose failure SQLite had ignored', () => {
  const small = new PageStore(new SlotArena());
  const first = open(small);
  first.execute(`create table t(id integer primary key, x); ${FILL}`);
  first.close();
  const connection = open(full(small, LIMITS.databasePages));
  connection.library.temporaryFileError = sqliteError(SQLITE.FULL, 'of an earlier statement');
  expect(() => connection.execute(FILL)).toThrow(/^database or disk is full$/);
  connection.close();
});

it('a database stops growing at the size that an older member can store, until that limit is lifted', () => {
  const small = new PageStore(new SlotArena());
  const first = open(small);
  first.execute(`create table t(id integer primary key, x); ${FILL}`);
  first.close();
  const store = full(small, LIMITS.smallDatabasePages);
  const connection = open(store);
  engine.databasePages = LIMITS.smallDatabasePages;
  expect(() => connection.execute(FILL)).toThrow(/4 GiB.*older version/);
  connection.execute('update t set x = 1');
  engine.databasePages = LIMITS.databasePages;
  for (let i = 0; i < 3; i++) connection.execute(FILL);
  expect(one(connection, 'select sum(length(x)) from t')).toBe(27_001);
  expect(store.head.pages).toBeGreaterThan(LIMITS.smallDatabasePages);
  connection.close();
});
