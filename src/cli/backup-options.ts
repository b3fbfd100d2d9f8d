import type { NodeOptions, S3Options } from '../app/index.ts';
import { durationMs } from '../common/base/index.ts';
import { type CommandInput, type Options, UsageError } from './command.ts';
import { BACKUP_KEY_OPTION, keyFileOf } from './connection.ts';

/** How to reach an S3 server. Credentials come only from the environment, because others can read a command line. */
export const S3_OPTIONS = {
  '--s3-endpoint URL': 'with s3://: URL of another provider than Amazon; default: AWS_ENDPOINT_URL',
  '--s3-region REGION': 'with s3://: default: AWS_REGION, or us-east-1',
};

/** The options of `quorate start` for backups. */
export const BACKUP_OPTIONS: Options = {
  '--backup-every TIME':
    'make scheduled backups, together with the other members: 30m, 1h, 1d; needs --backup-to',
  '--backup-to DIR|s3://BUCKET/PREFIX':
    'destination of the backups; use the same one for all members',
  '--backup-log on|off':
    'also keep the log there, so that a restore can choose any moment; default on',
  '--keep N': 'number of backups to keep; default 24',
  ...BACKUP_KEY_OPTION,
  ...S3_OPTIONS,
};

const YEAR_MS = 366 * 86_400_000;

/** Returns the settings in `BACKUP_OPTIONS`. Throws UsageError. */
export function backupOf(input: CommandInput): NodeOptions['backup'] {
  const every = input.text('backup-every');
  const to = input.text('backup-to');
  if (every === undefined && to === undefined) {
    input.refuse(BACKUP_OPTIONS, '--backup-every and --backup-to');
    return undefined;
  }
  if (every === undefined) throw new UsageError('--backup-to needs --backup-every, such as 1h');
  if (to === undefined || to === '') {
    throw new UsageError('--backup-every needs --backup-to: a directory or s3://BUCKET/PREFIX');
  }
  return {
    everyMs: timeOf(every),
    to,
    keep: input.number('keep', 1, 1_000_000),
    log: input.choice('backup-log', ['on', 'off']) !== 'off',
    encryptionKey: keyFileOf(input, 'backup-key-file'),
    s3: s3Of(input),
  };
}

/** Returns the settings in `S3_OPTIONS`. */
export function s3Of(input: CommandInput): S3Options {
  return { endpoint: input.text('s3-endpoint'), region: input.text('s3-region') };
}

function timeOf(text: string): number {
  const ms = durationMs(text.trim().toLowerCase());
  if (ms !== undefined && ms <= YEAR_MS) return ms;
  throw new UsageError(
    `--backup-every must be a number with a unit, up to a year: 30m, 1h or 1d, not "${text}"`,
  );
}
