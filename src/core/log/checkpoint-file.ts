import {
  type ByteReader,
  ByteWriter,
  CHECKPOINT_NAME,
  type Disk,
  type PlacedDatabase,
} from '../../common/base/index.ts';
import {
  crc32All,
  decodeSnapshotMeta,
  encodeField,
  encodeSnapshotMeta,
  format,
  INDEX,
  INTEGER,
  listOf,
  SIZED_BYTES,
  struct,
  TERM,
  TEXT,
} from '../../common/wire/index.ts';
import type { SnapshotInfo } from '../raft/index.ts';
import { type CommittedPosition, POSITION_FIELDS } from './commit-file.ts';
import { decodeRecord } from './record-file.ts';
import type { TermChange } from './term-history.ts';
import { readWhole, writeTemporary } from './whole-file.ts';

/** Places and checksums of each database follow, then the checksum of the file. */
const HEAD = struct({
  format: format('checkpoint', 1),
  index: INDEX,
  term: TERM,
  members: SIZED_BYTES,
  committed: struct(POSITION_FIELDS),
  terms: listOf(struct({ index: INTEGER, term: INTEGER })),
  sizes: listOf(struct({ name: TEXT, pages: INTEGER })),
});

/** A state of all databases whose pages are in the page file, and what a start must know of the log before it. */
export interface Checkpoint {
  /** As in the header of a snapshot: the last entry that the state contains, and the members at that entry. */
  readonly state: SnapshotInfo;
  /** A committed entry: the last one of the state or a later one. The checkpoint is void for a log without it. */
  readonly committed: CommittedPosition;
  /** Terms of the log up to there, so that it need not be read. */
  readonly terms: readonly TermChange[];
  readonly databases: readonly PlacedDatabase[];
}

/** Writes a checkpoint under a temporary name, for `publish`. The pages that it names must be durable. */
export async function writeCheckpoint(disk: Disk, checkpoint: Checkpoint): Promise<void> {
  const { state, committed, terms, databases } = checkpoint;
  const members = encodeSnapshotMeta(state);
  const sizes = databases.map(({ name, places }) => ({ name, pages: places.length }));
  const chunks = [encodeField(HEAD, { ...state, members, committed, terms, sizes })];
  for (const { places, checksums } of databases) {
    chunks.push(new Uint8Array(places.buffer), new Uint8Array(checksums.buffer));
  }
  chunks.push(new ByteWriter(8).safe(crc32All(chunks)).finish());
  await writeTemporary(disk, CHECKPOINT_NAME, chunks);
}

/** Returns the newest checkpoint; undefined if there is none that can be read. Throws DiskError. */
export async function loadCheckpoint(
  disk: Disk,
  sizes: ReadonlyMap<string, number>,
): Promise<Checkpoint | undefined> {
  const sizeBytes = sizes.get(CHECKPOINT_NAME);
  if (sizeBytes === undefined) return undefined;
  return decodeRecord({ read }, await readWhole(disk, { name: CHECKPOINT_NAME, sizeBytes }));
}

function read(reader: ByteReader): Checkpoint {
  const { index, term, members, committed, terms, sizes } = HEAD.read(reader);
  const databases = sizes.map(({ name, pages }) => ({
    name,
    places: new Int32Array(reader.take(4 * pages).slice().buffer),
    checksums: new Uint32Array(reader.take(4 * pages).slice().buffer),
  }));
  return { state: { ...decodeSnapshotMeta(members), index, term }, committed, terms, databases };
}
