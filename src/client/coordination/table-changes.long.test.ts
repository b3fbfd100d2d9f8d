import { expect, test } from 'vitest';
import { story } from '../../../test/support/migrations/copies.ts';
import type { Change } from '../types/index.ts';

const MADE = [
  'create table item (x)',
  'create table log (x)',
  'create view shown as select x from item',
  'create view twice as select x || x as xx from SHOWN',
  'create virtual table docs using fts5(text)',
  'create virtual table of_item using fts5(x, content=item)',
  'create virtual table place using rtree(id, x0, x1)',
];

test.each([
  ['shown', 'insert into item values (1)'],
  ['twice', 'insert into item values (1)'],
  ['main.item', 'insert into item values (1)'],
  ['docs', "insert into docs values ('a red lamp')"],
  ['of_item', 'insert into item values (1)'],
  ['place', 'insert into place values (1, 2, 3)'],
  ['item', 'alter table item add column y'],
  ['item', 'alter table item rename to thing'],
  ['item', 'drop table item'],
  ['shown', 'drop view shown'],
  ['later', 'create table later (x)'],
])('a listener to %s is notified of: %s', (name, sql) =>
  story(96, async (world) => {
    const database = world.client('a').database('app');
    await database.batch(MADE);
    const told: Change[] = [];
    const listen = async (): Promise<void> => {
      for await (const change of database.changes({ tables: [name] })) told.push(change);
    };
    const listening = listen();
    await world.sleep(1_000);
    await database.execute('insert into log values (1)');
    await world.sleep(1_000);
    expect(told).toEqual([]);
    const { index } = await database.execute(sql);
    await world.sleep(1_000);
    expect(told).toEqual([{ index, tables: [name.replace('main.', '')] }]);
    await database.close();
    await listening;
  }),
);
