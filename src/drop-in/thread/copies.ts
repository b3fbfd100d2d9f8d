import { readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeCopy } from '../../adapters/index.ts';
import type { BackupOptions, Database } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { cannotOpen, makeTemporary } from '../../common/platform/index.ts';

/** The two bytes of the header that are 2 in WAL mode, in which SQLite cannot open a database from memory. */
const FORMAT_VERSIONS_AT = 18;

/** Writes the committed database to a new file, and returns its number of pages. */
export function copy(database: Database, path: string, options?: BackupOptions): Promise<number> {
  return writeCopy(database, path, options).catch(async (error: unknown) => {
    if (!(error instanceof QuorateError) || error.code !== 'DATABASE_NOT_FOUND') throw error;
    // Nothing has been written yet. To SQLite, an empty file is an empty database.
    await writeFile(path, '').catch(() => Promise.reject(cannotOpen()));
    return 0;
  });
}

export function serialized(database: Database): Promise<Uint8Array> {
  return withTemporaryFile(async (path) => {
    const pages = await copy(database, path);
    const bytes = await readFile(path);
    return pages === 0 ? bytes : bytes.fill(1, FORMAT_VERSIONS_AT, FORMAT_VERSIONS_AT + 2);
  });
}

export function deserialize(database: Database, bytes: Uint8Array): Promise<void> {
  return withTemporaryFile(async (path) => {
    await writeFile(path, bytes);
    await database.restore(path, { allowUnusable: true });
  });
}

async function withTemporaryFile<T>(use: (path: string) => Promise<T>): Promise<T> {
  const directory = await makeTemporary(tmpdir(), 'quorate-');
  try {
    return await use(join(directory, 'database'));
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
