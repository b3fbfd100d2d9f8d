// Whether the end of a line belongs to a member's history (LINE). DESIGN.md has the table of cases.

/**
 * 'pending' = the member must apply more entries to tell. 'unknown' = it is past the end of the line, but cannot compare
 * the entries there. It must not continue that log, but its next backup stays in the line. 'unproven' = like 'unknown',
 * but nothing rules out a revert, so the next backup begins a new line unless another member has a proof.
 */
export type HistoryVerdict = 'own' | 'foreign' | 'pending' | 'unknown' | 'unproven';

/** What a comparison of the end of a folder with a member's log has shown. */
export interface ComparedEnd {
  /** The last entry in the folder, and the last one that the member has applied. */
  readonly end: number;
  readonly applied: number;
  /** Undefined if the member has nothing that can be compared with the entry `end`. */
  readonly isEqual: boolean | undefined;
  /** True if the folder has a log, but its last entry has left the member's log. */
  readonly isCompacted: boolean;
}

/** What a member knows besides its log. */
export interface HistoryMemory {
  /** True if the line has been shown to be its own since its start, and so since any revert of its disk. */
  readonly isProven: boolean;
  /** The index of the newest backup that its cluster has recorded; 0 = none. */
  readonly recordedIndex: number;
  /** The index at which a recovery has begun its log; 0 = none is known. */
  readonly recoveredAt: number;
}

const WORST_FIRST: readonly HistoryVerdict[] = ['foreign', 'pending', 'unproven', 'unknown'];

export function judgeHistory(ends: readonly ComparedEnd[], memory: HistoryMemory): HistoryVerdict {
  const verdicts = ends.map((end) => judgeEnd(end, memory));
  return WORST_FIRST.find((each) => verdicts.includes(each)) ?? 'own';
}

function judgeEnd(
  { end, applied, isEqual, isCompacted }: ComparedEnd,
  { isProven, recordedIndex, recoveredAt }: HistoryMemory,
): HistoryVerdict {
  if (isEqual !== undefined) return isEqual ? 'own' : 'foreign';
  if (applied <= end) return 'pending';
  // A recovery skips all indexes that were in use, so no index has two meanings.
  const isVouchedFor = isProven || end <= recordedIndex || end < recoveredAt;
  return isCompacted && !isVouchedFor ? 'unproven' : 'unknown';
}
