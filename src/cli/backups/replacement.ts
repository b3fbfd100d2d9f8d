import process from 'node:process';
import { type ClusterBackups, clusterBackups } from '../../backups/index.ts';
import type { Cluster } from '../../client/index.ts';
import { ignore } from '../../common/base/index.ts';
import type { CommandInput } from '../../settings/index.ts';
import { commandLine } from '../terminal/suggested-commands.ts';
import type { RestoreProgress } from './restore-progress.ts';

export const REPLACEMENT_OPTIONS = {
  '--repeat-migrations':
    'replace the database even if a running instance will then apply a breaking migration or contract to it again',
  '--yes': 'do not ask on a terminal before data is replaced',
};

/** Returns those of some databases that exist. */
export async function existingAmong(
  cluster: Cluster,
  names: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  // The restore itself explains that a leader of C dqlite cannot run it.
  const all = new Set(
    await cluster.databases(undefined, { signal }).catch(ignore('NOT_SUPPORTED')),
  );
  return names.filter((name) => all.has(name));
}

/** A restore or copy that is about to replace data. */
export interface Replacing {
  readonly input: CommandInput;
  readonly cluster: Cluster;
  readonly progress: RestoreProgress;
  readonly signal: AbortSignal;
}

/** Returns the command that brings back what a database, or some of its tables, held before the log entry `index`. */
export type UndoCommand = (
  commit: { readonly database: string; readonly index: number },
  tables: readonly string[],
) => string | undefined;

/**
 * Announces that `what` will be replaced and whether that can be undone, and asks if there is a terminal. Resolves to
 * undefined for a no. Scripts are not asked, and with --json they get nothing but JSON.
 */
export async function confirmReplacement(
  { input, cluster, progress, signal }: Replacing,
  what: string,
  database: string,
): Promise<UndoCommand | undefined> {
  const backups = await clusterBackups(cluster, signal);
  const obstacle = obstacleToUndo(backups);
  const asks = process.stdin.isTTY && process.stderr.isTTY && !input.has('yes');
  if (asks || !input.has('json')) {
    progress.warn(`in the cluster at ${input.required('servers')}, this replaces ${what}`);
    progress.warn(
      obstacle === undefined
        ? 'to undo this, restore from the archived log with the command that is printed afterwards'
        : `the archived log CANNOT undo this, because ${obstacle}. To keep the present content, save it first: ${commandLine(input, 'backup', [database, 'before.sqlite'])}`,
    );
  }
  if (asks && !/^y(es)?$/i.test(await progress.ask('Replace it? [y/N] ', signal))) {
    signal.throwIfAborted();
    progress.warn('nothing was changed');
    return undefined;
  }
  if (obstacle !== undefined) return () => undefined;
  const archiver = backups.reports.find(({ loggedTo }) => loggedTo !== undefined);
  const keyFile = input.text('backup-key-file') ?? 'KEY-FILE';
  return ({ database: name, index }, tables) =>
    commandLine(input, 'restore', [
      '--only',
      name,
      ...tables.flatMap((table) => ['--table', table]),
      '--at-index',
      String(index - 1),
      ...(archiver?.keyIds?.length ? ['--backup-key-file', keyFile] : []),
      ...input.words(['s3-endpoint', 's3-region']),
      archiver?.place ?? 'BACKUPS',
    ]);
}

/** Returns why the archived log cannot bring back the present state; undefined = it can. */
export function obstacleToUndo({ reports, newest }: ClusterBackups): string | undefined {
  if (reports.length === 0) return 'the cluster takes no scheduled backups';
  if (reports.every(({ keepsLog }) => keepsLog === false)) return 'it is off (--backup-log off)';
  const problem = reports.find((report) => report.problem !== '')?.problem;
  if (problem !== undefined) return `backups are failing (${problem})`;
  if (newest === '') return 'the first backup is not finished';
  const isArchived = reports.some(({ loggedTo }) => loggedTo !== undefined);
  return isArchived ? undefined : 'no member is archiving it at the moment';
}
