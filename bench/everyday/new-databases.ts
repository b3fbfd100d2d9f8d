import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { Database } from 'quorate';
import { must } from '../../src/common/base/index.ts';
import { PATIENCE_MS } from '../overhead/apis.ts';
import { installEngine } from '../servers/peer-packages.ts';
import type { SyncDatabase } from './drivers.ts';
import { migrationsOf } from './inputs.ts';
import type { Kind } from './kind.ts';
import { outputOf, type Rig } from './rig.ts';

const SIZES = [9, 75] as const;
/** The answer of all these kinds. */
const OBJECTS = `SELECT name, sql LIKE '%remark%' AS altered FROM sqlite_schema WHERE name GLOB 'model*' ORDER BY name`;

function migrationFolder(rig: Rig, count: number): string {
  const folder = rig.newPath();
  mkdirSync(folder);
  for (const [name, sql] of migrationsOf(count)) writeFileSync(join(folder, `${name}.sql`), sql);
  return folder;
}

/** Does what an ORM's migrator does: each migration is a transaction, which also records it. */
function migrateAndClose(database: SyncDatabase, count: number): object[] {
  database.exec('CREATE TABLE history (name TEXT PRIMARY KEY)');
  for (const [name, sql] of migrationsOf(count))
    database.exec(`BEGIN; ${sql} INSERT INTO history VALUES ('${name}'); COMMIT`);
  const objects = database.prepare(OBJECTS).all();
  database.close();
  return objects;
}

async function readAndClose(database: Database): Promise<object[]> {
  const objects = await database.query(OBJECTS);
  await database.close();
  return objects;
}

export const TEST_DATABASE: Kind = {
  title: "a test's database with N migrations",
  sizes: SIZES,
  peers: { embedded: 'better-sqlite3' },
  async prepare(rig, side, size) {
    if (side !== 'embedded') {
      const Driver = await rig.syncClass(side);
      return { call: () => migrateAndClose(new Driver(':memory:'), size) };
    }
    process.env.NODE_ENV = 'test';
    const [{ openDatabase }, migrations] = [await rig.quorate(), migrationFolder(rig, size)];
    return { call: async () => readAndClose(await openDatabase({ name: 'app', migrations })) };
  },
};

export const TEST_FILE: Kind = {
  title: "a test's database with N migrations, in a new process",
  sizes: SIZES,
  peers: { embedded: 'better-sqlite3' },
  async prepare(rig, side, size) {
    process.env.NODE_ENV = 'test';
    const [folder, objects] = [migrationFolder(rig, size), OBJECTS].map((s) => JSON.stringify(s));
    const program = `${rig.newPath()}.mjs`;
    if (side === 'embedded') {
      writeFileSync(
        program,
        `import { openDatabase } from ${JSON.stringify(import.meta.resolve(rig.build.module))};
         const db = await openDatabase({ name: 'app', migrations: ${folder} });
         console.log(JSON.stringify(await db.query(${objects})));
         await db.close();`,
      );
    } else {
      const installed = join(await installEngine('better-sqlite3'), 'index.js');
      writeFileSync(
        program,
        `import { readdirSync, readFileSync } from 'node:fs';
         import { createRequire } from 'node:module';
         const db = createRequire(${JSON.stringify(installed)})('better-sqlite3')(':memory:');
         for (const name of readdirSync(${folder}).sort()) db.exec(readFileSync(${folder} + '/' + name, 'utf8'));
         console.log(JSON.stringify(db.prepare(${objects}).all()));`,
      );
    }
    return { call: () => outputOf([process.execPath, program]) };
  },
};

/** `lastSql` is added to the last migration on our side. */
const newTenant = (title: string, lastSql = ''): Kind => ({
  title,
  sizes: SIZES,
  peers: { embedded: 'better-sqlite3' },
  async prepare(rig, side, size) {
    if (side !== 'embedded')
      return { call: async () => migrateAndClose(await rig.sync(side), size) };
    const [{ defineMigrations, sqlMigration }, node] = [await rig.quorate(), await rig.node()];
    const entries = migrationsOf(size).map(([name, sql], i) =>
      sqlMigration(name, i === size - 1 ? sql + lastSql : sql, { kind: 'expand' }),
    );
    const [migrations, prefix] = [defineMigrations({ entries }), rig.newName()];
    const open = async (name: string, databases?: string): Promise<Database> => {
      const schema = { migrations, ...(databases !== undefined && { databases }) };
      const database = node.database(`${prefix}-${name}`, { schema, timeoutMs: PATIENCE_MS });
      await must(database.schema).ready();
      return database;
    };
    await open('template', `${prefix}-*`);
    return { call: async (number) => readAndClose(await open(String(number))) };
  },
});

export const NEW_TENANT = newTenant("a new tenant's database with N migrations");
export const REPLAYED_TENANT = newTenant(
  "a new tenant's database with N migrations, of which one uses the time",
  "INSERT INTO model0 (title) VALUES (date('now'));",
);
