import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

/** Returns the files below `directory` in which `text` can be read, by their paths from there. */
export function filesContaining(directory: string, text: string): string[] {
  try {
    return readdirSync(directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name))
      .filter((file) => readFileSync(file).includes(text))
      .map((file) => relative(directory, file));
  } catch (error) {
    const { code, path } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT') throw error;
    // A running node renames and removes files. The search begins again, so that it misses none.
    return path === directory ? [] : filesContaining(directory, text);
  }
}
