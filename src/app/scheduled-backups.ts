import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  type BackedUpNode,
  BackupTask,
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
import { type Logger, termsOf } from '../common/base/index.ts';
import { INFO } from '../host/index.ts';
import { refuseCleartext } from './option-checks/check-options.ts';
import type { BackupSchedule, StartOptions } from './options.ts';
import { backupVeto } from './start/backup-veto.ts';
import type { BootstrapVeto } from './start/peers.ts';

/** Starts a node's scheduled backups. They get their own `client`, so as not to use up the application's limits. */
export type StartBackups = (client: Client, node: BackedUpNode) => Pick<BackupTask, 'close'>;

export interface PreparedBackups {
  readonly start: StartBackups;
  /** See `NodeServerOptions.archive`. */
  readonly archive: StorageOptions | undefined;
  /** Objects to an empty cluster unless the destination is known to have no backups. */
  readonly veto: BootstrapVeto;
}

/** Prepares the scheduled backups before the node starts. Throws OPTIONS and INSECURE. */
export async function prepareBackups(
  schedule: BackupSchedule,
  options: StartOptions,
  log: Logger,
): Promise<PreparedBackups> {
  const { dir: dataDirectory, insecure } = options;
  const { to, s3 } = schedule;
  // A node that has run before serves even if its backups cannot work. Its status then says why.
  const defersRefusal = existsSync(join(dataDirectory, INFO));
  if (S3_URL.test(to)) {
    const { bucketUrl } = s3Settings(to, s3, defersRefusal);
    refuseCleartext(bucketUrl, termsOf(options), insecure);
    const note = ignoredProxyNote(bucketUrl);
    if (note !== undefined) log('warn', note);
  }
  const destination = { ...plainOptions(schedule), defersRefusal };
  const storage = await openStorage(destination, temporaryRoot(dataDirectory));
  const platform = hostPlatform(dataDirectory, storage);
  return {
    archive: schedule.log === false ? undefined : { ...destination, to: storage.url },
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
    veto: backupVeto(storage, schedule, options, log),
  };
}

/** Returns options that can go to another thread. The caller's may be proxies, as from the package `config`. */
function plainOptions({ to, s3 = {}, encryptionKey }: BackupSchedule): StorageOptions {
  const { endpoint, region, accessKeyId, secretAccessKey, sessionToken } = s3;
  return {
    to,
    s3: { endpoint, region, accessKeyId, secretAccessKey, sessionToken },
    encryptionKey,
  };
}
