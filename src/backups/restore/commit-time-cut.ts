import { codeOf, ignore, QuorateError } from '../../common/base/index.ts';
import { commitTimeOf } from '../../common/wire/index.ts';
import { LATE_RUN_MS, type LogRun } from '../../core/offline/index.ts';
import { isWriteTo } from '../storage/log-entries.ts';
import type { Manifest } from '../storage/manifest.ts';
import {
  CLOCK_SKEW_MS,
  checkNotSetBack,
  isoOf,
  type LoggedBackup,
  type LogPoint,
  runsAfter,
  setBack,
  untilDamage,
} from './read-log.ts';

// A restore to a time ends before the first entry that the leader has given a later commit time (WHEN).
//
// Commit times do not decrease, so they stand still while the leader's clock is behind an earlier one. The time of each
// run, from the archiving member's clock, is the witness that reveals this. It never moves the cut.

/** What commit times say about the end of a restore. */
export interface CommitTimeCut {
  /** The restore goes at least this far. */
  readonly included: LogPoint;
  /** It goes no further than this index. */
  readonly limit: number;
  /** False if writes without a commit time may lie between the two. */
  readonly isExact: boolean;
  /** True if such writes were found there. */
  readonly hasUndated: boolean;
  readonly note?: string | undefined;
}

/** A command in the archived log. */
interface Write {
  readonly index: number;
  readonly term: number;
  /** Undefined in log format 1. */
  readonly commitMs: number | undefined;
  readonly run: LogRun;
}

/** Throws BACKUP_DAMAGED, and BACKUP_NOT_FOUND if a wrong clock leaves the cut in doubt. */
export async function cutByCommitTime(
  backup: LoggedBackup,
  at: number,
  isWanted: (name: string) => boolean,
): Promise<CommitTimeCut> {
  const { manifest } = backup;
  const named = indexNamedBy(backup, at);
  let included: LogPoint = { last: manifest.index, time: manifest.time };
  /** The last write that is included for its commit time, unless one without a commit time follows it. */
  let last: Write | undefined;
  let lastUndated = 0;
  /** The first write that has the newest commit time. */
  let newest: Write | undefined;
  /** The first write with that same commit time that was archived after a clock was set back. */
  let repeated: number | undefined;
  let limit = Number.POSITIVE_INFINITY;
  let note: string | undefined;
  const start = await startOfSearch(backup, at);
  for await (const write of writesIn(runsNeeded(backup, start, at))) {
    const { index, commitMs, run } = write;
    if (commitMs === undefined) {
      last = undefined;
      lastUndated = index;
      if (earliestTime(run) > at + CLOCK_SKEW_MS) break;
    } else if (commitMs <= at || index <= named) {
      if (commitMs !== newest?.commitMs) newest = write;
      if (newest === write) repeated = undefined;
      if (hasStoodStill(write, newest, manifest)) {
        // Only the clock of the archiving member dates this write.
        if (run.time > at && index > named) throw await wrongClock(backup, at, start, commitMs);
        if (run.time < Math.max(commitMs, newest.run.time) - CLOCK_SKEW_MS) repeated ??= index;
      }
      const time = Math.max(included.time, Math.min(commitMs, at));
      included = { last: Math.max(included.last, index), time };
      last = write;
    } else if (index > manifest.index || isWriteTo(run.entries[index - run.first], isWanted)) {
      const reached = { ...included, time: timeReached(included, last, manifest) };
      note = await confirmExcluded(backup, at, reached, { ...write, commitMs });
      limit = index - 1;
      break;
    }
  }
  if (repeated !== undefined && included.last > named)
    throw setBack(at, repeated - 1, included.last);
  // After log format 1, commit times begin anew, so a slow clock does not make them stand still.
  if (last?.commitMs !== undefined && included.last > named) {
    const { commitMs, run } = last;
    // A run from after `at` does not show that the write is from before it. The time of the backup is a lower bound.
    const isUnwitnessed = run.time > at && commitMs < manifest.time && !wasDelayed(last, manifest);
    const time = isUnwitnessed ? commitMs : Math.max(commitMs, run.time);
    await checkNotSetBack(backup, { last: included.last, time }, at);
  }
  const isExact = last !== undefined;
  return { included, limit, isExact, hasUndated: lastUndated > included.last, note };
}

