// The oracle of a live query is the same query, awaited.
import { eq, relations, sql } from 'drizzle-orm';
import type { BatchItem } from 'drizzle-orm/batch';
import { blob, integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import { afterAll, expect, expectTypeOf, test } from 'vitest';
import { drizzle } from '../../../dist/adapters/drizzle/index.js';
import { connect } from '../../../dist/index.js';
import { nodeForFile } from '../../../test/support/adapters/test-node.ts';

const note = sqliteTable('note', {
  id: integer().primaryKey(),
  dueAt: integer('due_at', { mode: 'timestamp_ms' }),
  done: integer({ mode: 'boolean' }),
  extra: text({ mode: 'json' }),
  image: blob({ mode: 'buffer' }),
});
const tag = sqliteTable('tag', { id: integer().primaryKey(), note: integer() });
const tagRelations = relations(tag, ({ one }) => ({
  of: one(note, { fields: [tag.note], references: [note.id] }),
}));
const schema = { note, tag, tagRelations };

const { node, access } = await nodeForFile();
const local = node.database('app');
const remote = connect({ ...access, database: 'app' });
await local.executeMultiple(`create table note (id integer primary key, due_at integer, done, extra, image);
  create table tag (id integer primary key, note)`);

afterAll(async () => {
  await remote.close();
});

const VALUES = [2, 2.5, 7n, true, null, 'é', new Date(5), Buffer.from('a'), new ArrayBuffer(2)];

test.for([
  ['in the process', { database: local, strictDates: false }],
  ['through a client, with driverDefaults', { database: remote, driverDefaults: true }],
] as const)('a live query equals the awaited query %s', async ([, config]) => {
  const db = drizzle({ ...config, schema });
  await db.batch([db.delete(note), db.delete(tag)]);
  const queries: BatchItem<'sqlite'>[] = [
    db.select().from(note),
    db.select().from(note).leftJoin(tag, eq(tag.note, note.id)),
    db
      .select()
      .from(note)
      .where(sql`${note.dueAt} + 0 < ${new Date(2_000)}`),
    db.select({ id: note.id, one: sql`1`, zero: sql`0` }).from(note),
    db
      .select({ id: note.id })
      .from(note)
      .union(db.select({ id: tag.id }).from(tag)),
    db.query.tag.findMany({ with: { of: { columns: { dueAt: true } } } }),
    db.query.note.findFirst(),
    db.all(sql`select id as length, image from note`),
    db.get(sql`select id from note`),
    db.values(sql`select id, id from note`),
    ...VALUES.map((value) =>
      db.select({ value: sql`${value}`, literal: sql`quote(${value})` }).from(note),
    ),
  ];
  const running = queries.map((query) => db.live(query));
  const compare = async (): Promise<void> => {
    for (const [at, query] of queries.entries())
      expect(await running[at].next()).toStrictEqual({ done: false, value: await query });
  };
  await compare();
  await db.batch([
    db.insert(note).values([
      { id: 1, dueAt: new Date(1_000), done: true, extra: { a: [1] }, image: Buffer.from('png') },
      { id: 2, dueAt: new Date(3_000) },
    ]),
    db.insert(tag).values({ id: 9, note: 1 }),
  ]);
  await compare();
  for (const results of running) await results.return?.();
});

test('a waiting query ends quietly by return(), and with an error by its signal', async () => {
  const db = drizzle({ database: local });
  const controller = new AbortController();
  const query = db.select({ dueAt: note.dueAt }).from(note);
  const [returned, aborted] = [db.live(query), db.live(query, { signal: controller.signal })];
  expectTypeOf(returned).toEqualTypeOf<AsyncIterableIterator<{ dueAt: Date | null }[]>>();
  await Promise.all([returned.next(), aborted.next()]);
  const ends = Promise.allSettled([returned.next(), aborted.next()]);
  await returned.return?.();
  controller.abort();
  expect(await ends).toMatchObject([{ value: { done: true } }, { reason: { code: 'ABORTED' } }]);
});

test('writes are refused, and so is what the awaited query refuses', async () => {
  const db = drizzle({ database: local });
  const selecting = (value: unknown) => db.live(db.all(sql`select ${value}`));
  expect(() => db.live(db.insert(tag).values({}).returning())).toThrow('a query that reads');
  expect(() => db.live([] as never)).toThrow('has not been awaited');
  expect(() => selecting(new Date())).toThrow('sql.param(date, column)');
  expect(() => selecting(Number.NaN)).toThrow(RangeError);
  expect(() => selecting(sql.placeholder('id'))).toThrow('No value for placeholder');
  await expect(selecting(2n ** 60n).next()).rejects.toThrow(RangeError);
});
