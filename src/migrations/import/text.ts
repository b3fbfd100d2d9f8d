import { decodeText, messageOf, printable, QuorateError } from '../../common/base/index.ts';
import { digestOf } from '../../common/migration-rules/index.ts';
import type { FolderText, MigrationFiles } from './types.ts';

const FILE_BYTES_MAX = 16 * 1024 * 1024;

/** Returns the error for a directory that cannot be used. The text says what to do. */
export function folderError(path: string, what: string, cause?: unknown): QuorateError {
  return new QuorateError('MIGRATION_FOLDER', `${printable(path)}: ${printable(what)}`, { cause });
}

/** Throws MIGRATION_FOLDER if the file cannot be read. */
export function readBytes(files: MigrationFiles, path: string): Promise<Uint8Array> {
  return files.read(path).catch((cause: unknown) => {
    throw folderError(path, 'the file cannot be read; restore it, or check its permissions', cause);
  });
}

/** Reads a file as text. Throws MIGRATION_FOLDER. */
export async function readText(files: MigrationFiles, source: string): Promise<FolderText> {
  const bytes = await readBytes(files, source);
  if (bytes.length > FILE_BYTES_MAX) {
    throw folderError(
      source,
      `the file is larger than ${FILE_BYTES_MAX} bytes; split the migration`,
    );
  }
  // Checkouts change line ends, so they must not change a checksum.
  const text = decoded(source, bytes).replaceAll('\r\n', '\n');
  // SQLite would stop reading the text at a NUL character.
  if (text.includes('\0')) {
    throw folderError(source, 'the file contains a NUL character; save it as UTF-8 text');
  }
  // SQLite would read everything after the first `--` as one comment.
  if (text.includes('\r') && text.includes('--') && !text.includes('\n')) {
    const why = 'its lines end with CR alone; save it with LF or CR LF, which keeps its checksum';
    throw folderError(source, why);
  }
  return { source, text, fileDigest: digestOf(bytes), lineEndDigests: lineEndDigests(text) };
}

/** Hashes a text twice with SHA-256, with LF and with CR LF line ends, since a Git checkout may convert them. */
export function lineEndDigests(text: string): readonly string[] {
  const lines = text.replaceAll('\r\n', '\n');
  return [lines, lines.replaceAll('\n', '\r\n')].map((each) => digestOf(each));
}

/** Returns the text of a file's bytes. Throws MIGRATION_FOLDER. */
export function decoded(source: string, bytes: Uint8Array): string {
  try {
    return decodeText(bytes);
  } catch (cause) {
    throw folderError(source, messageOf(cause), cause);
  }
}
