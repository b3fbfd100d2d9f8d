/** What the large files of a data directory take. */
export interface DirectoryUsage {
  /** All segments and finished snapshots. Open segments count with their preallocated size. */
  readonly logBytes: number;
  /** The newest snapshot's part of that. */
  readonly snapshotBytes: number;
  /** The segments that end before the newest snapshot. */
  readonly coveredBytes: number;
  /** The closed segments after the one that is being applied. */
  readonly unappliedBytes: number;
  /** The snapshot that is being written. */
  readonly unfinishedBytes: number;
  /** The page file, and the part of it that is in use. */
  readonly pageFileBytes: number;
  readonly pageBytes: number;
  /** The table of the pages' positions. */
  readonly tableBytes: number;
  /** The size of one segment. */
  readonly segmentBytes: number;
}
