import { stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import {
  CLAIMS_DATABASE,
  DecodeError,
  type Entry,
  PAGE_SIZE_BYTES,
} from '../../common/base/index.ts';
import { openDisk } from '../../common/platform/index.ts';
import { entryChecksum, LogApplier, type LogRun } from '../../core/offline/index.ts';
import { temporaryFailure } from '../storage/temporary-directory.ts';
import { damaged, type LoggedBackup, type LogPoint, runsOf } from './read-log.ts';
import { workingCopy } from './working-copy.ts';

/**
 * Applies a backup's log to its databases, up to the point `stop`. `files` are local copies of the databases, in the
 * order of the manifest. Resolves to the resulting file for each database name; the originals in the backup stay
 * unchanged. `isWanted` selects among the databases in the log.
 * If the log is damaged, throws BACKUP_DAMAGED with the last moment that can be restored.
 */
export async function rollForward(
  backup: LoggedBackup,
  files: readonly string[],
  stop: LogPoint,
  isWanted: (name: string) => boolean = () => true,
): Promise<Readonly<Record<string, string>>> {
  const { chain, manifest, temporary } = backup;
  const needed = chain.slice(0, chain.findIndex(({ last }) => last >= stop.last) + 1);
  const isLeftOut = (name: string): boolean => name === CLAIMS_DATABASE || !isWanted(name);
  const applier = new LogApplier(await openDisk(temporary), isLeftOut);
  try {
    for (const [i, { name, index }] of manifest.databases.entries()) {
      const { size } = await stat(files[i]);
      const file = await workingCopy(files[i], backup);
      await applier.add(name, basename(file), size / PAGE_SIZE_BYTES, index);
    }
    for (const name of manifest.deleted ?? []) applier.skipUntilDeleted(name);
    let done: LogPoint = { last: manifest.logAfter ?? 0, time: manifest.time };
    const start = done.last;
    backup.progress?.(
      () => `applying the log: ${done.last - start} of ${stop.last - start} entries`,
    );
    let previous: Entry | undefined;
    for await (const run of runsOf(backup, needed, () => done)) {
      if (done.last >= stop.last) break;
      const skipped = done.last + 1 - run.first;
      if (skipped < 0 || (previous !== undefined && !continues(run, skipped, previous))) {
        throw damaged(
          backup,
          `entry ${run.first} of the archived log does not continue the entries before it`,
          done,
        );
      }
      const entries = run.entries.slice(skipped, stop.last + 1 - run.first);
      if (entries.length === 0) continue;
      await applier.apply({ first: done.last + 1, entries }).catch((error: unknown) => {
        if (!(error instanceof DecodeError)) throw error;
        const what = `the archived log cannot be decoded at or after entry ${run.first}: ${error.message}`;
        // The entry may have a commit time before `done.time`, so only an index is sure to leave it out.
        throw damaged(backup, what, done, `--at-index ${done.last}`);
      });
      previous = entries.at(-1);
      const last = done.last + entries.length;
      done = { last, time: last < manifest.index ? manifest.time : run.time };
    }
    await applier.flush();
    const databases = [...applier.files].map(([name, file]) => [name, join(temporary, file)]);
    return Object.fromEntries(databases);
  } catch (error) {
    throw temporaryFailure(error, dirname(temporary));
  } finally {
    await applier.close();
  }
}

/** Whether a run, of which `skipped` entries are applied already, agrees with the last applied entry (LINE). */
function continues({ previousTerm, entries }: LogRun, skipped: number, previous: Entry): boolean {
  if (skipped === 0) return previousTerm === 0 || previousTerm === previous.term;
  const same = entries.at(skipped - 1);
  return same === undefined || entryChecksum(same) === entryChecksum(previous);
}
