import { must } from '../../common/base/index.ts';
import { crc32 } from '../../common/wire/index.ts';
import type { ArchivedFile, LogPiece } from '../../core/node/index.ts';
import { parseLogFileName } from '../storage/log-files.ts';
import type { BackupPlatform } from './backup-platform.ts';

/** A file of backed-up Raft entries is full when its compressed or its uncompressed size reaches its limit here. */
const FILE_BYTES = 256 * 1024;
const FILE_PLAIN_BYTES = 16 * 1024 * 1024;
/** Compression is slow, so log entries are compressed only if their first `SAMPLE_BYTES` shrink by this fraction. */
const SAVING_MIN = 0.3;
const SAMPLE_BYTES = 64 * 1024;

export async function pack(
  bytes: Uint8Array<ArrayBuffer>,
  platform: Pick<BackupPlatform, 'gzip'>,
): Promise<Uint8Array> {
  const sample = bytes.subarray(0, SAMPLE_BYTES);
  const packed = await platform.gzip(sample, 'fast');
  if (bytes.length <= SAMPLE_BYTES) return packed;
  const isWorth = packed.length < sample.length * (1 - SAVING_MIN);
  return await platform.gzip(bytes, isWorth ? 'fast' : 'none');
}

/** A log file that is rewritten with more entries, each time under a new name, until it is full. */
export class GrowingFile {
  readonly first: number;
  readonly #parts: Uint8Array[] = [];
  #bytes = 0;
  #plainBytes = 0;
  last = 0;
  time = 0;
  /** Name under which this file was last stored. That copy is deleted once a longer version has been stored. */
  writtenAs: string | undefined;
  /** Total size of the versions that were stored. */
  uploadedBytes = 0;

  constructor(first: number) {
    this.first = first;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isFull(): boolean {
    return this.#bytes >= FILE_BYTES || this.isLarge;
  }

  /** True if this file, which is built in memory, has reached its limit of uncompressed bytes. */
  get isLarge(): boolean {
    return this.#plainBytes >= FILE_PLAIN_BYTES;
  }

  /** `part` is the piece's bytes, compressed. */
  add({ last, time, bytes }: LogPiece, part: Uint8Array): void {
    this.#parts.push(part);
    this.#bytes += part.length;
    this.#plainBytes += bytes.length;
    this.last = last;
    this.time = time;
  }

  /** Returns the file's bytes. Its parts were gzipped separately, and their concatenation is a valid gzip file. */
  content(): Uint8Array<ArrayBuffer> {
    return Buffer.concat(this.#parts);
  }
}

/** Returns the record by which a member recognises a log file that it has stored. */
export function recordOf(name: string, content: Uint8Array): ArchivedFile {
  const { last, time } = must(parseLogFileName('', name));
  return { last, time, checksum: crc32(content) };
}
