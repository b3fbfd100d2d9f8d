import { printable, QuorateError } from '../../common/base/index.ts';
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
  const text = normalised(decoded(source, bytes));
  // SQLite would stop reading the text at a NUL character.
  if (text.includes('\0')) {
    throw folderError(source, 'the file contains a NUL character; save it as UTF-8 text');
  }
  return { source, text, fileDigest: digestOf(bytes), lineEndDigests: lineEndDigests(text) };
}

/** Hashes a text twice with SHA-256, with LF and with CR LF line ends, since a Git checkout may convert them. */
export function lineEndDigests(text: string): readonly string[] {
  const lines = text.replaceAll('\r\n', '\n');
  return [lines, lines.replaceAll('\n', '\r\n')].map((each) => digestOf(each));
}

/**
 * Detects the encoding. Notepad and PowerShell's `>` write UTF-16, and other tools write it without a byte order mark.
 * SQL begins with an ASCII character, so one of the first two bytes is then zero.
 */
function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  return (first === 0xfe && second === 0xff) || first === 0 ? 'utf-16be' : 'utf-8';
}

function decoded(source: string, bytes: Uint8Array): string {
  const encoding = encodingOf(bytes);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (cause) {
    // Find the first invalid line. It usually has a letter that an older editor saved in its own code page.
    const lines = new TextDecoder().decode(bytes).split('\n');
    const broken = lines.findIndex((line) => line.includes('\ufffd'));
    const place = broken < 0 ? '' : ` in line ${broken + 1}`;
    const why = `the file is not valid ${encoding.toUpperCase()}${place}; save it as UTF-8`;
    throw folderError(source, why, cause);
  }
}

/**
 * Returns the text with LF as line ends, because checkouts change them. This includes lines that end with CR alone, as
 * on old Macs: SQLite would read everything after the first `--` as one comment.
 */
function normalised(text: string): string {
  const lines = text.replaceAll('\r\n', '\n');
  const isOld = lines.includes('\r') && lines.includes('--') && !lines.includes('\n');
  return isOld ? lines.replaceAll('\r', '\n') : lines;
}