/**
 * Whether a write has only inherited its commit time. `first` is the first known write with that time. Writes of the
 * same millisecond have one leader, and are not archived seconds apart.
 */
function hasStoodStill(write: Write, first: Write, manifest: Manifest): boolean {
  const { index, term, commitMs = 0, run } = write;
  if (term !== first.term || earliestTime(run) > first.run.time) return true;
  if (run.time !== first.run.time && run.time < Math.max(commitMs, first.run.time) - CLOCK_SKEW_MS)
    return true;
  // The write that the time belongs to may be from before the backup.
  const isAsBackup = index > manifest.index && commitMs === manifest.commitMs;
  return isAsBackup && Math.abs(manifest.time - commitMs) > CLOCK_SKEW_MS;
}

/**
 * Whether a write is newer than those in the backup, and from a known span in which the archiving member was cut off.
 * A backup that was finished during that span lacks the write, although it has a later date.
 */
function wasDelayed({ commitMs = 0, run: { since = 0 } }: Write, manifest: Manifest): boolean {
  const isNewer = manifest.commitMs !== undefined && commitMs > manifest.commitMs;
  return isNewer && since > 0 && commitMs >= since - CLOCK_SKEW_MS;
}

/**
 * Returns the time that the clocks are known to have reached at `included`, whose last write is `last`. A write that is
 * included only because the target names its file may be much older than that file.
 */
function timeReached(included: LogPoint, last: Write | undefined, manifest: Manifest): number {
  if (last?.commitMs === undefined || last.index <= manifest.index) return included.time;
  if (last.commitMs <= included.time) return included.time;
  // A member whose clock was set back after the commit cannot tell how late it has archived the write.
  return last.commitMs > last.run.time + CLOCK_SKEW_MS ? 0 : earliestTime(last.run);
}

/** Messages recommend the times of backups and log files. Such a time includes that file, even if clocks differ. */
function indexNamedBy({ chain, manifest }: LoggedBackup, at: number): number {
  const file = chain.findLast(({ time }) => time === at);
  return file?.last ?? (at === manifest.time ? manifest.index : 0);
}

/**
 * Returns a point shortly before the cut, so that a long log is not read twice. The commit time advances between the
 * two, so the point is not among writes whose time stands still.
 */
async function startOfSearch(backup: LoggedBackup, at: number): Promise<LogPoint> {
  const { chain, manifest } = backup;
  const later = chain.findIndex(({ time }) => time > at);
  let followingMs = 0;
  for (let i = (later < 0 ? chain.length : later) - 1; i > 0; i--) {
    const writes = writesIn(runsAfter({ ...backup, chain: [chain[i]] }, chain[i - 1]));
    const first = (await writes.next().catch(ignore('BACKUP_DAMAGED')))?.value;
    if (first === undefined) continue;
    const { commitMs, run } = first;
    if (commitMs === undefined || commitMs < followingMs) return chain[i - 1];
    if (commitMs <= Math.min(at, run.time + CLOCK_SKEW_MS)) followingMs = commitMs;
  }
  return { last: manifest.logAfter ?? 0, time: manifest.time };
}

/** Reads the log after `start`. A damaged file is an error unless the runs before it reach the time `at`. */
async function* runsNeeded(
  backup: LoggedBackup,
  start: LogPoint,
  at: number,
): AsyncGenerator<LogRun> {
  let reached = start.time;
  try {
    for await (const run of runsAfter(backup, start)) {
      yield run;
      if (run.since === undefined || run.time === at) reached = run.time;
    }
  } catch (error) {
    if (codeOf(error) !== 'BACKUP_DAMAGED' || reached < at) throw error;
  }
}

