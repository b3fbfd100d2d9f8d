import { assert, ByteReader, DecodeError } from '../../base/index.ts';
import { encodeField, format, INTEGER, struct, TERM, U64, type Values } from '../message-table.ts';

/** Length of `metadata1` and `metadata2` (disk-format.md §3). */
export const METADATA_BYTES = 32;

export const METADATA_FIELDS = {
  /** Counts the writes of term and vote. Odd versions go to the file `metadata1`, even ones to `metadata2`. */
  version: INTEGER,
  term: TERM,
  /** Id of the node voted for in this term; 0n = nobody. */
  vote: U64,
};
const FILE = struct({ format: format('metadata', 1), ...METADATA_FIELDS });

/** Content of a metadata file. */
export type Metadata = Values<typeof METADATA_FIELDS>;

export function metadataFileName(version: number): 'metadata1' | 'metadata2' {
  return version % 2 === 1 ? 'metadata1' : 'metadata2';
}

/** Encodes a metadata file: 32 bytes. */
export function encodeMetadata(metadata: Metadata): Uint8Array<ArrayBuffer> {
  assert(metadata.version > 0, 'metadata versions start at 1');
  return encodeField(FILE, metadata);
}

/** Decodes a metadata file. Throws DecodeError unless it has 32 bytes, format 1 and a version above 0. */
export function decodeMetadata(bytes: Uint8Array): Metadata {
  if (bytes.length !== METADATA_BYTES) {
    throw new DecodeError(
      `the metadata file has ${bytes.length} bytes instead of ${METADATA_BYTES}`,
    );
  }
  const metadata = FILE.read(new ByteReader(bytes));
  if (metadata.version === 0) throw new DecodeError('the metadata file has the invalid version 0');
  return metadata;
}
