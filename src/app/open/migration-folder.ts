import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf } from '../../common/base/index.ts';

/** drizzle-kit writes this folder, with an empty journal, even if the schema has no tables. */
const DRIZZLE_META = 'meta';

/** Whether a folder of migrations is missing, or is empty except for hidden files and drizzle-kit's journal. */
export async function awaitsFirstMigration(folder: string): Promise<boolean> {
  const visible = async (path: string): Promise<string> =>
    (await readdir(path)).filter((name) => !name.startsWith('.')).join('/');
  try {
    const names = await visible(folder);
    if (names !== DRIZZLE_META) return names === '';
    return (await visible(join(folder, DRIZZLE_META))) === '_journal.json';
  } catch (error) {
    return codeOf(error) === 'ENOENT';
  }
}
