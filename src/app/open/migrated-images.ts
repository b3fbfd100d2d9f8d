import { mkdir, readdir, readFile, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { databaseHandleOf, sendRestore } from '../../client/index.ts';
import type { Database } from '../../client/public.ts';
import { ignoreFailure, isSystemError, PAGE_SIZE_BYTES, VERSION } from '../../common/base/index.ts';
import { digestOf } from '../../common/migration-rules/index.ts';
import { RESTORE_STEP_PAGES } from '../../common/wire/index.ts';
import { asOperator, reproducibleText } from '../../migrations/index.ts';
import type { Migrations } from '../../migrations/public.ts';
import type { OpenOptions } from './open-options.ts';

const FOLDER = 'node_modules/.cache/quorate';
const EXTENSION = '.sqlite';
/** Each change of a migration makes another image, so only the newest ones stay. */
const IMAGES_MAX = 16;
/** The bytes of SQLite's header in which a database of a node differs from its backup. */
const WAL_MODE = { start: 18, end: 20, value: 2 } as const;

interface Declared extends Pick<OpenOptions, 'release' | 'policy'> {
  readonly migrations: Migrations;
}

/**
 * Saves what migrations have made of a new database on the temporary node of tests, so that later tests and test
 * processes need not run them. That happens only if they would give the same again: they are `reproducibleText`, all
 * have succeeded, and no SQL has used the time meanwhile. Whatever goes wrong with an image, the migrations run instead.
 */
export class MigratedImages {
  #timeUses = 0;

  readonly onTimeUsed = (): void => {
    this.#timeUses++;
  };

  /**
   * Fills a new database from its image, and closes the handle. If there is no image yet, returns a function that saves
   * one. Call that after the migrations, and before the application can write.
   */
  async load(
    database: Database,
    { migrations, release, policy }: Declared,
  ): Promise<((migrated: Database) => Promise<void>) | undefined> {
    try {
      const text = reproducibleText(migrations);
      if (text === undefined) return undefined;
      const key = digestOf(JSON.stringify([VERSION, text, release, policy]));
      const path = resolve(FOLDER, key + EXTENSION);
      if (!(await isNew(database)) || (await restore(database, path))) return undefined;
      const timeUses = this.#timeUses;
      return async (migrated) => {
        if (this.#timeUses === timeUses && isComplete(migrated))
          await save(migrated, path).catch(ignoreFileFailure);
      };
    } finally {
      await database.close();
    }
  }
}

/** Returns false if the image is missing or unusable. */
async function restore(database: Database, path: string): Promise<boolean> {
  const image = await readFile(path).catch(ignoreFileFailure);
  if (image === undefined) return false;
  image.subarray(WAL_MODE.start, WAL_MODE.end).fill(WAL_MODE.value);
  // The node refuses a truncated image, whose header has another number of pages.
  const pages = Math.floor(image.length / PAGE_SIZE_BYTES);
  const source = { pages, chunks: () => chunksOf(image.subarray(0, pages * PAGE_SIZE_BYTES)) };
  const request = { database: database.name, source, replaces: false, tables: [] };
  const handle = databaseHandleOf(database);
  if (pages > 0 && (await sendRestore(handle, request).catch(ignoreFailure))) return true;
  await rm(path).catch(ignoreFileFailure);
  return false;
}

function* chunksOf(image: Uint8Array): Generator<Uint8Array> {
  const size = RESTORE_STEP_PAGES * PAGE_SIZE_BYTES;
  for (let at = 0; at < image.length; at += size) yield image.subarray(at, at + size);
}

async function isNew(database: Database): Promise<boolean> {
  asOperator(database);
  const empty = database.first('select 1 from pragma_page_count where page_count = 0');
  return (await empty.catch(ignoreFailure)) !== undefined;
}

function isComplete({ schema }: Database): boolean {
  return (
    schema?.readiness.state === 'serving' &&
    schema.reports.every(({ pending }) => pending.length === 0)
  );
}

async function save(database: Database, path: string): Promise<void> {
  const folder = dirname(path);
  // A backup would create the folders for their owner alone.
  await mkdir(folder, { recursive: true });
  await database.backup(path);
  const names = (await readdir(folder)).filter((name) => name.endsWith(EXTENSION));
  const images = await Promise.all(
    names.map(async (name) => ({ name, savedMs: (await stat(join(folder, name))).mtimeMs })),
  );
  images.sort((a, b) => b.savedMs - a.savedMs);
  for (const { name } of images.slice(IMAGES_MAX)) await rm(join(folder, name));
}

/** The project may be read-only, and other test processes write and remove images at the same time. */
function ignoreFileFailure(error: unknown): void {
  if (!isSystemError(error)) ignoreFailure(error);
}
