import {
  ByteReader,
  ByteWriter,
  type Configuration,
  DecodeError,
  type LogIndex,
} from '../../base/index.ts';
import { decodeConfiguration, encodeConfiguration } from '../../cluster/index.ts';
import { crc32 } from '../crc32.ts';
import { format, INDEX } from '../message-table.ts';

const FORMAT = format('snapshot', 1);
/** Offset at which the checksummed bytes begin, after the format and the checksum itself. */
const CHECKED_FROM = 16;
const HEADER_BYTES = 32;
const CONFIGURATION_BYTES_MAX = 1024 * 1024;

/** Content of a `snapshot-T-I-S.meta` file (disk-format.md §8.1). */
export interface SnapshotMeta {
  readonly configurationIndex: LogIndex;
  readonly configuration: Configuration;
}

/** Encodes a `.meta` file, checksum included. */
export function encodeSnapshotMeta(meta: SnapshotMeta): Uint8Array<ArrayBuffer> {
  const configuration = encodeConfiguration(meta.configuration);
  const writer = new ByteWriter(HEADER_BYTES + configuration.length);
  FORMAT.write(writer, undefined);
  writer.safe(0).safe(meta.configurationIndex).safe(configuration.length).raw(configuration);
  return writer.patchU32(8, crc32(writer.copy().subarray(CHECKED_FROM))).finish();
}

/** Decodes a `.meta` file; bytes after the configuration are not read. Throws DecodeError on any damage. */
export function decodeSnapshotMeta(bytes: Uint8Array): SnapshotMeta {
  if (bytes.length < HEADER_BYTES) {
    throw new DecodeError(`the snapshot metadata is too short (${bytes.length} bytes)`);
  }
  const reader = new ByteReader(bytes);
  FORMAT.read(reader);
  const checksum = reader.u64();
  const configurationIndex = INDEX.read(reader);
  const length = reader.safe();
  if (length === 0 || length > CONFIGURATION_BYTES_MAX || length > reader.remaining) {
    throw new DecodeError(
      `the member list in the snapshot metadata has the invalid length of ${length} bytes`,
    );
  }
  const actual = crc32(bytes.subarray(CHECKED_FROM, HEADER_BYTES + length));
  if (checksum !== BigInt(actual)) throw new DecodeError('snapshot metadata has a wrong checksum');
  return { configurationIndex, configuration: decodeConfiguration(reader.take(length)) };
}
