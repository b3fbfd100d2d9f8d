import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eq, relations, type SQL, sql } from 'drizzle-orm';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import { expect, expectTypeOf, test } from 'vitest';
import { drizzle, migrate } from '../../../dist/adapters/drizzle/index.js';
import { connect, QuorateError } from '../../../dist/index.js';
import { nodeForFile } from '../../../test/support/adapters/test-node.ts';
import { longTest } from '../../../test/support/long-test.ts';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';

const author = sqliteTable('author', {
  id: integer().primaryKey(),
  name: text().notNull().unique(),
});
const book = sqliteTable('book', {
  id: integer().primaryKey(),
  author: integer().references(() => author.id),
  length: integer(),
});
const authorRelations = relations(author, ({ many }) => ({ books: many(book) }));
const bookRelations = relations(book, ({ one }) => ({
  writer: one(author, { fields: [book.author], references: [author.id] }),
}));
const schema = { author, book, authorRelations, bookRelations };

const directory = directoryForFile('drizzle');
const { node, access } = await nodeForFile();
let count = 0;

/** Writes a folder as drizzle-kit does. */
function folder(...texts: readonly string[]): string {
  const path = join(directory, String(++count));
  mkdirSync(join(path, 'meta'), { recursive: true });
  const entries = texts.map((text, idx) => {
    const tag = `000${idx}_step`;
    writeFileSync(join(path, `${tag}.sql`), text);
    return { idx, version: '6', when: 1_760_000_000_000 + idx, tag, breakpoints: true };
  });
  const journal = { version: '7', dialect: 'sqlite', entries };
  writeFileSync(join(path, 'meta', '_journal.json'), JSON.stringify(journal));
  return path;
}

const TABLES = `CREATE TABLE \`author\` (\`id\` integer PRIMARY KEY NOT NULL, \`name\` text NOT NULL);
--> statement-breakpoint
CREATE UNIQUE INDEX \`author_name_unique\` ON \`author\` (\`name\`);--> statement-breakpoint
CREATE TABLE \`book\` (\`id\` integer PRIMARY KEY NOT NULL, \`author\` integer REFERENCES author(id), \`length\` integer);`;

/** As drizzle-kit changes a column. */
const REBUILD = `PRAGMA foreign_keys=OFF;--> statement-breakpoint
CREATE TABLE \`__new_author\` (\`id\` integer PRIMARY KEY NOT NULL, \`name\` text DEFAULT 'anonymous' NOT NULL);
--> statement-breakpoint
INSERT INTO \`__new_author\`("id", "name") SELECT "id", "name" FROM \`author\`;--> statement-breakpoint
DROP TABLE \`author\`;--> statement-breakpoint
ALTER TABLE \`__new_author\` RENAME TO \`author\`;--> statement-breakpoint
PRAGMA foreign_keys=ON;`;

const named = (name: string) => drizzle({ database: node.database(name), schema });

async function filled(name: string) {
  const db = named(name);
  await migrate(db, { migrationsFolder: folder(TABLES) });
  await db.insert(author).values([{ name: 'Ada' }, { name: 'Bo' }]);
  await db.insert(book).values({ author: 1, length: 153 });
  return db;
}

test('queries, relations and RETURNING', async () => {
  const db = await filled('queries');
  const made = await db.insert(author).values({ name: 'Cy' }).returning();
  expectTypeOf(made).toEqualTypeOf<{ id: number; name: string }[]>();
  expect(made).toEqual([{ id: 3, name: 'Cy' }]);
  expect(await db.select().from(book)).toEqual([{ id: 1, author: 1, length: 153 }]);
  const found = await db.query.author.findFirst({ with: { books: true } });
  expect(found).toEqual({ id: 1, name: 'Ada', books: [{ id: 1, author: 1, length: 153 }] });
  const { rowsAffected } = await db.update(author).set({ name: 'Di' }).where(eq(author.id, 3));
  expect(rowsAffected).toBe(1);
  expect(await db.all(sql`select name from author where id = ${3}`)).toEqual([{ name: 'Di' }]);
  const [row] = await db.values(sql`select length, 'x' as "0" from book`);
  expect([row.length, row[0], JSON.stringify(row)]).toEqual([2, 153, '{"0":"x","length":153}']);
});

test('raw queries keep a column whose name is length or a number', async () => {
  const db = await filled('hidden');
  const query = sql`select id, length, 'x' as "0" from book`;
  const row = { id: 1, length: 153, 0: 'x' };
  expect([await db.all(query), await db.get(query)]).toEqual([[row], row]);
  expect(await db.batch([db.all(query), db.get(query)])).toEqual([[row], row]);
  expect(await db.transaction((tx) => tx.all(query))).toEqual([row]);
});

