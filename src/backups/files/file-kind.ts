import { SQLITE_MAGIC } from '../../common/base/index.ts';

/** Archive formats. `command`, followed by a path, unpacks that file to standard output. */
const ARCHIVES = [
  { name: 'gzip', magic: '\x1f\x8b', command: 'gunzip -c' },
  { name: 'bzip2', magic: 'BZh', command: 'bunzip2 -c' },
  { name: 'xz', magic: '\xfd7zXZ\0', command: 'xz -dc' },
  { name: 'zstd', magic: '\x28\xb5\x2f\xfd', command: 'zstd -dc' },
  { name: 'zip', magic: 'PK\x03\x04', command: 'unzip -p' },
] as const;

/**
 * Kind of a file by its first bytes, for files that people pass as a database or a script. Objects are archives.
 * `pg-archive` is the output of `pg_dump --format=custom`.
 */
export type FileKind = 'database' | 'pg-archive' | 'text' | 'unknown' | (typeof ARCHIVES)[number];

/** Control characters that occur in texts: tab to carriage return, and escape. */
const IN_TEXT: ReadonlySet<number> = new Set([9, 10, 11, 12, 13, 27]);
const UTF16_MARK = /^(?:\xff\xfe|\xfe\xff)/;

/** `head` is the beginning of the file; some hundred bytes are enough. */
export function fileKind(head: Uint8Array): FileKind {
  const letters = Buffer.from(head).toString('latin1');
  if (letters.startsWith(SQLITE_MAGIC)) return 'database';
  if (letters.startsWith('PGDMP\x01')) return 'pg-archive';
  const archive = ARCHIVES.find(({ magic }) => letters.startsWith(magic));
  if (archive !== undefined) return archive;
  const isText =
    letters !== '' &&
    (UTF16_MARK.test(letters) || head.every((byte) => byte >= 32 || IN_TEXT.has(byte)));
  return isText ? 'text' : 'unknown';
}
