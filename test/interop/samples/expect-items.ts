import { expect } from 'vitest';
import type { Database } from '../../../src/index.ts';
import { addItems, item } from './directories.ts';

/** Checks that the database has exactly the first `count` items, and accepts another. */
export async function expectItems(db: Database, count: number): Promise<void> {
  const plain = { rows: 'plain' } as const;
  const all = 'select id, name, weight, lower(hex(data)) as data from item';
  expect(await db.query(all, [], plain)).toEqual(
    Array.from({ length: count }, (_, i) => item(i + 1)),
  );
  expect(await db.query('select * from bulk')).toEqual([]);
  await addItems(db, count + 1, count + 1);
  const search = "select count(*) as n from search where search match 'zoe'";
  expect(await db.first(search, [], plain)).toEqual({ n: count + 1 });
  expect(await db.query('pragma integrity_check', [], plain)).toEqual([{ integrity_check: 'ok' }]);
}
