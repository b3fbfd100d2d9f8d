import type { BackupChoice, RestoreSource, RestoreTarget } from '../../backups/index.ts';
import { type CommandInput, keyFileOf, s3Of, UsageError } from '../../settings/index.ts';

/** Reads the options that select a state in backups, and give access to them. Throws UsageError. */
export function backupChoiceOf(
  input: CommandInput,
): Pick<BackupChoice, 'at' | 'cluster' | 's3' | 'backupKey'> {
  return {
    at: targetOf(input),
    cluster: input.text('cluster'),
    s3: s3Of(input),
    backupKey: keyFileOf(input, 'backup-key-file'),
  };
}

/** Says which state of a database was built from a backup. */
export function restoredStateText(
  database: string,
  { backup, loggedTo }: Pick<RestoreSource, 'backup' | 'loggedTo'>,
): string {
  const moment = loggedTo === undefined ? '' : ` as of ${new Date(loggedTo).toISOString()}`;
  return `${database}${moment} from the backup ${backup}`;
}

export function targetOf(input: CommandInput): RestoreTarget | undefined {
  const index = input.text('at-index');
  if (index === undefined) return input.parsed('at', timeOf);
  if (input.has('at')) throw new UsageError('use either --at or --at-index, not both');
  if (!/^\d{1,15}$/.test(index))
    throw new UsageError(`--at-index must be the number of a log entry, not "${index}"`);
  return { index: Number(index) };
}

/** Format of --at. The time zone is required, so that the text means the same moment on every host. */
const TIMESTAMP = /^(\d{4}-\d\d-\d\d)[T ]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d)$/i;

function timeOf(text: string): number {
  const [moment = '', day] = TIMESTAMP.exec(text.trim()) ?? [];
  const time = Date.parse(moment.replace(' ', 'T'));
  if (!Number.isNaN(time) && isDay(day)) return time;
  throw new UsageError(
    `--at must be a valid date and time with a time zone, such as 2026-12-20T14:00Z or 2026-12-20T15:00+01:00, not "${text}"`,
  );
}

/** Whether the date exists. `Date.parse` alone would accept 30 February as 2 March. */
function isDay(text: string): boolean {
  const time = Date.parse(text);
  return !Number.isNaN(time) && new Date(time).toISOString().startsWith(text);
}
