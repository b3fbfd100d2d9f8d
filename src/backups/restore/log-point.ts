import { CLAIMS_DATABASE, type Entry, ignore, QuorateError } from '../../common/base/index.ts';
import { outlineOf } from '../../common/wire/index.ts';
import { LATE_RUN_MS, type LogRun } from '../../core/offline/index.ts';
import { steadyTimes } from '../storage/log-files.ts';
import { type LoggedBackup, type LogPoint, runsOf } from './read-log.ts';

/**
 * Returns where a restore stops replaying the Raft log: at the time `at`, or without `at` at the log's end. It never
 * stops before the index at which the backup finished copying, since only from there on are the databases consistent
 * with each other. Returns undefined if the stored log ends before that index. Throws BACKUP_DAMAGED, and
 * BACKUP_NOT_FOUND if it is unknown which writes to the databases that `isWanted` selects were made before `at`.
 */
export async function logPointAt(
  backup: LoggedBackup,
  at: number | undefined,
  isWanted: (name: string) => boolean = () => true,
): Promise<LogPoint | undefined> {
  const { chain, manifest } = backup;
  const end = chain.at(-1)?.last ?? 0;
  if (end < manifest.index) return undefined;
  const mark = at === undefined ? chain.at(-1) : await lastPointBefore(backup, at);
  const isAfterCopying = mark !== undefined && mark.last >= manifest.index;
  const found = isAfterCopying ? mark : { last: manifest.index, time: manifest.time };
  if (at === undefined) return found;
  const stop = await extendUpTo(backup, found, at);
  await checkNoLateWrites(backup, stop, at, isWanted);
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
  for await (const { first, since, time, entries } of runsAfter(backup, point)) {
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
): Promise<void> {
  const isWantedWrite = ({ type, data }: Entry): boolean => {
    const command = type === 'command' ? outlineOf(data) : undefined;
    if (command === undefined) return false;
    return command.database !== CLAIMS_DATABASE && isWanted(command.database);
  };
  let lastKnown: number | undefined;
  let span: { readonly from: number; readonly to: number } | undefined;
  for await (const { since, time, entries } of runsAfter(backup, stop)) {
    if (since === undefined) break;
    lastKnown ??= await lastKnownTime(backup, stop);
    const from = Math.max(since, lastKnown);
    if ((span?.to ?? at) - from <= LATE_RUN_MS) break;
    if (entries.some(isWantedWrite)) span = { from: span?.from ?? from, to: time };
  }
  if (span === undefined) return;
  const [from, to] = [span.from, span.to].map((each) => new Date(each).toISOString());
  throw new QuorateError(
    'BACKUP_NOT_FOUND',
    `the times of the writes between ${from} and ${to} were not recorded, because the member that archived them was restarted or cut off. To restore without these writes, use --at ${from}. To restore with all of them, use --at ${to}`,
  );
}

/** Returns the time of the last run up to `stop` that is not late. */
export async function lastKnownTime(backup: LoggedBackup, stop: LogPoint): Promise<number> {
  const { chain, manifest } = backup;
  for (const file of chain.filter(({ first }) => first <= stop.last).reverse()) {
    let known: number | undefined;
    for await (const { first, since, time } of runsOf(backup, [file], () => stop))
      if (first <= stop.last && since === undefined && time <= stop.time) known = time;
    if (known !== undefined) return Math.max(known, manifest.time);
  }
  return manifest.time;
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

/**
 * Reads the entries after `point`, each once. Ends at a damaged file, since the error about such a file recommends the
 * time of the one before it.
 */
async function* runsAfter(backup: LoggedBackup, point: LogPoint): AsyncGenerator<LogRun> {
  const files = backup.chain.filter(({ last }) => last > point.last);
  let next = point.last + 1;
  try {
    for await (const run of runsOf(backup, files, () => point)) {
      const entries = run.entries.slice(Math.max(0, next - run.first));
      if (entries.length > 0) yield { ...run, first: next, entries };
      next += entries.length;
    }
  } catch (error) {
    ignore('BACKUP_DAMAGED')(error);
  }
}
