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

/** What a member has found out from others. Each answer costs requests, so it is missing until the verdict depends on it. */
export interface HistoryAnswers {
  /** True if a later line has replaced this one, by `judgeLines`. */
  readonly isSuperseded?: boolean;
  /** True if the log of the whole cluster, and not only of this member, ends before the line does. */
  readonly isClusterBehind?: boolean;
  /** Whether any member has found a proof, after all have had the time for it. */
  readonly hasAnyProof?: boolean;
}

const WORST_FIRST: readonly HistoryVerdict[] = ['foreign', 'pending', 'unproven', 'unknown'];

export function judgeHistory(
  ends: readonly ComparedEnd[],
  memory: HistoryMemory,
  { isSuperseded, isClusterBehind, hasAnyProof }: HistoryAnswers = {},
): HistoryVerdict {
  if (isSuperseded === true) return 'foreign';
  const verdicts = ends.map((end) => judgeEnd(end, memory));
  const worst = WORST_FIRST.find((each) => verdicts.includes(each)) ?? 'own';
  if (worst === 'pending' && isClusterBehind === true) return 'foreign';
  if (worst === 'unproven' && hasAnyProof !== undefined) return hasAnyProof ? 'unknown' : 'foreign';
  return worst;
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
