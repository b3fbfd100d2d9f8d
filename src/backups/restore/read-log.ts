import { readFile, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { gunzip } from 'node:zlib';
import { ignore, messageOf, QuorateError } from '../../common/base/index.ts';
import { commitTimeOf } from '../../common/wire/index.ts';
import { type LogRun, readRuns } from '../../core/offline/index.ts';
import { decryptedPath } from '../storage/encrypted-files.ts';
import { followGrowth, type LogFile, type StoredLog } from '../storage/log-files.ts';
import type { Manifest } from '../storage/manifest.ts';
import type { BackupFolder, BackupStorage } from '../storage/storage.ts';
import type { BuildProgress } from './build-progress.ts';

const unpack = promisify(gunzip);
/** Number of Raft log files that a restore fetches in parallel. Most of these files are small. */
const AT_ONCE = 8;
/** Clocks that differ by no more than this agree. */
export const CLOCK_SKEW_MS = 3_000;

/** A backup that is being restored, with its log, which may go on in the folders of later backups. */
export interface LoggedBackup extends StoredLog {
  readonly storage: BackupStorage;
  readonly folder: BackupFolder;
  readonly manifest: Manifest;
  /** True if the backup is of an abandoned line, whose log no longer grows. */
  readonly isAbandoned?: boolean;
  /** Directory for downloaded files and for the databases that are built from them. */
  readonly temporary: string;
  readonly signal: AbortSignal | undefined;
  readonly progress?: BuildProgress | undefined;
}

/** A point in the log: all entries up to `last` were committed before `time`. */
export type LogPoint = Pick<LogFile, 'last' | 'time'>;

/** Reads Raft entries from log files. If one is damaged, the error names `done()` as the last restorable point. */
export async function* runsOf(
  backup: LoggedBackup,
  files: readonly LogFile[],
  done: () => LogPoint,
): AsyncGenerator<LogRun> {
  for (let at = 0; at < files.length; at += AT_ONCE) {
    const some = files.slice(at, at + AT_ONCE);
    const contents = await Promise.all(some.map((file) => fetchFile(backup, file)));
    for (const [i, content] of contents.entries()) {
      backup.signal?.throwIfAborted();
      try {
        let next = some[i].first;
        for (const run of readRuns(await unpack(content))) {
          // Skip entries beyond the file's listed end: a running cluster may have extended the file since the listing.
          if (run.first <= some[i].last) yield run;
          next = run.first + run.entries.length;
        }
        // A file that is cut between two of its parts is valid gzip.
        if (next <= some[i].last) throw new Error(`it ends before entry ${next}`);
      } catch (error) {
        throw damaged(backup, `${some[i].name} is damaged (${messageOf(error)})`, done());
      }
    }
  }
}

/** Reads the entries after `point`, each once. Throws BACKUP_DAMAGED. */
export async function* runsAfter(
  backup: LoggedBackup,
  point: LogPoint,
): AsyncGenerator<LogRun, undefined> {
  const files = backup.chain.filter(({ last }) => last > point.last);
  let done = point;
  for await (const run of runsOf(backup, files, () => done)) {
    const first = done.last + 1;
    const entries = run.entries.slice(Math.max(0, first - run.first));
    if (entries.length === 0) continue;
    yield { ...run, first, entries };
    done = { last: done.last + entries.length, time: run.time };
  }
  return undefined;
}

/** Ends at a damaged file, since the error about such a file recommends the time of the one before it. */
export async function* untilDamage(runs: AsyncIterable<LogRun>): AsyncGenerator<LogRun> {
  try {
    yield* runs;
  } catch (error) {
    ignore('BACKUP_DAMAGED')(error);
  }
}

/** Returns the commit time of a run's entry, or the time of the run if it has none or a later one. */
export function timeOfEntry({ entries, time }: LogRun, position: number): number {
  const { type, data } = entries[position];
  return Math.min(time, (type === 'command' ? commitTimeOf(data) : undefined) ?? time);
}

/** Returns the last time up to `stop` that was recorded: that of a run that is not late, or a commit time. */
export async function lastKnownTime(backup: LoggedBackup, stop: LogPoint): Promise<number> {
  const { chain, manifest } = backup;
  for (const file of chain.filter(({ first }) => first <= stop.last).reverse()) {
    let known: number | undefined;
    for await (const run of runsOf(backup, [file], () => stop)) {
      if (run.first > stop.last) continue;
      const times =
        run.since === undefined
          ? [run.time]
          : run.entries.map((_, i) => timeOfEntry(run, i)).filter((time) => time < run.time);
      known = times.findLast((time) => time <= stop.time) ?? known;
    }
    if (known !== undefined) return Math.max(known, manifest.time);
  }
  return manifest.time;
}

/** Returns the latest date of a backup and its log files. */
export function latestDate({ manifest, chain }: LoggedBackup): number {
  return chain.reduce((latest, { time }) => Math.max(latest, time), manifest.time);
}

/** Refuses to end among writes that a clock has dated before earlier ones, since they may be from after `at`. */
export async function checkNotSetBack(
  backup: LoggedBackup,
  stop: LogPoint,
  at: number,
): Promise<void> {
  const { chain, manifest } = backup;
  const limit = stop.time + CLOCK_SKEW_MS;
  const before = [{ last: manifest.index, time: manifest.time }, ...chain].findLast(
    ({ last, time }) => last < stop.last && time <= at && time > limit,
  );
  // A file that was only archived late has a later time too.
  if (before !== undefined && (await lastKnownTime(backup, before)) > limit)
    throw setBack(at, before.last, stop.last);
}

/** No clock calls the writes after `before` later than the target, but it is unknown how far the clock had come. */
export function setBack(at: number, before: number, last: number): QuorateError {
  return new QuorateError(
    'BACKUP_NOT_FOUND',
    `a clock was set back, and it is unknown whether that was before or after ${isoOf(at)}. To restore without the writes that followed, use --at-index ${before}. To restore with them, use --at-index ${last}`,
  );
}

/** Returns the options that restore up to a point. The index comes first, because no wrong clock can change its meaning. */
export function optionsFor({ last, time }: LogPoint): string {
  return `--at-index ${last} or --at ${isoOf(time)}`;
}

export function isoOf(time: number): string {
  return new Date(time).toISOString();
}

function fetchFile(
  { storage, temporary, signal }: LoggedBackup,
  file: LogFile,
): Promise<Uint8Array> {
  return followGrowth(storage, file, signal, async (name) => {
    const local = await storage.local(file.folder, name, temporary, signal);
    const path = await decryptedPath(local, temporary, storage.encryptionKey);
    const bytes = await readFile(path);
    if (dirname(path) === temporary) await rm(path);
    return bytes;
  });
}

/** Creates the error for a damaged log. `done` is the last point up to which the log was readable. */
export function damaged(
  { folder, manifest }: LoggedBackup,
  what: string,
  done: LogPoint,
  latest: string = optionsFor(done),
): QuorateError {
  const remedy =
    done.last < manifest.index
      ? 'To restore the backup without its archived log, pass the path of its folder and omit --at'
      : `The latest state that can be restored is ${latest}`;
  return new QuorateError('BACKUP_DAMAGED', `${folder.name}: ${what}. ${remedy}`);
}
