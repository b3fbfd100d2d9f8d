import { expect, test } from 'vitest';
import { dump, EnginePair, rows, testEngine } from '../../../test/support/engine-pair.ts';
import { PageStore, SlotArena } from '../pages/index.ts';
import type { Connection } from './index.ts';

const SCHEMA = `create table item(id integer primary key, name text, extra);
  create index by_name on item(name); create table old(a); create view v as select name from item;
  create table child(item references item(id)); insert into item values(1, 'a', 2)`;

/** Schema changes made by another connection. */
const CHANGES = [
  'alter table item add column size',
  'alter table item drop column extra',
  'alter table item rename column extra to size',
  'drop index by_name',
  'drop table old',
  'alter table old rename to older',
  'drop view v; create view v as select id, name from item',
  'create table size(item references item(id)); create index older on size(item)',
  'create trigger t after insert on item begin insert into old values(new.id); end',
];

/** Statements that are refused or answered while they are compiled, each in some of these schemas. */
const FIRSTS = [
  'alter table item rename column size to width',
  'alter table item add column size',
  'alter table item add column extra',
  'alter table item drop column size',
  'alter table old rename to size',
  'alter table item rename to old',
  'create index by_name on item(name)',
  'create table old(b)',
  'create table if not exists old(b)',
  'drop table older',
  'drop table if exists old',
  'drop index size',
  'create view size as select 1',
  'create trigger t after delete on item begin select 1; end',
  'pragma index_info(by_name)',
  'pragma index_list(size)',
  'pragma table_info(item)',
  'pragma foreign_key_list(size)',
  'pragma table_list',
  'select * from v',
  'select size from item',
  'insert into item default values',
  'reindex by_name',
];

const engine = testEngine();
const arena = new SlotArena();
const image = (() => {
  const k = new EnginePair();
  k.write(SCHEMA);
  return dump(k.store);
})();

function database(): PageStore {
  const store = new PageStore(arena);
  const pages = image.length / 4096;
  for (let i = 0; i < pages; i++) store.loadPage(i + 1, image, i * 4096);
  store.finishLoad(pages, 1);
  return store;
}

function open(store: PageStore): Connection {
  const connection = engine.open(store);
  connection.pinPolicy = 'head';
  return connection;
}

/** The answer of a statement, and the schema afterwards. */
function outcome(connection: Connection, sql: string): unknown {
  let answer: unknown;
  try {
    answer = rows(connection, sql);
  } catch (error) {
    answer = String(error);
  }
  return [answer, rows(connection, 'select type, name, sql from sqlite_schema order by 1, 2')];
}

test.each(['select 1', 'begin', 'begin immediate'])(
  'after "%s" a statement is judged by the schema that holds, not by the one that its connection has read (E2)',
  (begin) => {
    for (const change of CHANGES) {
      for (const first of FIRSTS) {
        const [used, fresh] = [true, false].map((isUsed) => {
          const store = database();
          let connection = open(store);
          // Statements that are compiled already must not answer either.
          connection.execute('select * from item, old, v');
          if (first.startsWith('pragma')) rows(connection, first);
          open(store).execute(change);
          if (!isUsed) connection = open(store);
          connection.execute(begin);
          const answer = outcome(connection, first);
          engine.closeAll(store);
          store.close();
          return answer;
        });
        expect(used, `${change}; ${first}`).toEqual(fresh);
      }
    }
  },
);
