import { withBackupReader } from '../../backups/index.ts';
import { printable } from '../../common/base/index.ts';
import {
  BACKUP_KEY_OPTION,
  type CommandInput,
  S3_OPTIONS,
  UsageError,
} from '../../settings/index.ts';
import { backupChoiceOf, restoredStateText } from '../backups/backup-choice.ts';
import { RestoreProgress } from '../backups/restore-progress.ts';
import { isPattern } from '../each-database.ts';
import { untilStopped } from '../terminal/interrupt.ts';
import { BackupConnection } from './backup-connection.ts';

export const INTERRUPTED_CODE = 130;

/** The options of `quorate shell` that open a backup. */
export const BACKUP_OPTIONS = {
  '--backup SOURCE':
    'open a database of these backups, read-only: a directory, s3://BUCKET/PREFIX, a single backup, or a file of quorate backup',
  '--at TIME':
    'open the state at this point in time, such as 2026-12-20T14:00:05Z; default: the latest state',
  '--at-index N': 'open the state after this log entry',
  '--cluster NAME': 'if the source holds the backups of several clusters or lines: the one to open',
  ...BACKUP_KEY_OPTION,
  ...S3_OPTIONS,
};

/**
 * Builds a database from the backups that `--backup` names, and calls `run` with a connection to it. Resolves to the exit
 * code. `signal` is aborted by SIGINT and SIGTERM, and when standard output is closed.
 */
export function withBackupConnection(
  input: CommandInput,
  database: string,
  run: (connection: BackupConnection, signal: AbortSignal) => Promise<number>,
): Promise<number> {
  if (isPattern(database)) throw new UsageError('specify a single database, not a pattern');
  const from = input.required('backup');
  const choice = { ...backupChoiceOf(input), database };
  const timeoutMs = input.quantity('timeout');
  return untilStopped(async (signal) => {
    const progress = new RestoreProgress();
    progress.phase = `reading ${from}`;
    const options = { ...choice, signal, buildProgress: progress.follow };
    try {
      return await withBackupReader(from, options, (reader, source) => {
        progress.close();
        for (const note of source.notes) progress.warn(note);
        for (const finding of source.damaged?.values() ?? []) progress.warn(`warning: ${finding}`);
        const state = source.backup === undefined ? from : restoredStateText(database, source);
        return run(new BackupConnection(database, printable(state), reader, timeoutMs), signal);
      });
    } catch (error) {
      if (!signal.aborted) throw error;
      progress.warn('stopped; no temporary files were left behind');
      return INTERRUPTED_CODE;
    } finally {
      progress.close();
    }
  });
}
