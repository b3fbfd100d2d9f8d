import type { Disk } from '../../common/base/index.ts';
import {
  COMMIT_FILE,
  FLOOR_FILE,
  IntactLog,
  loadCheckpoint,
  loadMembers,
  snapshotMetaName,
  sortListing,
  withoutReplacedLog,
} from '../log/index.ts';
import { type BaseState, checkpointState, snapshotState } from './base-states.ts';
import { LogSurvey } from './log-survey.ts';

/** The files of a directory that hold data, and what the others have recorded about the log. */
export interface Sources {
  readonly log: IntactLog;
  readonly survey: LogSurvey;
  /** As `IntactLog` has found them after reading the whole log. */
  readonly hasUnreadableEnd: boolean;
  readonly unconfirmedFrom: number | undefined;
  /** Newest first. Their pages are not verified yet. */
  readonly snapshots: readonly BaseState[];
  readonly checkpoint: BaseState | undefined;
  /** The last entry that a file records as committed. */
  readonly committed: number;
  /** For each other member, the last committed entry that it is known to have. */
  readonly acknowledged: readonly number[];
  /** The highest index and term of which any file has a trace. */
  readonly highestIndex: number;
  readonly highestTerm: number;
}

/** If `isSuspect`, a snapshot without a `.meta` file counts too. Otherwise it is a leftover of a crash. */
export async function findSources(disk: Disk, isSuspect: boolean): Promise<Sources> {
  const files = await withoutReplacedLog(disk, await disk.list());
  const orphans = isSuspect ? sortListing(files).leftovers : [];
  const standIns = orphans.map((name) => ({ name: snapshotMetaName(name), sizeBytes: 0 }));
  const listing = sortListing([...files, ...standIns]);
  const stored = await loadCheckpoint(disk, listing.sizes);
  const floor = await FLOOR_FILE.load(disk);
  const commit = await COMMIT_FILE.load(disk);
  const positions = [stored?.committed, commit].filter((each) => each !== undefined);
  const log = new IntactLog(disk, listing, positions, isSuspect);
  const survey = await LogSurvey.of(log, positions);
  const snapshots: BaseState[] = [];
  for (const file of listing.snapshots) snapshots.unshift(await snapshotState(disk, file, listing));
  const isOwn = stored !== undefined && survey.agreesWith(stored, snapshots);
  const checkpoint = isOwn ? checkpointState(disk, stored) : undefined;
  const confirmed = positions.filter((each) => survey.matches.get(each) === true);
  const traces = [
    ...snapshots,
    ...positions,
    ...survey.ranges.map(({ last, term }) => ({ index: last, term })),
    { index: listing.closed.at(-1)?.last ?? 0, term: 0 },
    { index: floor?.index ?? 0, term: floor?.metadata.term ?? 0 },
  ];
  return {
    log,
    survey,
    hasUnreadableEnd: log.hasUnreadableEnd,
    unconfirmedFrom: log.unconfirmedFrom,
    snapshots,
    checkpoint,
    committed: Math.max(checkpoint?.index ?? 0, ...confirmed.map(({ index }) => index)),
    acknowledged: [...(await loadMembers(disk)).values()].map((each) => each.acknowledged),
    highestIndex: traces.reduce((highest, { index }) => Math.max(highest, index), 0),
    highestTerm: traces.reduce((highest, { term }) => Math.max(highest, term), 0),
  };
}
