import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { constants, inflateRawSync } from 'node:zlib';

const GZIP_START = Buffer.from([0x1f, 0x8b, 0x08, 0x00]);
const GZIP_HEADER_BYTES = 10;

/** Returns the files below `directory` in which `text` can be read, also after gunzip, by their paths from there. */
export function filesContaining(directory: string, text: string): string[] {
  try {
    return readdirSync(directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name))
      .filter((file) => contains(readFileSync(file), text))
      .map((file) => relative(directory, file));
  } catch (error) {
    const { code, path } = error as NodeJS.ErrnoException;
    if (code !== 'ENOENT') throw error;
    // A running node renames and removes files. The search begins again, so that it misses none.
    return path === directory ? [] : filesContaining(directory, text);
  }
}

/** The archived log consists of pieces in gzip. */
function contains(bytes: Buffer, text: string): boolean {
  if (bytes.includes(text)) return true;
  for (let at = bytes.indexOf(GZIP_START); at >= 0; at = bytes.indexOf(GZIP_START, at + 1)) {
    const piece = bytes.subarray(at + GZIP_HEADER_BYTES);
    try {
      if (inflateRawSync(piece, { finishFlush: constants.Z_SYNC_FLUSH }).includes(text))
        return true;
    } catch {
      // Encrypted bytes can begin like gzip by chance.
    }
  }
  return false;
}
