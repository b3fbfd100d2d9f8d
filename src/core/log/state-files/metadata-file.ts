import { assert, type Disk, type QuorateError, term } from '../../../common/base/index.ts';
import {
  decodeMetadata,
  encodeMetadata,
  METADATA_BYTES,
  type Metadata,
  metadataFileName,
} from '../../../common/wire/index.ts';
import { isZero, readWhole, writeInPlace } from '../files/whole-file.ts';
import { decodeFile, logDamaged } from '../log-errors.ts';

const AFFECTED = 'the Raft term and vote of this node';

/** Term and vote as found on disk. Version 0 = no metadata was found. */
export interface LoadedMetadata extends Metadata {
  /** Reason to suspect that a newer version of the metadata, and with it a vote, was lost (M15). */
  readonly suspectedLoss: string | undefined;
}

/**
 * Loads `metadata1` and `metadata2` (disk-format.md §3): the higher version wins. A short or zero file is an unfinished
 * first write. Throws LOG_DAMAGED or FORMAT_UNSUPPORTED.
 */
export async function loadMetadata(
  disk: Disk,
  sizes: ReadonlyMap<string, number>,
): Promise<LoadedMetadata> {
  const copies = [
    await loadCopy(disk, sizes, 'metadata1'),
    await loadCopy(disk, sizes, 'metadata2'),
  ];
  const [newest, other] = copies.sort((a, b) => (b?.version ?? 0) - (a?.version ?? 0));
  if (!newest) return { version: 0, term: term(0), vote: 0n, suspectedLoss: undefined };
  // The two metadata files never have the same version number: one holds the odd versions, the other the even ones.
  if (other !== undefined) checkOrder(disk, other, newest);
  const { version } = newest;
  const expected = version - 1;
  const suspectedLoss =
    (other?.version ?? 0) === expected
      ? undefined
      : `one metadata file (term and vote) has version ${version}, so the other should have version ${expected}, ` +
        `but it has ${other?.version ?? 'none'}`;
  return { ...newest, suspectedLoss };
}

/** Detects damage without a checksum: the term never decreases, and a vote never changes within a term. */
function checkOrder(disk: Disk, older: Metadata, newer: Metadata): void {
  if (newer.term < older.term) {
    const what = `its term ${newer.term} is lower than term ${older.term} in the older metadata file, so one of the two is wrong`;
    throw damaged(disk, newer, what);
  }
  if (newer.term === older.term && older.vote !== 0n && newer.vote !== older.vote) {
    const what =
      `it records a vote for node ${newer.vote} in term ${newer.term}, ` +
      `but the older metadata file records a vote for node ${older.vote}`;
    throw damaged(disk, newer, what);
  }
}

/** Checks term and vote against their copy in `quorate-floor`, if both have the same version. Throws LOG_DAMAGED. */
export function checkAgainstFloor(disk: Disk, found: LoadedMetadata, floor: Metadata): void {
  if (floor.version !== found.version || found.version === 0) return;
  if (floor.term === found.term && floor.vote === found.vote) return;
  const what =
    `it has term ${found.term} and vote ${found.vote}, ` +
    `but term ${floor.term} and vote ${floor.vote} had been written to disk`;
  throw damaged(disk, found, what);
}

function damaged(disk: Disk, { version }: Metadata, what: string): QuorateError {
  return logDamaged({ directory: disk.path, file: metadataFileName(version) }, what, AFFECTED);
}

async function loadCopy(
  disk: Disk,
  sizes: ReadonlyMap<string, number>,
  file: 'metadata1' | 'metadata2',
): Promise<Metadata | undefined> {
  const size = sizes.get(file);
  if (size === undefined || size < METADATA_BYTES) return undefined;
  const location = { directory: disk.path, file };
  if (size > METADATA_BYTES)
    throw logDamaged(location, `it has ${size} bytes instead of ${METADATA_BYTES}`, AFFECTED);
  const bytes = await readWhole(disk, { name: file, sizeBytes: size });
  // Treat an all-zero file as missing: a crash during its creation can make the length durable but not the content.
  if (isZero(bytes)) return undefined;
  const metadata = decodeFile(location, bytes, decodeMetadata, AFFECTED);
  if (metadataFileName(metadata.version) === file) return metadata;
  throw logDamaged(
    location,
    `it has version ${metadata.version}, which belongs in the other metadata file`,
    AFFECTED,
  );
}

/** Writes a new version of term and vote. Versions go alternately to `metadata1` and `metadata2`. */
export function storeMetadata(disk: Disk, metadata: Metadata): Promise<void> {
  assert(
    Number.isSafeInteger(metadata.version),
    'the version number of the metadata files has overflowed',
  );
  return writeInPlace(disk, metadataFileName(metadata.version), encodeMetadata(metadata));
}
