import { type ByteReader, ByteWriter, type Disk } from '../../../common/base/index.ts';
import { CHECKPOINT_NAME, type PlacedDatabase } from '../../../common/cluster/index.ts';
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
} from '../../../common/wire/index.ts';
import type { SnapshotInfo } from '../../raft/index.ts';
import { readWhole, writeTemporary } from '../files/whole-file.ts';
import type { TermChange } from '../segments/term-history.ts';
import { type CommittedPosition, POSITION_FIELDS } from '../state-files/commit-file.ts';
import { decodeRecord } from '../state-files/record-file.ts';

/** The file's header. It is followed by each database's page positions and checksums, `TAIL`, and the file's checksum. */
const HEAD = struct({
  format: format('checkpoint', 1),
  index: INDEX,
  term: TERM,
  members: SIZED_BYTES,
  committed: struct(POSITION_FIELDS),
  terms: listOf(struct({ index: INTEGER, term: INTEGER })),
  sizes: listOf(struct({ name: TEXT, pages: INTEGER })),
});

/**
 * Holds the term of the committed entry, which is 0 in the header. Releases up to 0.2.0 have no tail, and so take
 * the checkpoint for that of another log: they leave its pages alone and read the log, where they meet any entry in a
 * format that they must refuse (M32). With a new format in the header, they would overwrite the pages.
 */
const TAIL = struct({ format: format('checkpoint tail', 1), term: INTEGER });

/** Describes the state of all databases that the page file holds, so that startup can skip the log up to that state. */
export interface Checkpoint {
  /** Index and term of the last entry applied to the stored pages, and the cluster's configuration at that entry. */
  readonly state: SnapshotInfo;
  /** A committed entry at or after `state`. The checkpoint is valid only for a log that contains this entry. */
  readonly committed: CommittedPosition;
  /** Term changes of the log up to the checkpoint, so that startup need not read the earlier segments. */
  readonly terms: readonly TermChange[];
  readonly databases: readonly PlacedDatabase[];
}

/** Writes a checkpoint file under a temporary name; the caller renames it. The pages that it lists must be durable. */
export async function writeCheckpoint(disk: Disk, checkpoint: Checkpoint): Promise<void> {
  const { state, committed, terms, databases } = checkpoint;
  const members = encodeSnapshotMeta(state);
  const sizes = databases.map(({ name, places }) => ({ name, pages: places.length }));
  const head = { ...state, members, committed: { ...committed, term: 0 }, terms, sizes };
  const chunks = [encodeField(HEAD, head)];
  for (const { places, checksums } of databases) {
    chunks.push(new Uint8Array(places.buffer), new Uint8Array(checksums.buffer));
  }
  chunks.push(encodeField(TAIL, { term: committed.term }));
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
    // The copies align the words. `slice` would not copy a Buffer.
    places: new Int32Array(new Uint8Array(reader.take(4 * pages)).buffer),
    checksums: new Uint32Array(new Uint8Array(reader.take(4 * pages)).buffer),
  }));
  const state = { ...decodeSnapshotMeta(members), index, term };
  const committedTerm = committed.term === 0 ? TAIL.read(reader).term : committed.term;
  return { state, committed: { ...committed, term: committedTerm }, terms, databases };
}