/**
 * Checks that `next`, the first write with a commit time after `at`, is really from after it. Returns a note if the
 * clock has shown `at` twice.
 *
 * Example: `at` is 14:00, and a write at 13:59 is followed by one at 15:00. If a clock then shows 13:00, it has been set
 * back, and the first 14:00 is restored. If it shows 14:01, the write "at 15:00" may be from before 14:00.
 */
async function confirmExcluded(
  backup: LoggedBackup,
  at: number,
  included: LogPoint,
  next: Write & { readonly commitMs: number },
): Promise<string | undefined> {
  const isAfterByBothClocks =
    (next.run.since ?? next.run.time) > at && next.run.time < next.commitMs - CLOCK_SKEW_MS;
  const shown = isAfterByBothClocks ? undefined : await timeShownBefore(backup, next);
  const isCopied = next.index <= backup.manifest.index;
  if (shown !== undefined && (shown >= included.time || isCopied))
    throw await wrongClock(backup, at, included, next.commitMs);
  if (isCopied) {
    throw new QuorateError(
      'BACKUP_NOT_FOUND',
      `the backup ${backup.folder.name} contains writes from just after ${isoOf(at)}, because the clocks of the hosts differ. To restore that time from the previous backup, use --at-index ${next.index - 1}`,
    );
  }
  if (shown === undefined) return undefined;
  const other = await lastArchivedBy(backup, at, included);
  return `a clock was set back or is behind, so some later writes also seem to be from before ${isoOf(at)}. They are not restored. To include them, use --at-index ${other}`;
}

/** Returns the first time that a clock has shown since `write`, and that is well before its commit time. */
async function timeShownBefore(
  backup: LoggedBackup,
  write: { readonly index: number; readonly commitMs: number },
): Promise<number | undefined> {
  const limit = write.commitMs - CLOCK_SKEW_MS;
  const point = { last: write.index - 1, time: limit };
  for await (const { commitMs = limit, run } of writesIn(runsUpTo(backup, point, limit))) {
    const shown = Math.min(commitMs, run.time);
    if (shown < limit) return shown;
  }
  return undefined;
}

/** Returns the index that `at` stands for by the clock of the archiving member. */
export async function lastArchivedBy(
  backup: LoggedBackup,
  at: number,
  start: LogPoint,
): Promise<number> {
  let { last } = start;
  for await (const { first, time, entries } of runsUpTo(backup, start, at))
    if (time <= at) last = first + entries.length - 1;
  return last;
}

/** Reads the log after `start` for as long as a file may have runs from before `time`. */
function runsUpTo(backup: LoggedBackup, start: LogPoint, time: number): AsyncGenerator<LogRun> {
  const last = backup.chain.findLastIndex(
    (file) => file.time <= time || file.first <= start.last + 1,
  );
  return untilDamage(runsAfter({ ...backup, chain: backup.chain.slice(0, last + 2) }, start));
}

async function wrongClock(
  backup: LoggedBackup,
  at: number,
  start: LogPoint,
  commitMs: number,
): Promise<QuorateError> {
  const index = await lastArchivedBy(backup, at, start);
  return new QuorateError(
    'BACKUP_NOT_FOUND',
    `it is unknown which writes were made before ${isoOf(at)}, because a host's clock was wrong: writes have the commit time ${isoOf(commitMs)}, but were archived at a different time. To go by the clock of the member that archived them, restore with --at-index ${index}, and check the result`,
  );
}

async function* writesIn(runs: AsyncIterable<LogRun>): AsyncGenerator<Write, undefined> {
  for await (const run of runs) {
    for (const [i, { type, term, data }] of run.entries.entries())
      if (type === 'command')
        yield { index: run.first + i, term, commitMs: commitTimeOf(data), run };
  }
  return undefined;
}

/** By the clock of the archiving member, no entry of the run was committed before this time. */
function earliestTime({ since, time }: LogRun): number {
  return since ?? time - LATE_RUN_MS;
}
