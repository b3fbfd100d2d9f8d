import { readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeCopy } from '../../adapters/index.ts';
import type { Database } from '../../client/index.ts';
import { makeTemporary } from '../../common/platform/index.ts';

/** The two bytes of the header that are 2 in WAL mode, in which SQLite cannot open a database from memory. */
const FORMAT_VERSIONS_AT = 18;

export function serialized(database: Database): Promise<Uint8Array> {
  return withTemporaryFile(async (path) => {
    const pages = await writeCopy(database, path);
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
