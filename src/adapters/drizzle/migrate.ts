import { migrationsFromFolder } from '../../app/index.ts';
import { schemaAccess } from '../../client/index.ts';
import type { AnyDatabase, Schema, SchemaOptions } from '../../client/public.ts';
import { ignore, QuorateError, sharedValue } from '../../common/base/index.ts';
import { adoptHistory, type Migrations } from '../../migrations/public.ts';

export interface MigrateConfig extends Omit<SchemaOptions, 'migrations'> {
  /** Directory in which drizzle-kit writes its migrations. */
  readonly migrationsFolder: string;
  /** Table in which Drizzle itself has recorded applied migrations. Default '__drizzle_migrations'. */
  readonly migrationsTable?: string | undefined;
}

/** For each database, the migration handle (`Schema`) of the last `migrate` call, which the next call closes. */
const opened = sharedValue('drizzle-migrations', () => new WeakMap<AnyDatabase, Schema>());

/**
 * Applies each missing migration of a drizzle-kit folder once, even if several instances of the application start
 * together. Resolves when this instance may use the database. Until the database is closed, this instance coordinates
 * migrations with the others (docs/migrations/write-and-deploy.md). Migrations that Drizzle itself has applied are skipped. Throws
 * QuorateError.
 * @example await migrate(db, { migrationsFolder: 'drizzle' });
 */
export async function migrate(
  db: { readonly $client: AnyDatabase },
  { migrationsFolder, migrationsTable = '__drizzle_migrations', ...options }: MigrateConfig,
): Promise<void> {
  const database = db.$client;
  const migrations = await migrationsFromFolder(migrationsFolder);
  const former = opened.get(database);
  if (database.schema !== former) {
    const text =
      'the database was opened with the option schema, which already applies migrations: await database.schema.ready() instead of calling migrate()';
    throw new QuorateError('INVALID_ARGUMENT', text);
  }
  await former?.close();
  await takeOver(database, migrations, migrationsTable);
  const schema = schemaAccess(database).joinMigrations({ ...options, migrations });
  opened.set(database, schema);
  await schema.ready();
}

/** Imports Drizzle's table of applied migrations into Quorate's migration history, unless that history exists. */
async function takeOver(
  database: AnyDatabase,
  migrations: Migrations,
  table: string,
): Promise<void> {
  const found = await database.first('select 1 from sqlite_schema where name = ?', [table]);
  if (found === undefined) return;
  const source = { from: 'drizzle', table, reason: 'migrate()' } as const;
  await adoptHistory(database, migrations, source).catch(
    ignore('BASELINE_REFUSED', 'HISTORY_NOT_FOUND'),
  );
}