longTest('each Date that no column has converted is refused', async () => {
  const db = await filled('dates');
  const lenient = drizzle({ database: db.$client, strictDates: false });
  const event = sqliteTable('event', { at: integer({ mode: 'timestamp' }) });
  const at = new Date(5_000);
  await db.run('create table event (at integer)');
  await db.insert(event).values({ at });
  const find = (value: unknown) => db.select().from(event).where(sql`${event.at} = ${value}`);
  expect(await find(sql.param(at, event.at))).toEqual([{ at }]);
  const refusal = { message: expect.stringContaining('sql.param(date, column)') };
  const wrapped = { cause: refusal };
  await expect(find(at)).rejects.toMatchObject(wrapped);
  await expect(find(sql.placeholder('at')).prepare().all({ at })).rejects.toMatchObject(wrapped);
  await expect(db.transaction((tx) => tx.run(sql`select ${at}`))).rejects.toMatchObject(wrapped);
  await expect(db.batch([find(at)])).rejects.toMatchObject(refusal);
  expect(await lenient.get(sql`select ${at} as ms`)).toEqual({ ms: 5_000 });
});

test('a bare Date is also kept out of a live query from toSQL', async () => {
  const db = await filled('live-dates');
  const event = sqliteTable('event', { at: integer({ mode: 'timestamp' }) });
  const at = new Date(5_000);
  await db.run('create table event (at integer)');
  await db.insert(event).values({ at });
  const firstResult = async (condition: SQL) => {
    const query = db.select().from(event).where(condition).toSQL();
    for await (const rows of db.$client.live(query.sql, query.params)) return rows;
    return undefined;
  };
  expect(await firstResult(eq(event.at, at))).toEqual([{ at: 5 }]);
  expect(await firstResult(sql`at = ${sql.param(at, event.at)}`)).toEqual([{ at: 5 }]);
  await expect(firstResult(sql`at = ${at}`)).rejects.toThrow('sql.param(date, column)');
});

test.each([false, true])(
  'a live query compares a bare Date with milliseconds or ISO strings, with driverDefaults: %s',
  async (driverDefaults) => {
    const { $client: database } = await filled(`live-values-${driverDefaults}`);
    const db = drizzle({ database, driverDefaults, strictDates: false });
    const event = sqliteTable('event', { ms: integer({ mode: 'timestamp_ms' }), iso: text() });
    const [early, at, late] = [1_000, 5_000, 9_000].map((ms) => new Date(ms));
    await db.run('create table event (ms integer, iso text)');
    await db.insert(event).values([early, late].map((ms) => ({ ms, iso: ms.toISOString() })));
    const find = (condition: SQL) => db.select({ ms: event.ms }).from(event).where(condition);
    const isEarly = sql`${event.ms} < ${at}`;
    const common = db.$with('common').as(find(isEarly));
    for (const query of [
      find(isEarly),
      find(sql`${at}>=${event.ms}`),
      find(sql`${event.ms} BETWEEN ${early} AND ${at}`),
      find(sql`${event.ms} in ${find(isEarly)}`),
      db.select().from(find(isEarly).as('inner')),
      db.with(common).select().from(common),
      find(sql`${event.iso} < ${at}`),
      find(sql`iso < ${at} and ${event.ms} > ${0}`),
      find(sql`${event.ms} < unixepoch(${at}) * 1000`),
      find(sql`${event.ms} / ${600} = 1`),
    ]) {
      const built = query.toSQL();
      expect(built.params).toStrictEqual([...built.params]);
      const results = database.live(built.sql, built.params);
      expect.soft((await results.next()).value, built.sql).toEqual([{ ms: 1_000 }]);
      await results.return?.();
    }
  },
);

test('get returns undefined if there is no row, also in transactions and batches', async () => {
  const db = await filled('missing');
  const none = sql`select name from author where id = 9`;
  expect(await db.get(none)).toBeUndefined();
  expect(await db.get(sql`select name from author where id = 1`)).toEqual({ name: 'Ada' });
  expect(await db.select().from(author).where(eq(author.id, 9)).get()).toBeUndefined();
  expect(await db.batch([db.get(none)])).toEqual([undefined]);
  await db.transaction(async (tx) => {
    expect(await tx.get(none)).toBeUndefined();
    expect(await tx.transaction((nested) => nested.get(none))).toBeUndefined();
  });
});

test('a unique violation has its own code', async () => {
  const db = await filled('unique');
  await expect(db.insert(author).values({ name: 'Ada' })).rejects.toMatchObject({
    cause: { code: 'SQLITE_CONSTRAINT', extendedCode: 'SQLITE_CONSTRAINT_UNIQUE' },
  });
});

