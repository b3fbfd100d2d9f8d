import { BACKUP_KEY_OPTION, S3_OPTIONS } from '../../settings/index.ts';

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
