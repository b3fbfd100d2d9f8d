import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { CLAIMS_DATABASE, type Entry } from '../../common/base/index.ts';
import { crc32, outlineOf } from '../../common/wire/index.ts';
import { entryChecksum, readRuns } from '../../core/offline/index.ts';
import { decryptedBytes } from './encrypted-files.ts';
import { followGrowth, type LogFile } from './log-files.ts';
import type { BackupStorage } from './storage.ts';
import { ignoreUnreadable } from './unreadable.ts';

/** What it takes to read archived entries. A member's `BackupContext` is one. */
export interface ArchiveReader {
  readonly storage: BackupStorage;
  readonly platform: { gunzip(bytes: Uint8Array): Promise<Uint8Array> };
}

export interface LogFileContent {
  /** By log index. */
  readonly entries: ReadonlyMap<number, Entry>;
  /** See `ArchivedFile.checksum`. */
  readonly checksum: number;
}

/** Returns a reader for commands, which the simulator does not run on its own clock. */
export function hostReader(storage: BackupStorage): ArchiveReader {
  return { storage, platform: { gunzip: promisify(gunzip) } };
}

/** Returns undefined if the file is damaged or unreadable, or its key is missing. Throws the errors of an outage. */
export async function readLogFile(
  { storage, platform }: ArchiveReader,
  file: LogFile,
  signal: AbortSignal | undefined,
): Promise<LogFileContent | undefined> {
  const stored = await followGrowth(storage, file, signal, (name) =>
    bytesOf(storage.read(file.folder, name, signal)),
  ).catch(ignoreUnreadable);
  try {
    const packed = stored && decryptedBytes(stored, storage.encryptionKey);
    if (packed === undefined) return undefined;
    const entries = new Map<number, Entry>();
    for (const run of readRuns(await platform.gunzip(packed)))
      for (const [i, entry] of run.entries.entries()) entries.set(run.first + i, entry);
    return { entries, checksum: crc32(packed) };
  } catch {
    return undefined;
  }
}

/**
 * Compares archived entries with known checksums, by index. Returns those of the known entries that the files have too,
 * unless one of them differs there. A file that cannot be read proves nothing.
 */
export async function compareEntries(
  reader: ArchiveReader,
  files: readonly LogFile[],
  known: ReadonlyMap<number, string>,
  signal: AbortSignal | undefined,
): Promise<ReadonlyMap<number, Entry> | 'different'> {
  const indexes = [...known.keys()];
  const equal = new Map<number, Entry>();
  for (const file of files) {
    if (!indexes.some((index) => index >= file.first && index <= file.last)) continue;
    for (const [index, entry] of (await readLogFile(reader, file, signal))?.entries ?? []) {
      if (!known.has(index)) continue;
      if (known.get(index) !== entryChecksum(entry)) return 'different';
      equal.set(index, entry);
    }
  }
  return equal;
}

export async function bytesOf(content: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of content) chunks.push(chunk);
  return Buffer.concat(chunks);
}

export function isWriteTo({ type, data }: Entry, isWanted: (name: string) => boolean): boolean {
  const database = type === 'command' ? outlineOf(data)?.database : undefined;
  return database !== undefined && database !== CLAIMS_DATABASE && isWanted(database);
}
