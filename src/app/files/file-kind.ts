/** Kind of a file by its first bytes, for files that people pass as a database or a script. */
export type FileKind = 'database' | 'text' | PackedKind | 'unknown';
export type PackedKind = 'gzip' | 'bzip2' | 'xz' | 'zstd' | 'zip';

const MAGIC: readonly (readonly [kind: FileKind, begin: string])[] = [
  ['database', 'SQLite format 3\0'],
  ['gzip', '\x1f\x8b'],
  ['bzip2', 'BZh'],
  ['xz', '\xfd7zXZ\0'],
  ['zstd', '\x28\xb5\x2f\xfd'],
  ['zip', 'PK\x03\x04'],
];

/** For each archive format, the shell command that, followed by a path, unpacks that file to standard output. */
export const UNPACKING: Readonly<Record<PackedKind, string>> = {
  gzip: 'gunzip -c',
  bzip2: 'bunzip2 -c',
  xz: 'xz -dc',
  zstd: 'zstd -dc',
  zip: 'unzip -p',
};

/** Control characters that occur in texts: tab to carriage return, and escape. */
const IN_TEXT: ReadonlySet<number> = new Set([9, 10, 11, 12, 13, 27]);
const UTF16_MARK = /^(?:\xff\xfe|\xfe\xff)/;

/** `head` is the beginning of the file; some hundred bytes are enough. */
export function fileKind(head: Uint8Array): FileKind {
  const letters = Buffer.from(head).toString('latin1');
  const found = MAGIC.find(([, begin]) => letters.startsWith(begin));
  if (found !== undefined) return found[0];
  const isText =
    letters !== '' &&
    (UTF16_MARK.test(letters) || head.every((byte) => byte >= 32 || IN_TEXT.has(byte)));
  return isText ? 'text' : 'unknown';
}

export function isPacked(kind: FileKind): kind is PackedKind {
  return kind in UNPACKING;
}

/** Quotes a path so that it can be pasted into a command line. */
export function shellQuoted(path: string): string {
  return `'${path.replaceAll("'", "'\\''")}'`;
}
