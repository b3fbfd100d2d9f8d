import {
  type BackedUpNode,
  BackupTask,
  backupTakenBy,
  type EarlierBackup,
  hostPlatform,
  ignoredProxyNote,
  openStorage,
  S3_URL,
  type StorageOptions,
  s3Settings,
  temporaryRoot,
  watchArchive,
} from '../backups/index.ts';
import type { Client } from '../client/index.ts';
import { type Logger, messageOf, shellCommand, termsOf } from '../common/base/index.ts';
import { timeLimit, unlessAborted } from '../common/platform/index.ts';
import { refuseCleartext } from './option-checks/check-options.ts';
import type { BackupSchedule, StartOptions } from './options.ts';
import type { BootstrapVeto } from './start/peers.ts';

/** Starts a node's scheduled backups. They get their own `client`, so as not to use up the application's limits. */
export type StartBackups = (client: Client, node: BackedUpNode) => Pick<BackupTask, 'close'>;

export interface PreparedBackups {
  readonly start: StartBackups;
  /** See `NodeServerOptions.archive`. */
  readonly archive: StorageOptions | undefined;
  /** Objects to an empty cluster if the destination shows that these nodes had data. */
  readonly veto: BootstrapVeto;
}

/** How long a bootstrap waits for the backup destination: half of the time that `node.ready` allows by default. */
const SEARCH_MS = 30_000;

/** Prepares the scheduled backups before the node starts. Throws OPTIONS and INSECURE. */
export async function prepareBackups(
  schedule: BackupSchedule,
  options: StartOptions,
  log: Logger,
): Promise<PreparedBackups> {
  const { dir: dataDirectory, insecure, address, join = [] } = options;
  const { to, s3 } = schedule;
  if (S3_URL.test(to)) {
    const { bucketUrl } = s3Settings(to, s3);
    refuseCleartext(bucketUrl, termsOf(options), insecure);
    const note = ignoredProxyNote(bucketUrl);
    if (note !== undefined) log('warn', note);
  }
  const storage = await openStorage(schedule, temporaryRoot(dataDirectory));
  const platform = hostPlatform(dataDirectory, storage);
  return {
    archive: schedule.log === false ? undefined : plainOptions(storage.url, schedule),
    start: (client, node) => {
      const context = { schedule, storage, platform, client, node, log };
      const task = new BackupTask(context);
      const watching = new AbortController();
      void watchArchive(context, watching.signal);
      return {
        close: () => {
          watching.abort();
          return task.close();
        },
      };
    },
    veto: async () => {
      const signal = timeLimit(SEARCH_MS);
      try {
        const backup = await unlessAborted(
          backupTakenBy(storage, [address, ...join], signal),
          signal,
        );
        return backup && lostDataMessage(backup, { ...schedule, to: storage.url }, options);
      } catch (error) {
        // A first start must work without the destination, and a new cluster deletes no other cluster's backups.
        log(
          'warn',
          `creating a new cluster, although it is unknown whether ${storage.url} has backups of an earlier one: ${messageOf(error)}`,
        );
        return undefined;
      }
    },
  };
}

/** Returns options that can go to another thread. The caller's may be proxies, as from the package `config`. */
function plainOptions(to: string, { s3 = {}, encryptionKey }: BackupSchedule): StorageOptions {
  const { endpoint, region, accessKeyId, secretAccessKey, sessionToken } = s3;
  return {
    to,
    s3: { endpoint, region, accessKeyId, secretAccessKey, sessionToken },
    encryptionKey,
  };
}

function lostDataMessage(
  { name, problem }: EarlierBackup,
  schedule: BackupSchedule,
  options: StartOptions,
): string {
  const { to, s3 } = schedule;
  const flags = Object.entries({
    '--dir': options.dir,
    '--address': options.address,
    '--key-file': options.encryptionKey && 'KEY-FILE',
    '--backup-key-file': schedule.encryptionKey && 'BACKUP-KEY-FILE',
    '--s3-endpoint': s3?.endpoint,
    '--s3-region': s3?.region,
  }).flatMap(([flag, value]) => (value === undefined ? [] : [flag, value]));
  const evidence =
    problem === undefined
      ? `backups that this node or its peers have taken, such as ${name}`
      : `the backup ${name}, which may be from this node or its peers, and cannot be read (${problem})`;
  return (
    `not creating an empty cluster: ${options.dir} has no data, but ${to} has ${evidence}. ` +
    'If the data directory still exists, correct its path or mount its disk. ' +
    `To start anew without that data, move those backups away, or choose another destination in ${termsOf(options).option('backup.to', '--backup-to')}. ` +
    `To restore the data, run this on ONE host, and then start all nodes again: ${shellCommand`quorate restore ${flags} ${to}`}`
  );
}
