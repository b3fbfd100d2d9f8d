import { QuorateError } from '../../../common/base/index.ts';
import { LATE_RUN_MS } from '../../../core/offline/index.ts';
import {
  checkNotSetBack,
  isoOf,
  type LoggedBackup,
  type LogPoint,
  lastKnownTime,
  optionsFor,
  runsAfter,
  runsOf,
  untilDamage,
} from '../../restore/read-log.ts';
import { isWriteTo } from '../../storage/log-entries.ts';
import { steadyTimes } from '../../storage/log-files.ts';

/*
 * Serves stored data: entries in log format 1 have no commit time, so they are dated by
 * the member that archived them. They come from releases up to 0.1.0, and from clusters that are still on that format.
 */

export const MAY_BE_LATER =
  'If that clock was behind, the restore may contain writes from after the requested time';

export const UNDATED_BACKUP_NOTE: string = `this backup records no commit time, so it was selected by the clock of the member that took it. ${MAY_BE_LATER}`;
export const UNDATED_NOTE: string = `this part of the archived log is in log format 1, which has no commit times. The restored state is consistent, but it may lack the writes of the last ${LATE_RUN_MS / 1_000} s before the requested time, by the clock of the member that archived them. ${MAY_BE_LATER}`;

/**
 * Returns where a restore to the time `at` stops, between `included` and the index `limit`. Throws BACKUP_DAMAGED, and
 * BACKUP_NOT_FOUND if it is unknown which writes to the databases that `isWanted` selects were made before `at`.
 */
export async function undatedLogPoint(
  backup: LoggedBackup,
  at: number,
  isWanted: (name: string) => boolean,
  included: LogPoint,
  limit: number,
): Promise<LogPoint> {
  const mark = await lastPointBefore(backup, at);
  const found = mark !== undefined && mark.last >= included.last ? mark : included;
  const stop = await extendUpTo(backup, found, at);
  await checkNotSetBack(backup, stop, at);
  if (stop.last >= limit) return { last: limit, time: stop.time };
  await checkNoLateWrites(backup, stop, at, isWanted, limit);
  return stop;
}

/**
 * Extends `point` by the entries after it that are known to be from no later than `at`. The files of a large backlog all
 * have the same time. And a member that wakes up dates its last entries late, while the member that took over from it
 * has dated the following ones in time.
 */
async function extendUpTo(backup: LoggedBackup, point: LogPoint, at: number): Promise<LogPoint> {
  let end = point;
  let lastKnown: number | undefined;
  for await (const { first, since, time, entries } of untilDamage(runsAfter(backup, point))) {
    if (time > at && since === undefined) break;
    if (time > at) continue;
    lastKnown ??= await lastKnownTime(backup, point);
    const wasClockSetBack = time < lastKnown - LATE_RUN_MS;
    if (wasClockSetBack) break;
    end = { last: first + entries.length - 1, time };
  }
  return end;
}

/** Refuses to end a restore at `stop` if later writes, whose times were not recorded, may be from well before `at` (WHEN). */
async function checkNoLateWrites(
  backup: LoggedBackup,
  stop: LogPoint,
  at: number,
  isWanted: (name: string) => boolean,
  limit: number,
): Promise<void> {
  let lastKnown: number | undefined;
  let span: { readonly from: number; readonly to: LogPoint } | undefined;
  for await (const { first, since, time, entries } of untilDamage(runsAfter(backup, stop))) {
    if (since === undefined || first > limit) break;
    lastKnown ??= await lastKnownTime(backup, stop);
    const from = Math.max(since, lastKnown);
    if ((span?.to.time ?? at) - from <= LATE_RUN_MS) break;
    const undated = entries.slice(0, limit + 1 - first);
    if (undated.some((entry) => isWriteTo(entry, isWanted)))
      span = { from: span?.from ?? from, to: { last: first + undated.length - 1, time } };
  }
  if (span === undefined) return;
  const [from, to] = [span.from, span.to.time].map(isoOf);
  throw new QuorateError(
    'BACKUP_NOT_FOUND',
    `the times of the writes between ${from} and ${to} were not recorded, because the member that archived them was restarted or cut off. To restore without these writes, use ${optionsFor({ last: stop.last, time: span.from })}. To restore with all of them, use ${optionsFor(span.to)}`,
  );
}

async function lastPointBefore(backup: LoggedBackup, at: number): Promise<LogPoint | undefined> {
  const { chain, manifest } = backup;
  const exact = chain.find(({ time }) => time === at);
  if (exact !== undefined) return exact;
  if (at <= manifest.time) return undefined;
  if (chain.every(({ time }) => time <= at)) return chain.at(-1);
  const isRight = steadyTimes(chain.map(({ time }) => time));
  const before = chain.findLastIndex(({ time }, i) => isRight[i] && time <= at);
  const behind = chain.findIndex(({ time }, i) => i > before && isRight[i] && time > at);
  const mark = chain[before];
  if (behind < 0) return mark;
  const [from, to] = [mark?.time ?? 0, chain[behind].time];
  const marks: LogPoint[] = [];
  const files = chain.slice(before + 1, behind + 1);
  const done = (): LogPoint => mark ?? { last: 0, time: manifest.time };
  for await (const { first, time, entries } of runsOf(backup, files, done)) {
    if (time >= from && time <= to) marks.push({ last: first + entries.length - 1, time });
  }
  const isSteady = steadyTimes(marks.map(({ time }) => time));
  return marks.findLast(({ time }, i) => isSteady[i] && time <= at) ?? mark;
}
