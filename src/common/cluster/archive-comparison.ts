import type { ArchiveReport } from '../base/index.ts';

/** The end of a surviving node's log, and the last entry that the node knows to be committed. */
export interface LogExtent {
  readonly lastIndex: number;
  readonly lastTerm?: number | undefined;
  readonly commit: number;
}

/**
 * Returns which of the two has all that the other has. The archive holds only committed entries, so they compare as
 * logs do in an election: a longer log of an earlier term ends in entries that were never committed.
 */
export function furtherOf(
  { end }: ArchiveReport,
  { lastIndex, lastTerm, commit }: LogExtent,
): 'archive' | 'survivor' | 'unknown' {
  if (end === undefined) return 'unknown';
  if (end.index > lastIndex) return 'archive';
  if (end.index <= commit) return 'survivor';
  if (end.term === undefined || lastTerm === undefined) return 'unknown';
  return end.term > lastTerm ? 'archive' : 'survivor';
}

/** Explains the result 'unknown'. */
export function unknownArchiveText({ place, problem }: ArchiveReport): string {
  const why = problem ?? 'their last log entry is not archived, or cannot be read without its key';
  return `it is UNKNOWN whether the backups in ${place} have later writes (${why})`;
}