test('transactions, nested transactions, and batches', async () => {
  const db = await filled('transactions');
  const names = async () => (await db.select().from(author)).map(({ name }) => name);
  await db.transaction(async (tx) => {
    await tx.insert(author).values({ name: 'kept' });
    const inner = tx.transaction(async (nested) => {
      await nested.insert(author).values({ name: 'undone' });
      nested.rollback();
    });
    await expect(inner).rejects.toThrow('Rollback');
  });
  await expect(
    db.transaction(async (tx) => {
      await tx.insert(author).values({ name: 'lost' });
      throw new Error('mine');
    }),
  ).rejects.toThrow('mine');
  expect(await names()).toEqual(['Ada', 'Bo', 'kept']);
  const [, all] = await db.batch([
    db.insert(author).values({ name: 'x' }),
    db.select().from(author),
  ]);
  expect(all).toHaveLength(4);
  const failing = db.batch([
    db.insert(author).values({ name: 'y' }),
    db.insert(author).values({ name: 'x' }),
  ]);
  await expect(failing).rejects.toMatchObject({ statementIndex: 1 });
  expect(await names()).toHaveLength(4);
});

test('instances that start together migrate once, and a later release applies the new migrations', async () => {
  const copies = [1, 2, 3].map(() => connect({ ...access, database: 'copies' }));
  const first = folder(TABLES, "INSERT INTO author (name) VALUES ('Ada')");
  await Promise.all(
    copies.map((database) => migrate(drizzle({ database }), { migrationsFolder: first })),
  );
  const [database] = copies;
  await migrate(drizzle({ database }), { migrationsFolder: first });
  expect(await database.query('select name from author')).toEqual([{ name: 'Ada' }]);
  await Promise.all(copies.map((each) => each.close()));
  const next = named('copies');
  await next
    .insert(book)
    .values({ author: 1 })
    .catch(() => undefined);
  await migrate(next, {
    migrationsFolder: folder(TABLES, "INSERT INTO author (name) VALUES ('Ada')", REBUILD),
  });
  expect(await next.all(sql`select sql from sqlite_schema where name = 'author'`)).toMatchObject([
    { sql: expect.stringContaining('anonymous') },
  ]);
  expect(await next.select().from(book)).toHaveLength(1);
});

test('migrations applied by Drizzle itself are adopted', async () => {
  const { migrate: theirs } = await import('drizzle-orm/libsql/migrator');
  const db = named('taken-over');
  const texts = [
    TABLES,
    "INSERT INTO author VALUES (1, 'Ada')",
    'INSERT INTO book VALUES (1, 1, 5)',
  ];
  const migrationsFolder = folder(...texts, REBUILD);
  await theirs(db as unknown as Parameters<typeof theirs>[0], { migrationsFolder });
  await migrate(db, { migrationsFolder });
  expect(await db.query.book.findMany({ with: { writer: true } })).toMatchObject([
    { writer: { name: 'Ada' } },
  ]);
});

test('migrate refuses a database that was opened with the option schema', async () => {
  const { migrationsFromFolder } = await import('../../../dist/index.js');
  const migrationsFolder = folder(TABLES);
  const migrations = await migrationsFromFolder(migrationsFolder);
  const database = node.database('own', { schema: { migrations } });
  await expect(migrate(drizzle({ database }), { migrationsFolder })).rejects.toThrow('ready()');
});

async function withAuthors(name: string) {
  const database = node.database(name);
  await database.executeMultiple(TABLES);
  const db = drizzle({ database });
  return { db, names: async () => (await db.select().from(author)).map((row) => row.name).sort() };
}

test.each(['a', 'b', 'c'])(
  'of concurrent nested transactions, only %s, which fails, is undone',
  async (bad) => {
    const { db, names } = await withAuthors(`nested-${bad}`);
    const all = ['a', 'b', 'c'];
    await db.transaction((tx) =>
      Promise.allSettled(
        all.map((name) =>
          tx.transaction(async (inner) => {
            await inner.transaction((innermost) => innermost.insert(author).values({ name }));
            if (name === bad) inner.rollback();
          }),
        ),
      ),
    );
    expect(await names()).toEqual(all.filter((name) => name !== bad));
  },
);

test('retries reruns a transaction after a transient error, and after no other', async () => {
  const { db, names } = await withAuthors('retries');
  const attempts = async (error: Error): Promise<number> => {
    let made = 0;
    const failing = async (tx: Pick<typeof db, 'insert'>): Promise<void> => {
      await tx.insert(author).values({ name: `attempt ${++made}` });
      throw error;
    };
    await expect(db.transaction(failing, { retries: 2 })).rejects.toBe(error);
    return made;
  };
  const cause = new QuorateError('TX_ABORTED', '', { retryable: true, outcome: 'rolled-back' });
  expect(await attempts(new Error('wrapped', { cause }))).toBe(3);
  expect(await attempts(new QuorateError('OUTCOME_UNKNOWN', '', { outcome: 'unknown' }))).toBe(1);
  expect(await attempts(new Error('mine'))).toBe(1);
  expect(await names()).toEqual([]);
});

test('a read on db does not wait for an open transaction, and does not see its rows', async () => {
  const { db, names } = await withAuthors('read-on-db');
  await db.transaction(async (tx) => {
    await tx.insert(author).values({ name: 'Ada' });
    expect(await names()).toEqual([]);
  });
});
