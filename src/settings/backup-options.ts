import type { BackupSchedule } from '../backups/public.ts';
import type { S3Options } from '../client/public.ts';
import { isPeriod } from '../common/base/index.ts';
import { type CommandInput, type Options, UsageError } from './command-input.ts';
import { BACKUP_KEY_OPTION, keyFileOf } from './key-files.ts';

/** How to reach an S3 server. Credentials come only from the environment, because others can read a command line. */
export const S3_OPTIONS = {
  '--s3-endpoint URL': 'URL of an S3 provider other than Amazon; default: $AWS_ENDPOINT_URL',
  '--s3-region REGION': 'region of the bucket; default: $AWS_REGION, or us-east-1',
};

/** The options of `quorate start` for backups. */
export const BACKUP_OPTIONS: Options = {
  '--backup-every DURATION|auto': {
    kind: 'duration',
    word: 'auto',
    help: 'interval of full backups, each of which is taken by one member; needs --backup-to. auto takes one when the archived log has grown to half the size of the data: at most hourly, and at least weekly',
    min: 1_000,
    max: 366 * 86_400_000,
  },
  '--backup-to DIR|s3://BUCKET/PREFIX': 'backup destination; use the same one for all members',
  '--backup-log on|off': 'also archive the log, for point-in-time recovery; default: on',
  '--keep N|PERIOD|all':
    'number of backups to keep, or a period such as 30d in which any time can be restored, or all to delete none; default: 24',
  ...BACKUP_KEY_OPTION,
  ...S3_OPTIONS,
};

/** Returns the settings in `BACKUP_OPTIONS`. Throws UsageError. */
export function backupOf(input: CommandInput): BackupSchedule | undefined {
  const everyMs = input.text('backup-every') === 'auto' ? 'auto' : input.quantity('backup-every');
  const to = input.text('backup-to');
  const { terms } = input;
  if (everyMs === undefined && to === undefined) {
    input.refuse(
      BACKUP_OPTIONS,
      `with ${terms.setting('--backup-every')} and ${terms.setting('--backup-to')}`,
    );
    return undefined;
  }
  if (everyMs === undefined)
    throw new UsageError(
      `${terms.setting('--backup-to')} needs an interval, such as ${terms.setting('--backup-every', 'auto')}`,
    );
  if (to === undefined || to === '') {
    throw new UsageError(
      `${terms.setting('--backup-every')} needs a destination in ${terms.setting('--backup-to')}: a directory or s3://BUCKET/PREFIX`,
    );
  }
  const log = input.choice('backup-log', ['on', 'off']) !== 'off';
  if (everyMs === 'auto' && !log) {
    throw new UsageError(
      `${terms.setting('--backup-every', 'auto')} relies on the archived log, and could lose a week of writes without it: remove ${terms.setting('--backup-log', 'off')}, or set an interval such as ${terms.setting('--backup-every', '1h')}`,
    );
  }
  return {
    everyMs,
    to,
    keep: keepOf(input),
    log,
    encryptionKey: keyFileOf(input, 'backup-key-file'),
    s3: s3Of(input),
  };
}

function keepOf(input: CommandInput): BackupSchedule['keep'] {
  if (/^\d+$/.test(input.text('keep') ?? '')) return input.number('keep', 1, 1_000_000);
  return input.parsed('keep', (text, option) => {
    if (text === 'all' || isPeriod(text)) return text;
    throw new UsageError(
      `${option} must be a number of backups, a period such as 30d or 12h, or all, not "${text}"`,
    );
  });
}

/** Returns the settings in `S3_OPTIONS`. */
export function s3Of(input: CommandInput): S3Options {
  return { endpoint: input.text('s3-endpoint'), region: input.text('s3-region') };
}
