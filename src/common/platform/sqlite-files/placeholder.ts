/* The file that stands for a replicated database, in the place where an application expects its SQLite file. */
import {
  type PathLike,
  readFileSync,
  statSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import process from 'node:process';

export const PLACEHOLDER_START = 'Quorate placeholder\n';
const EXPLANATION = `
The data of this file is in a Quorate cluster. To use it, start Node with --import quorate/register.
A copy of this file is NOT a backup. To get a SQLite file with the data, use the command quorate backup.
`;
const BYTES_MAX = 8192;
/** Allows for the time between creating a placeholder and writing it, and for rounding. */
const WRITING_MS = 20;
/** The size of a SQLite file is a multiple of this, and that of a placeholder never is. */
const PAGE_BYTES_MIN = 512;

/** The last line of a placeholder, as JSON. The path tells the original from a copy. */
interface Placeholder {
  readonly version: 1;
  readonly database: string;
  readonly path: string;
  /** What `identityOf` returned for the file. It tells a copy that has the original's path. */
  readonly file?: string | undefined;
  /** A random id, while the database has rows from before the file was deleted. */
  readonly deletion?: string | undefined;
}

/**
 * Creates a database's file, because many programs set up their tables whenever it does not exist. The file is not a
 * valid one, so that a real driver which opens it by mistake fails, instead of keeping its writes to itself. Any other
 * file that has content is left as it is.
 */
export function leavePlaceholder(path: string, database: string, deletion?: string): void {
  try {
    if (!isPlaceholder(path) && statSync(path, { throwIfNoEntry: false })?.size) return;
    writeFileSync(path, '', { flag: 'a' });
    const file = identityOf(path);
    const placeholder: Placeholder = { version: 1, database, path, file, deletion };
    let text = `${PLACEHOLDER_START}${EXPLANATION}${JSON.stringify(placeholder)}\n`;
    if (Buffer.byteLength(text) % PAGE_BYTES_MIN === 0) text += '\n';
    if (shortText(path) !== text) {
      // Another process would take an empty file for a deleted one, so the old text is cut off afterwards.
      writeFileSync(path, text, { flag: 'r+' });
      truncateSync(path, Buffer.byteLength(text));
    }
    if (file !== undefined && wasOverwritten(path))
      utimesSync(path, new Date(), statSync(path).birthtime);
  } catch {
    // Quorate itself needs no file, so a read-only file system is no obstacle.
  }
}

/** Whether another program has written to a placeholder or touched it. Quorate leaves it with the time of its creation. */
export function wasOverwritten(path: string): boolean {
  const { mtimeMs, birthtimeMs } = statSync(path);
  return Math.abs(mtimeMs - birthtimeMs) > WRITING_MS;
}

/** Tells a file from any other that has had its path. Undefined without a time of creation. */
export function identityOf(path: string): string | undefined {
  const found = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (!found?.birthtimeNs || !knowsCreationTimes()) return undefined;
  return `${found.ino} ${found.birthtimeNs}`;
}

/** Where Node cannot ask for the time of creation, it reports that of the last change for every file. */
function knowsCreationTimes(): boolean {
  return ['/', process.execPath].some((path) => {
    const found = statSync(path, { throwIfNoEntry: false });
    return found?.birthtimeMs !== found?.ctimeMs;
  });
}

/** Returns what a placeholder says; undefined for one of an older release, and for any other file. */
export function placeholderOf(path: string): Placeholder | undefined {
  const text = shortText(path);
  if (!text.startsWith(PLACEHOLDER_START)) return undefined;
  const [line] = /^\{"version":1,[^\n]*\}$/m.exec(text) ?? [];
  return line === undefined ? undefined : JSON.parse(line);
}

export function isPlaceholder(path: PathLike): boolean {
  return shortText(path).startsWith(PLACEHOLDER_START);
}

export function isPlaceholderContent(content: unknown): boolean {
  return (
    Buffer.isBuffer(content) &&
    content.toString('latin1', 0, PLACEHOLDER_START.length) === PLACEHOLDER_START
  );
}

/** Returns '' for a file that cannot be a placeholder, or cannot be read. */
function shortText(path: PathLike): string {
  try {
    const found = statSync(path);
    // Closing a SQLite file would release the locks that a real driver in this process has on it.
    const mayBe = found.isFile() && found.size < BYTES_MAX && found.size % PAGE_BYTES_MIN !== 0;
    return mayBe ? readFileSync(path, 'utf8') : '';
  } catch {
    return '';
  }
}
