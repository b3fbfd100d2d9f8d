import { withBackupReader } from '../../backups/index.ts';
import { printable } from '../../common/base/index.ts';
import { type CommandInput, UsageError } from '../../settings/index.ts';
import { backupChoiceOf, restoredStateText } from '../backups/backup-choice.ts';
import { RestoreProgress } from '../backups/restore-progress.ts';
import { isPattern } from '../each-database.ts';
import { INTERRUPTED_CODE, untilStopped } from '../terminal/interrupt.ts';
import { BackupConnection } from './backup-connection.ts';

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
