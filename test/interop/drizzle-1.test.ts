import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { copyPackage } from '../support/launch/copy-package.js';
import { installPackages } from '../support/processes/packages.ts';
import { freePort, runCommand } from '../support/processes/processes.ts';
import { Program } from '../support/processes/program.ts';
import { directoryForFile } from '../support/temporary-directory.ts';
import { interoperabilityRequired } from './peers.ts';

/* The manual lists Drizzle 1.0 beside the version of the checkout, with which scripts/check/package/pack-check.js runs the sample. */

const checkout = fileURLToPath(new URL('../..', import.meta.url));
const root = directoryForFile('drizzle-1');
const packages = ['--ignore-scripts', '--legacy-peer-deps', 'drizzle-orm@1.0.0-rc.6', 'ws@8.23.4'];
const installed = await installPackages(root, packages);

const SCHEMA = `import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
export const item = sqliteTable('item', { id: integer().primaryKey(), name: text().notNull() });`;
const TABLE = 'create table item (id integer primary key, name text not null);';

/** What the manual says below the sample, and a ROLLBACK that fails as that of a pipelined transaction may. */
const MORE = `
const { defineRelations, sql } = await import('drizzle-orm');
const { item } = schema;
await db.transaction((tx) => tx.insert(item).values({ name: 'desk lamp' }));
console.log(await db.select().from(item));
const related = drizzle({ database, relations: defineRelations({ item }), strictDates: false });
console.log(await related.query.item.findMany());
console.log(await db.transaction((tx) => tx.get(sql\`select id from item where id = 9\`)));
console.log(await db.all(sql\`select 7 as length\`), await db.get(sql\`select 7 as length\`));
const hidden = sql\`select 7 as length, 8 as "0"\`;
const relational = related.query.item.findFirst({ columns: {}, extras: { length: sql\`7\` } });
console.log(JSON.stringify(await db.batch([db.all(hidden), db.get(hidden), db.values(hidden), relational])));
await db.get(sql\`select \${new Date()}\`).catch(({ cause }) => console.log(cause.name));
const overdue = related.select().from(item).where(sql\`\${new Date(1)} = \${item.id}\`).toSQL();
console.log((await database.live(overdue.sql, overdue.params).next()).value.length);
const refuse = (tx) => {
  const { rollback } = tx.session.tx;
  tx.session.tx.rollback = () => rollback().then(() => Promise.reject('unconfirmed reads'));
  throw 'already paid';
};
await db.transaction(refuse).catch(console.log);
const stray = await db.transaction(async (tx) => {
  await tx.insert(item).values({ name: (await tx.select().from(item))[0].name + ' 2' });
  // Only a concurrent transaction refuses this write at once.
  return await db.delete(item).catch(({ cause }) => cause.code);
}, { mode: 'concurrent' });
console.log(stray, (await db.select().from(item)).length);
await database.close();`;

test.skipIf(installed.code !== 0 && !interoperabilityRequired)(
  "the manual's sample runs on Drizzle 1.0",
  async () => {
    expect(installed).toMatchObject({ code: 0 });
    copyPackage(join(root, 'node_modules/quorate'));
    const page = readFileSync(join(checkout, 'docs/integrations/drizzle.md'), 'utf8');
    const sample = /^```ts\n(.*?)^```/ms.exec(page)?.[1] ?? '';
    const program = sample + MORE;
    writeFileSync(join(root, 'sample.mjs'), program);
    writeFileSync(join(root, 'package.json'), '{"type":"module"}');
    writeFileSync(join(root, 'schema.js'), SCHEMA);
    const migration = join(root, 'drizzle/20261220090000_item');
    mkdirSync(migration, { recursive: true });
    writeFileSync(join(migration, 'migration.sql'), TABLE);
    const address = `127.0.0.1:${await freePort()}`;
    const env = { QUORATE_DIR: 'data', QUORATE_ADDRESS: address, QUORATE_PEERS: address };
    const rows = "[ { id: 1, name: 'desk lamp' } ]\n";
    const hidden = { 0: 8, length: 7 };
    const batch = JSON.stringify([[hidden], hidden, [[7, 8]], { length: 7 }]);
    expect(
      await new Program([process.execPath, 'sample.mjs'], { cwd: root, env }).finish(),
    ).toEqual({
      code: 0,
      stderr: '',
      stdout: `${rows}${rows}undefined\n[ { length: 7 } ] { length: 7 }\n${batch}\nTypeError\n1\nunconfirmed reads\nTX_STRAY_WRITE 2\n`,
    });
  },
);

/** Each expected error shows that a type has not silently become `any`. */
const typedProgram = (tables: string, option: string): string => `
import * as orm from 'drizzle-orm';
import type { Database } from 'quorate';
import { type DrizzleTransaction, drizzle, migrate, type QuorateDrizzle } from 'quorate/drizzle';
${SCHEMA}
declare const database: Database;
const tables = ${tables};
const db = drizzle({ database, ${option}: tables, strictDates: true });
const named: QuorateDrizzle<typeof tables> = db;
const transaction: typeof db.transaction = (run, config) => db.transaction(run, { retries: 3, ...config });
const find = async (tx: DrizzleTransaction<typeof tables>) => await tx.query.item.findMany();

export async function use() {
  await migrate(db, { migrationsFolder: 'drizzle' });
  const [selected] = await drizzle({ database }).select().from(item);
  const [found] = await db.query.item.findMany();
  const [inTransaction] = await transaction(find, { mode: 'concurrent' });
  const [[inBatch]] = await db.batch([db.select().from(item)]);
  const { rowsAffected } = await db.delete(item);
  const numbers = [selected.id, found.id, inTransaction.id, inBatch.id, rowsAffected];
  numbers satisfies number[];
  // @ts-expect-error
  numbers satisfies string[];
  // @ts-expect-error
  db.query.missing;
  // @ts-expect-error
  drizzle({ database, ${option}: 7 });
  // @ts-expect-error
  db.insert(item).values({ id: 1 });
}`;

test.skipIf(installed.code !== 0 && !interoperabilityRequired).each([
  ['0.45', checkout, typedProgram('{ item }', 'schema')],
  ['1.0', root, typedProgram('orm.defineRelations({ item })', 'relations')],
])(
  'queries and their results have types with Drizzle %s',
  async (version, installedIn, program) => {
    const project = join(root, version);
    copyPackage(join(project, 'node_modules/quorate'), {
      folders: ['dist/types', 'dist/esm-types'],
    });
    const orm = 'node_modules/drizzle-orm';
    symlinkSync(join(installedIn, orm), join(project, orm), 'junction');
    const files = ['db.mts', 'db.cts'].map((name) => join(project, name));
    for (const file of files) writeFileSync(file, program);
    const compiler = [process.execPath, join(checkout, 'node_modules/typescript/bin/tsc')];
    const flags = [
      '--ignoreConfig',
      '--noEmit',
      '--strict',
      '--skipLibCheck',
      '--module',
      'nodenext',
    ];
    expect(await runCommand([...compiler, ...flags, ...files], { limitMs: 240_000 })).toEqual({
      code: 0,
      output: '',
    });
  },
);
